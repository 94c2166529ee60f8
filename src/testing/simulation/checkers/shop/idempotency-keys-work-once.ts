import type { Order, ShopCommand, ShopResult } from '../../../../core/machine/features/shop/shop-types.ts';
import type { StoreEvent } from '../../../../core/machine/framework/command.ts';
import { deepEqual } from '../../deep-equal.ts';
import {
  type AppliedShopCommand,
  claimAt,
  EXACT_REPLAYS_VERSION,
  type ShopRule,
  type ShopStep,
} from './shop-step.ts';

/** Kinds of events that the shop emits automatically when something expires. */
const AUTOMATIC_EVENT_KINDS: readonly string[] = ['stock-changed', 'cart-deleted', 'session-ended'];

/**
 * Rule: a command repeated with the same idempotency key has no second effect, and returns the original result. Reusing
 * the key for a different command is rejected.
 */
export class IdempotencyKeysWorkOnce implements ShopRule {
  check(step: ShopStep): void {
    const { applied, first } = step;
    if (applied === undefined || first === undefined) return;
    const { command, result } = applied;
    const effect = step.events.find((event) => !isAutomatic(event, step));
    const what = `${command.kind} with a key that was used for ${first.command.kind}`;
    claimAt(effect === undefined, step, () => `${what} made the event ${effect?.kind} ${effect?.key}`);
    const isReused = result.kind === 'refused' && result.reason === 'key-reused';
    if (holdsSecrets(command) && command.kind === first.command.kind) {
      const mayReplay = deepEqual(withoutNewToken(command), withoutNewToken(first.command));
      const isExact = first.clusterVersion >= EXACT_REPLAYS_VERSION;
      return claimAt(mayReplay || isReused || !isExact, step, () => `${what} gave ${JSON.stringify(result)}`);
    }
    const isSame = deepEqual(withoutKey(command), withoutKey(first.command));
    const isRight = isSame ? deepEqual(withoutAddress(result), withoutAddress(first.result)) : isReused;
    claimAt(isRight, step, () => `${what} gave ${JSON.stringify(result)}`);
  }
}

/** Whether the shop may have emitted the event without a command, on an expiry or while erasing a deleted user's data. */
function isAutomatic({ kind, value }: StoreEvent, { shop }: ShopStep): boolean {
  if (AUTOMATIC_EVENT_KINDS.includes(kind)) return true;
  const { cancelledBy, userId } = value as Order;
  if (kind === 'order-updated' || kind === 'cart-changed') return !shop.users.has(userId);
  return kind === 'order-cancelled' && cancelledBy === 'expiry';
}

/**
 * Whether a command contains secrets. The shop does not store the result of such a command, so a repeat
 * returns the current user.
 */
function holdsSecrets({ kind }: ShopCommand): boolean {
  return /user|session|reset/.test(kind);
}

/** Removes the postal address and `meta` from a result. A repeated command returns the current ones, which may differ. */
function withoutAddress(result: ShopResult): ShopResult {
  if (result.kind !== 'order') return result;
  const { address: _, meta: __, ...order } = result.order;
  return { kind: 'order', order };
}

/** Removes the token that a command issues, which differs in each repeat. */
function withoutNewToken(command: ShopCommand): object {
  const isIssuing = command.kind === 'start-session' || command.kind === 'issue-reset';
  return { ...withoutKey(command), ...(isIssuing && { tokenHash: null }) };
}

function withoutKey({ idempotencyKey: _, caller: __, ...command }: AppliedShopCommand['command']): object {
  return command;
}
