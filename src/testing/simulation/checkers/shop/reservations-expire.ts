import { SINCE } from '../../../../lib/base/version.ts';
import { claimAt, type ShopRule, type ShopStep } from './shop-step.ts';

const RESERVE_MS = 900_000;
/**
 * If a log entry changes at least this many records, some due reservations may expire only in a later entry.
 * The shop stops an expiry pass at an estimated 256 changes.
 */
const ROUND_CHANGES = 200;

/** Rule: a reservation expires exactly at the log time that was set at checkout, neither earlier nor later. */
export class ReservationsExpire implements ShopRule {
  /** Log time at which each reservation expires, by order. */
  readonly #expiries = new Map<number, number>();

  check(step: ShopStep): void {
    const { timeMs, version, changes } = step;
    for (const { before, after } of step.orders) {
      if (after?.cancelledBy !== 'expiry' || before?.cancelledBy === 'expiry') continue;
      const endMs = this.#expiries.get(after.orderId) ?? Infinity;
      claimAt(endMs <= timeMs, step, () => `order ${after.orderId} ended ${endMs - timeMs} ms too early`);
    }
    for (const { before, after } of step.orders)
      if (after?.state !== 'created') this.#expiries.delete((after ?? before)?.orderId ?? 0);
    if (version >= SINCE.shopExpiry && changes < ROUND_CHANGES) this.#checkOverdue(step);
    this.#reserve(step);
  }

  #checkOverdue(step: ShopStep): void {
    for (const [orderId, endMs] of this.#expiries)
      claimAt(endMs > step.timeMs, step, () => `order ${orderId} holds its pieces beyond its time`);
  }

  #reserve({ asked, first, timeMs, version, orders }: ShopStep): void {
    if (asked === undefined || first !== undefined) return;
    const { command, result } = asked;
    if (result.kind !== 'order' || result.order.state !== 'created') return;
    if (command.kind !== 'checkout' && command.kind !== 'place-order') return;
    const { orderId } = result.order;
    const wasReserved = orders.some(
      ({ before }) => before?.orderId === orderId && before.state === 'created',
    );
    const isKept = wasReserved && command.reserveMs === undefined && version >= SINCE.keptReservations;
    const earliestMs = isKept ? (this.#expiries.get(orderId) ?? Infinity) : 0;
    this.#expiries.set(orderId, Math.max(earliestMs, timeMs + (command.reserveMs ?? RESERVE_MS)));
  }
}
