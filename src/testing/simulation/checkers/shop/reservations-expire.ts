import type { Order } from '../../../../core/machine/features/shop/shop-types.ts';
import { authorisedIn, creditsIn, exceededIn, heldIn } from './money-balances.ts';
import { claimAt, type ShopRule, type ShopStep } from './shop-step.ts';

const RESERVE_MS = 900_000;
const EXTENDED_MS = 30 * 86_400_000;
const REPORTS: readonly string[] = ['record-payment', 'refund-order', 'settle-refund'];
/**
 * If a log entry changes at least this many records, some due reservations may expire only in a later entry.
 * The shop stops an expiry pass at an estimated 256 changes.
 */
const ROUND_CHANGES = 200;

/** Rule: a reservation expires exactly at the log time that its checkout and its payments have set, neither earlier nor later. */
export class ReservationsExpire implements ShopRule {
  /** Log time at which each reservation expires, by order. */
  readonly #expiries = new Map<number, number>();
  /** The previous expiry of each reservation that payments extend. */
  readonly #previous = new Map<number, number>();

  check(step: ShopStep): void {
    const { timeMs, changes } = step;
    for (const { before, after } of step.orders) {
      if (after?.cancelledBy !== 'expiry' || before?.cancelledBy === 'expiry') continue;
      const endMs = this.#expiries.get(after.orderId) ?? Infinity;
      claimAt(endMs <= timeMs, step, () => `order ${after.orderId} ended ${endMs - timeMs} ms too early`);
    }
    for (const { before, after } of step.orders)
      if (after?.state !== 'created') this.#expiries.delete((after ?? before)?.orderId ?? 0);
    if (changes < ROUND_CHANGES) this.#checkOverdue(step);
    this.#reserve(step);
  }

  #checkOverdue(step: ShopStep): void {
    for (const [orderId, endMs] of this.#expiries)
      claimAt(endMs > step.timeMs, step, () => `order ${orderId} holds its pieces beyond its time`);
  }

  #reserve(step: ShopStep): void {
    const { applied, first, timeMs, orders } = step;
    if (applied === undefined || first !== undefined) return;
    const { command, result } = applied;
    if (result.kind !== 'order' || result.order.state !== 'created') return;
    const { orderId } = result.order;
    const wasReserved = orders.some(
      ({ before }) => before?.orderId === orderId && before.state === 'created',
    );
    // A failed capture gives a paid order a new reservation.
    const wasPaid = orders.some(({ before }) => before?.orderId === orderId && before.state === 'paid');
    if (wasPaid) {
      this.#expiries.set(orderId, timeMs + RESERVE_MS);
      this.#previous.delete(orderId);
    }
    if ((wasReserved || wasPaid) && REPORTS.includes(command.kind)) this.#followPayments(step, result.order);
    if (command.kind !== 'checkout' && command.kind !== 'place-order') return;
    const isKept = wasReserved && command.reserveMs === undefined;
    const earliestMs = isKept ? (this.#expiries.get(orderId) ?? Infinity) : 0;
    const wantedMs = timeMs + (command.reserveMs ?? RESERVE_MS);
    if (wantedMs >= earliestMs) {
      this.#expiries.set(orderId, wantedMs);
      this.#previous.delete(orderId);
    }
    if (isKept || !wasReserved) this.#followPayments(step, result.order);
  }

  #followPayments(step: ShopStep, order: Order): void {
    const { orderId, totalMinor, deadlineMs } = order;
    const endMs = this.#expiries.get(orderId);
    const previousMs = this.#previous.get(orderId);
    if (endMs === undefined) return;
    // A refund that exceeded what the shop held does not count against the payments.
    const paid = heldIn(order) + exceededIn(order);
    const missing = Math.max(0, totalMinor - creditsIn(order)) - paid - authorisedIn(order);
    if (missing <= 0 && previousMs === undefined) {
      this.#previous.set(orderId, endMs);
      this.#expiries.set(orderId, step.timeMs + EXTENDED_MS);
    } else if (missing > 0 && previousMs !== undefined) {
      this.#previous.delete(orderId);
      this.#expiries.set(orderId, Math.max(previousMs, step.timeMs + RESERVE_MS));
    }
    claimAt(deadlineMs === this.#expiries.get(orderId), step, () => `order ${orderId} has a wrong deadline`);
  }
}
