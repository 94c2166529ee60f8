/**
 * Refunds of orders. Like a payment, each refund is a row whose state only advances. The row stores its purpose as
 * `creditMinor`, and the refund due follows from the rows: see `money.ts`.
 */

import type { Records } from '../../../records/records.ts';
import type { Applied, At } from '../../framework/machine.ts';
import { applyMoneyChange, returnedLines, withReturns } from './money-change.ts';
import { heldMinor, isSold, paymentsOf, REFUND_STATES, sumMinor } from './money.ts';
import { unchanged } from './order-change.ts';
import { restockLines } from './order-lines.ts';
import { linesOf } from './order-records.ts';
import { isRefused, createRefusal, type Refused } from './refusal.ts';
import { withCredits, withReportedState } from './reported-state.ts';
import { ORDER_PAYMENTS_MAX } from './shop-limits.ts';
import type { NewRefund, Order, OrderCommand, OrderLine, Refund, ShopResult } from './shop-types.ts';

/** Records a refund. With a reference, it is a provider's report, and a duplicate or outdated one changes nothing. */
export function refundOrder(records: Records, before: Order, report: NewRefund, at: At): Applied<ShopResult> {
  const order = withCredits(before);
  const { refunds = [] } = order;
  const { reference, restock = [] } = report;
  const existing = refunds.find((each) => reference !== undefined && each.reference === reference);
  const refund = existing === undefined ? newRefund(order, report, at) : mergeRefund(existing, report, at);
  if (isRefused(refund)) return refund;
  const back = returnedLines(order, refund.restocked === true ? [] : restock);
  if (isRefused(back)) return back;
  if (refund === existing && back.length === 0) {
    const isOvertaken = existing.state === 'failed' && stateOf(report) === 'done';
    return isOvertaken ? createRefusal('payment-state', `refund ${reference} is failed`) : unchanged(before);
  }
  const stored = back.length === 0 ? refund : asReturn(refund, shareOfTotal(order, back));
  const lines = withReturns(order, back);
  const after = withReportedState(
    { ...order, lines, refunds: refunds.toSpliced(refund.refundId - 1, 1, stored) },
    at,
  );
  return applyMoneyChange(records, { before, after, stock: restockLines(records, back, at) }, at);
}

/** Records the outcome of a refund. A refund that is done can still fail, but a failure is final. */
export function settleRefund(
  records: Records,
  before: Order,
  { refundId, succeeded }: Extract<OrderCommand, { readonly kind: 'settle-refund' }>,
  at: At,
): Applied<ShopResult> {
  const order = withCredits(before);
  const { refunds = [] } = order;
  const refund = refunds[refundId - 1];
  if (refund === undefined)
    return createRefusal('unknown-refund', `order ${order.orderId} has no refund ${refundId}`);
  const state = succeeded ? 'done' : 'failed';
  if (refund.state === state) return unchanged(before);
  if (refund.state === 'failed') return createRefusal('payment-state', `refund ${refundId} is failed`);
  const settled = refunds.with(refundId - 1, { ...refund, state, recordedWallMs: at.wallMs });
  return applyMoneyChange(
    records,
    { before, after: withReportedState({ ...order, refunds: settled }, at) },
    at,
  );
}

function newRefund(order: Order, report: NewRefund, at: At): Refund | Refused {
  const { amountMinor, reason, reference } = report;
  const { refunds = [], refundDueMinor = 0 } = order;
  const state = stateOf(report);
  const isDecision = reference === undefined;
  // A provider may have paid out a refund before the capture failed, and the report of that failure may arrive first.
  const limitMinor = heldMinor(order) + (isDecision ? 0 : sumMinor(paymentsOf(order), 'failed'));
  if (state !== 'failed' && amountMinor > limitMinor)
    return createRefusal('refund-limit', `order ${order.orderId} holds only ${Math.max(0, limitMinor)}`);
  if (refunds.length >= ORDER_PAYMENTS_MAX)
    return createRefusal('order-limit', `an order has at most ${ORDER_PAYMENTS_MAX} refunds`);
  const creditMinor = isDecision && isSold(order) ? Math.max(0, amountMinor - refundDueMinor) : 0;
  return {
    refundId: refunds.length + 1,
    amountMinor,
    ...(reason !== undefined && { reason }),
    ...(reference !== undefined && { reference }),
    state,
    creditMinor,
    waivedMinor: creditMinor,
    recordedWallMs: at.wallMs,
  };
}

/**
 * Merges a further report into its refund. Returns `existing` itself if the report has no later state, and no first
 * reason.
 */
function mergeRefund(existing: Refund, report: NewRefund, at: At): Refund | Refused {
  const { amountMinor, reason, reference } = report;
  if (amountMinor !== existing.amountMinor)
    return createRefusal('payment-taken', `refund ${reference} was recorded with ${existing.amountMinor}`);
  const refund = existing.reason === undefined && reason !== undefined ? { ...existing, reason } : existing;
  const state = stateOf(report);
  const isLater = REFUND_STATES.indexOf(state) > REFUND_STATES.indexOf(existing.state);
  return isLater ? { ...refund, state, recordedWallMs: at.wallMs } : refund;
}

function stateOf({ failed, pending }: NewRefund): Refund['state'] {
  if (failed === true) return 'failed';
  return pending === true ? 'pending' : 'done';
}

/** Marks a refund as that of returned items, which lowers the price by at most their value. */
function asReturn(refund: Refund, valueMinor: number): Refund {
  const { amountMinor, creditMinor = 0 } = refund;
  return {
    ...refund,
    restocked: true,
    creditMinor: Math.max(creditMinor, Math.min(amountMinor, valueMinor)),
  };
}

/** Returns the part of the total, with its shipping and tax, that some of the order's units account for, rounded up. */
function shareOfTotal(order: Order, units: readonly OrderLine[]): number {
  const all = valueOf(linesOf(order));
  return all === 0n ? 0 : Number((BigInt(order.totalMinor) * valueOf(units) + all - 1n) / all);
}

/** Returns a bigint, since the product of this value and an order's total can exceed the safe integers. */
function valueOf(lines: readonly OrderLine[]): bigint {
  return lines.reduce((sum, { priceMinor, quantity }) => sum + BigInt(priceMinor) * BigInt(quantity), 0n);
}
