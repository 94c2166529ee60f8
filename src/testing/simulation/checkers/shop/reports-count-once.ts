import type { Payment, ShopCommand } from '../../../../core/machine/features/shop/shop-types.ts';
import { archivedIn, claimAt, type ShopRule, type ShopStep } from './shop-step.ts';

type Report = Extract<ShopCommand, { readonly kind: 'record-payment' }>;

/**
 * Rule: a payment belongs to only one order in the store. If a payment provider reports the same payment state again, nothing
 * changes and no event is emitted.
 */
export class ReportsCountOnce implements ShopRule {
  /** Order to which each payment belongs. */
  readonly #owners = new Map<string, number>();
  /** Reports that were accepted. */
  readonly #seen = new Set<string>();
  /** Payments that were reported as failed, which overtakes a report of their capture. */
  readonly #failed = new Set<string>();

  check(step: ShopStep): void {
    for (const { orderId } of archivedIn(step))
      for (const [name, owner] of this.#owners) if (owner === orderId) this.#owners.delete(name);
    const { applied, first } = step;
    if (applied?.command.kind !== 'record-payment') return;
    const { command, result } = applied;
    const { orderId, provider, reference, state, amountMinor, authorisation } = command;
    const name = `${provider}/${reference}`;
    const report = `${name}/${state}/${amountMinor}/${authorisation}/${orderId}`;
    const isKnown = this.#seen.has(report);
    if (result.kind === 'refused') {
      if (result.archived === true) return;
      const isOvertaken = result.reason === 'payment-state' && this.#failed.has(`${name}/${orderId}`);
      const isRefused = isKnown && result.reason !== 'key-reused' && state === 'captured' && !isOvertaken;
      claimAt(!isRefused, step, () => `a second report of payment ${name} is refused as ${result.reason}`);
      return;
    }
    // A retry with an idempotency key still succeeds after its order was archived.
    if (first !== undefined && !step.shop.orders.has(orderId)) return;
    const owner = this.#owners.get(name) ?? orderId;
    claimAt(owner === orderId, step, () => `payment ${name} of order ${owner} also pays order ${orderId}`);
    this.#owners.set(name, orderId);
    if (state === 'failed') this.#failed.add(`${name}/${orderId}`);
    if (isKnown) checkUnchanged(step, command);
    else if (first === undefined) this.#seen.add(report);
  }
}

/**
 * Checks that a duplicate payment report did not change its order. The same log entry may still expire the order
 * or erase a deleted user's address.
 */
function checkUnchanged(step: ShopStep, { orderId, provider, reference }: Report): void {
  const change = step.orders.find(({ before }) => before?.orderId === orderId);
  if (change === undefined) return;
  const isOf = (payment: Payment): boolean =>
    payment.provider === provider && payment.reference === reference;
  const [before, after] = [change.before, change.after].map((order) => order?.payments?.filter(isOf));
  const isEqual = JSON.stringify(before) === JSON.stringify(after);
  const hasExpired = change.before?.state !== 'cancelled' && change.after?.cancelledBy === 'expiry';
  // A capture after its failure may be a new one.
  const isUnplaced = (change.after?.unplaced?.length ?? 0) > (change.before?.unplaced?.length ?? 0);
  const isCleared = !step.shop.users.has(change.before?.userId ?? 0);
  claimAt(
    isEqual && (hasExpired || isCleared || isUnplaced),
    step,
    () => `a second report of payment ${reference} changed order ${orderId}`,
  );
}
