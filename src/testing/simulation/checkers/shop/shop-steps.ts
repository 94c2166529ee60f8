import type {
  Order,
  Product,
  ShopCommand,
  ShopResult,
  User,
} from '../../../../core/machine/features/shop/shop-types.ts';
import { byteOrder } from '../../../../lib/base/binary-string.ts';
import type { CommittedHistory, ReferenceEntry } from '../../monitors/reference.ts';
import type { Changed } from '../../properties/state-follows-log.ts';
import type { AppliedShopCommand, Change, ShopContents, ShopStep } from './shop-step.ts';

/** Replays the committed log entry by entry, tracking the shop's contents after each entry. */
export class ShopSteps {
  readonly #reference: CommittedHistory;
  readonly #orders = new Map<number, Order>();
  readonly #products = new Map<number, Product>();
  readonly #users = new Map<number, User>();
  /** First command that took effect with each idempotency key. */
  readonly #first = new Map<string, AppliedShopCommand>();

  constructor(reference: CommittedHistory) {
    this.#reference = reference;
  }

  get shop(): ShopContents {
    return { orders: this.#orders, products: this.#products, users: this.#users };
  }

  /** Processes the next entry of the log. */
  next(entry: ReferenceEntry): ShopStep {
    const { index, logged } = entry;
    const changes = this.#reference
      .changesOf(index)
      .filter(({ key }) => key.startsWith('shop/'))
      // Sorting by key puts the shop's event log in revision order.
      .toSorted((left, right) => byteOrder(left.key, right.key));
    const orders = changesIn<Order>(changes, 'o');
    const products = changesIn<Product>(changes, 'p');
    const users = changesIn<User>(changes, 'u');
    for (const each of orders) applyChange(this.#orders, each, ({ orderId }) => orderId);
    for (const each of products) applyChange(this.#products, each, ({ productId }) => productId);
    for (const each of users) applyChange(this.#users, each, ({ userId }) => userId);
    const applied = appliedCommandIn(entry);
    return {
      index,
      timeMs: logged.timeMs,
      ...(applied !== undefined && { applied, ...this.#firstOf(applied) }),
      orders,
      products,
      users,
      tokens: changesIn(changes, 'sh'),
      logChanges: changesIn(changes, 'e'),
      changes: changes.length,
      events: this.#reference.eventsOf(index).filter(({ machine }) => machine === 'shop'),
      shop: this.shop,
    };
  }

  #firstOf(applied: AppliedShopCommand): { readonly first?: AppliedShopCommand } {
    const { idempotencyKey, caller = 0 } = applied.command;
    if (idempotencyKey === undefined) return {};
    const key = `${caller}/${idempotencyKey}`;
    const first = this.#first.get(key);
    if (first !== undefined) return { first };
    if (applied.result.kind !== 'refused') this.#first.set(key, applied);
    return {};
  }
}

/** Returns the entry's command, if it is a shop command that took effect in that entry. */
function appliedCommandIn({
  logged,
  outcome,
  effective,
  clusterVersion = Infinity,
}: ReferenceEntry): AppliedShopCommand | undefined {
  if (logged.machine !== 'shop' || !effective || outcome.kind !== 'applied') return undefined;
  return { command: logged.body as ShopCommand, result: outcome.result as ShopResult, clusterVersion };
}

function changesIn<T>(changes: readonly Changed[], space: string): readonly Change<T>[] {
  const prefix = `shop/${space}/`;
  return changes.filter(({ key }) => key.startsWith(prefix)) as unknown as readonly Change<T>[];
}

function applyChange<T>(
  byId: Map<number, T>,
  { before, after }: Change<T>,
  idOf: (value: T) => number,
): void {
  if (after !== undefined) byId.set(idOf(after), after);
  else if (before !== undefined) byId.delete(idOf(before));
}
