import type { Order, ShopCommand } from '../../../../core/machine/features/shop/shop-types.ts';
import type { ReadRecords } from '../../../../core/records/records.ts';
import { isObject } from '../../../../lib/base/is-object.ts';
import { machineRecords } from '../../machine-records.ts';
import { claim } from '../../violation.ts';
import type { ShopContents, ShopRule, ShopStep } from './shop-step.ts';

/** Rule: deleting a user erases their name, email, postal address and `meta`. Only an open order retains the last two. */
export class DeletedUsersAreErased implements ShopRule {
  /** Strings that identify a user, each with the last user who supplied it. */
  readonly #owners = new Map<string, number>();
  readonly #deleted = new Set<number>();

  check({ applied, shop }: ShopStep): void {
    if (applied === undefined || applied.result.kind === 'refused') return;
    const { command, result } = applied;
    if (command.kind === 'delete-user') this.#deleted.add(command.userId);
    const { userId = 0 } = result.kind === 'user' ? result.user : result.kind === 'order' ? result.order : {};
    if (!shop.users.has(userId)) return;
    for (const text of textsIn(command)) this.#owners.set(text.toLowerCase(), userId);
  }

  /** Checks at the end of a run that no record of the shop still contains personal data of a deleted user. */
  checkRecords(records: ReadRecords, { orders }: ShopContents): void {
    if (this.#deleted.size === 0) return;
    const open = new Set(
      [...orders.values()].filter(isOpen).flatMap(({ address, meta }) => textsOf([address, meta])),
    );
    for (const [key, value] of machineRecords(records, 'shop').range('', undefined)) {
      for (const text of [key.slice(key.indexOf('/') + 1), ...textsOf(value)]) {
        const userId = this.#owners.get(text.toLowerCase()) ?? 0;
        const isLeft = this.#deleted.has(userId) && !open.has(text);
        claim(
          !isLeft,
          'shop books',
          () => `${text} of the deleted user ${userId} is left in ${JSON.stringify(key)}`,
        );
      }
    }
  }
}

function isOpen({ state }: Order): boolean {
  return state === 'created' || state === 'paid';
}

function textsIn(command: ShopCommand): readonly string[] {
  const { name, email, displayName, address, meta } = command as {
    readonly name?: string;
    readonly email?: string;
    readonly displayName?: string;
    readonly address?: Readonly<Record<string, string>>;
    readonly meta?: object;
  };
  return [name, email, displayName, ...textsOf([address, meta])].filter((text) => text !== undefined);
}

function textsOf(value: unknown): readonly string[] {
  if (typeof value === 'string') return [value];
  if (!isObject(value) || value instanceof Uint8Array) return [];
  return Object.values(value).flatMap(textsOf);
}
