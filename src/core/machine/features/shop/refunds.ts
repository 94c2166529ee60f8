/**
 * Refunds of orders. Like a payment, each refund is a row that the furthest or latest report decides. The row stores its purpose as
 * `creditMinor`, and the refund due follows from the rows: see `money.ts`.
 */

import type { Records } from '../../../records/records.ts';
import type { Applied, At } from '../../framework/machine.ts';
import { SINCE } from '../../framework/since.ts';
import { applyMoneyChange, returnedLines, withReturns } from './money-change.ts';
import { heldMinor, isSold, paymentsOf, REFUND_STATES, sumMinor } from './money.ts';
import { unchanged } from './order-change.ts';
import { restockLines } from './order-lines.ts';
import { linesOf } from './order-records.ts';
import { isRefused, createRefusal, type Refused } from './refusal.ts';
import { haveTimes, timeAfter, withEarlierState, withLatestTime } from './report-history.ts';
import { withCredits, withReportedState } from './reported-state.ts';
import { ORDER_PAYMENTS_MAX } from './shop-limits.ts';
import type { NewRefund, Order, OrderCommand, OrderLine, Refund, ShopResult } from './shop-types.ts';
import { keepContradiction, withFailedRefund } from './unplaced-reports.ts';

/** Records a refund. With a reference, it is a provider's report, and a duplicate or outdated one changes nothing. */
export function refundOrder(records: Records, before: Order, report: NewRefund, at: At): Applied<ShopResult> {
  const order = withCredits(before);
  const { refunds = [] } = order;
  const { reference, restock = [] } = report;
  const existing = refunds.find((each) => reference !== undefined && each.reference === reference);
  const isRevised = at.clusterVersion >= SINCE.placedReports;
  if (isRevised && existing !== undefined && reference !== undefined && contradicts(existing, report)) {
    const { amountMinor } = report;
    return keepContradiction(
      records,
      before,
      { of: 'refund', reference, state: stateOf(report), amountMinor },
      at,
    );
  }
  const refund = existing === undefined ? newRefund(order, report, at) : mergeRefund(existing, report, at);
  if (isRefused(refund)) return refund;
  const back = returnedLines(order, refund.restocked === true ? [] : restock);
  if (isRefused(back)) return back;
  if (refund === existing && back.length === 0) {
    const isOvertaken = !isRevised && existing.state === 'failed' && stateOf(report) === 'done';
    return isOvertaken ? createRefusal('payment-state', `refund ${reference} is failed`) : unchanged(before);
  }
  const stored = back.length === 0 ? refund : asReturn(refund, shareOfTotal(order, back));
  const lines = withReturns(order, back);
  const after = withRefund({ ...order, lines }, stored, at);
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
  const settled = withEarlierState(refund, { ...refund, state, recordedWallMs: at.wallMs }, at);
  if (isRefused(settled)) return settled;
  return applyMoneyChange(records, { before, after: withRefund(order, settled, at) }, at);
}

/** Returns the order with a new or changed refund, in the state that follows from it. */
function withRefund(order: Order, refund: Refund, at: At): Order {
  const { refunds = [] } = order;
  const after = { ...order, refunds: refunds.toSpliced(refund.refundId - 1, 1, refund) };
  if (at.clusterVersion < SINCE.placedReports) return withReportedState(after, at);
  return withReportedState(withFailedRefund(after, refunds[refund.refundId - 1], refund, at), at);
}

function newRefund(order: Order, report: NewRefund, at: At): Refund | Refused {
  const { amountMinor, reason, reference, dispute, eventWallMs } = report;
  const { refunds = [], refundDueMinor = 0 } = order;
  const state = stateOf(report);
  const isDecision = reference === undefined;
  // A provider may have paid out a refund before the capture failed, and the report of that failure may arrive first.
  const limitMinor = heldMinor(order) + (isDecision ? 0 : sumMinor(paymentsOf(order), 'failed'));
  const exceeded = state !== 'failed' && amountMinor > limitMinor;
  if (exceeded && (isDecision || at.clusterVersion < SINCE.placedReports))
    return createRefusal('refund-limit', `order ${order.orderId} holds only ${Math.max(0, limitMinor)}`);
  if (refunds.length >= ORDER_PAYMENTS_MAX)
    return createRefusal('order-limit', `an order has at most ${ORDER_PAYMENTS_MAX} refunds`);
  if (exceeded && !Number.isSafeInteger(refunds.reduce((sum, each) => sum + each.amountMinor, amountMinor)))
    return createRefusal('order-limit', `the refunds of an order come to at most ${Number.MAX_SAFE_INTEGER}`);
  const creditMinor = isDecision && isSold(order) ? Math.max(0, amountMinor - refundDueMinor) : 0;
  return {
    refundId: refunds.length + 1,
    amountMinor,
    ...(reason !== undefined && { reason }),
    ...(reference !== undefined && { reference }),
    ...(dispute === true && { dispute }),
    ...(exceeded && { exceeded }),
    ...(eventWallMs !== undefined && { eventWallMs }),
    state,
    creditMinor,
    waivedMinor: creditMinor,
    recordedWallMs: at.wallMs,
  };
}

/** Whether a refund has another amount than before, or may be a new one after the failure as well as a late duplicate. */
function contradicts(existing: Refund, report: NewRefund): boolean {
  if (report.amountMinor !== existing.amountMinor) return true;
  return existing.state === 'failed' && stateOf(report) === 'done' && !haveTimes(existing, report);
}

/** Merges a further report into its refund. Returns `existing` itself if the report adds nothing. */
function mergeRefund(existing: Refund, report: NewRefund, at: At): Refund | Refused {
  const { amountMinor, reason, reference } = report;
  if (amountMinor !== existing.amountMinor)
    return createRefusal('payment-taken', `refund ${reference} was recorded with ${existing.amountMinor}`);
  let refund = existing.reason === undefined && reason !== undefined ? { ...existing, reason } : existing;
  if (report.dispute === true && refund.dispute !== true) refund = { ...refund, dispute: true };
  const state = stateOf(report);
  const progress =
    timeAfter(existing, report) || REFUND_STATES.indexOf(state) - REFUND_STATES.indexOf(existing.state);
  if (progress < 0) return refund;
  if (state === existing.state) return withLatestTime(refund, report);
  // The time of an earlier state must not stand for this one.
  const { eventWallMs: _, ...timeless } = refund;
  const next = withLatestTime<Refund>({ ...timeless, state, recordedWallMs: at.wallMs }, report);
  return withEarlierState(existing, next, at);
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
