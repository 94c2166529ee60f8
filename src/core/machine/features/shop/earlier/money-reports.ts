/**
 * How reports of money are applied before cluster version 21. Logs of those versions must replay byte for byte,
 * so do not change this file, and build nothing new on it. The current rules are in `../payments.ts` and `../refunds.ts`.
 *
 * These rules treat every outcome as final, and fix a refund's `waivedMinor` when the refund arrives.
 */

import type { Records } from '../../../../records/records.ts';
import type { Applied, At } from '../../../framework/machine.ts';
import {
  applyMoneyChange,
  canRevive,
  paymentKey,
  reopened,
  returnedLines,
  withReturns,
} from '../money-change.ts';
import { heldMinor, owedMinor, paymentsOf, withPaymentStatus } from '../money.ts';
import { unchanged } from '../order-change.ts';
import { restockLines } from '../order-lines.ts';
import { isRefused, createRefusal, type Refused } from '../refusal.ts';
import { ORDER_PAYMENTS_MAX } from '../shop-limits.ts';
import type { Order, OrderCommand, Payment, Refund, ShopResult } from '../shop-types.ts';

type CommandOf<Kind> = Extract<OrderCommand, { readonly kind: Kind }>;

/** Records a provider's payment report. A duplicate or outdated report changes nothing. */
export function recordPayment(
  records: Records,
  order: Order,
  command: CommandOf<'record-payment'>,
  at: At,
): Applied<ShopResult> {
  const { provider, reference, amountMinor, state } = command;
  const key = paymentKey(command);
  const owner = records.get<number>(key) ?? order.orderId;
  const name = `payment ${reference} of ${provider}`;
  if (owner !== order.orderId) return createRefusal('payment-taken', `${name} belongs to order ${owner}`);
  const payments = paymentsOf(order);
  const existing = payments.find((each) => each.provider === provider && each.reference === reference);
  // Providers may send their reports out of order, so a late authorisation must not change a recorded payment.
  if (existing !== undefined && state === 'authorised') return unchanged(order);
  if (existing?.state === state) {
    if (existing.amountMinor === amountMinor) return unchanged(order);
    return createRefusal('payment-taken', `${name} was recorded with ${existing.amountMinor}`);
  }
  if (existing !== undefined && existing.state !== 'authorised')
    return createRefusal('payment-state', `${name} is ${existing.state}`);
  if (existing === undefined && payments.length >= ORDER_PAYMENTS_MAX)
    return createRefusal('order-limit', `an order has at most ${ORDER_PAYMENTS_MAX} payments`);
  const others = payments.filter((each) => each !== existing);
  const sumMinor = others.reduce((sum, each) => sum + each.amountMinor, amountMinor);
  if (!Number.isSafeInteger(sumMinor))
    return createRefusal(
      'order-limit',
      `the payments of an order come to at most ${Number.MAX_SAFE_INTEGER}`,
    );
  const payment: Payment = { provider, reference, amountMinor, state, recordedWallMs: at.wallMs };
  records.put(key, order.orderId);
  const offset = state === 'captured' ? offsetRefunds(order, amountMinor) : order;
  const recorded: Order = { ...offset, payments: [...others, payment] };
  const revives = heldMinor(recorded) >= owedMinor(reopened(order)) && canRevive(records, order, at);
  const after = withPaymentStatus(revives ? reopened(recorded) : recorded, at);
  return applyMoneyChange(records, { before: order, after }, at);
}

/** A provider's refund may overtake the capture that it returns. So a capture first undoes what such refunds have waived. */
function offsetRefunds(order: Order, capturedMinor: number): Order {
  let leftMinor = capturedMinor;
  const refunds = order.refunds?.map((refund) => {
    if (refund.reference === undefined || refund.state === 'failed') return refund;
    const offsetMinor = Math.min(leftMinor, refund.waivedMinor);
    leftMinor -= offsetMinor;
    return { ...refund, waivedMinor: refund.waivedMinor - offsetMinor };
  });
  return refunds === undefined ? order : { ...order, refunds };
}

/** Records a report of a refund. A duplicate or outdated report with a reference changes nothing. */
export function refundOrder(
  records: Records,
  order: Order,
  report: CommandOf<'refund-order'>,
  at: At,
): Applied<ShopResult> {
  const { refunds = [] } = order;
  const { reference, restock = [] } = report;
  const existing = refunds.find((each) => reference !== undefined && each.reference === reference);
  const refund = existing === undefined ? newRefund(order, report, at) : updatedRefund(existing, report, at);
  if (isRefused(refund)) return refund;
  const back = returnedLines(order, refund.restocked === true ? [] : restock);
  if (isRefused(back)) return back;
  if (refund === existing && back.length === 0) return unchanged(order);
  const lines = withReturns(order, back);
  const stored: Refund = reference !== undefined && back.length > 0 ? { ...refund, restocked: true } : refund;
  const after = { ...order, lines, refunds: refunds.toSpliced(refund.refundId - 1, 1, stored) };
  return applyMoneyChange(records, { before: order, after, stock: restockLines(records, back, at) }, at);
}

/** A refund's amount first settles `refundDueMinor`; any remainder reduces the amount owed for the order. */
function newRefund(order: Order, report: CommandOf<'refund-order'>, at: At): Refund | Refused {
  const { amountMinor, reason, reference, pending = false } = report;
  const { refunds = [], refundDueMinor = 0 } = order;
  const held = heldMinor(order);
  if (amountMinor > held) return createRefusal('refund-limit', `order ${order.orderId} holds only ${held}`);
  if (refunds.length >= ORDER_PAYMENTS_MAX)
    return createRefusal('order-limit', `an order has at most ${ORDER_PAYMENTS_MAX} refunds`);
  return {
    refundId: refunds.length + 1,
    amountMinor,
    ...(reason !== undefined && { reason }),
    ...(reference !== undefined && { reference }),
    state: pending ? 'pending' : 'done',
    // A refund on an unpaid order waives nothing: the customer still owes the full total.
    waivedMinor: order.state === 'created' ? 0 : Math.max(0, amountMinor - refundDueMinor),
    recordedWallMs: at.wallMs,
  };
}

/** Returns `existing` itself if the report adds nothing to it. */
function updatedRefund(existing: Refund, report: CommandOf<'refund-order'>, at: At): Refund | Refused {
  const { amountMinor, reason, reference, pending = false } = report;
  if (amountMinor !== existing.amountMinor)
    return createRefusal('payment-taken', `refund ${reference} was recorded with ${existing.amountMinor}`);
  const refund = existing.reason === undefined && reason !== undefined ? { ...existing, reason } : existing;
  if (pending || existing.state === 'done') return refund;
  if (existing.state === 'failed') return createRefusal('payment-state', `refund ${reference} is failed`);
  return { ...refund, state: 'done', recordedWallMs: at.wallMs };
}

/** Records the outcome of a pending refund. */
export function settleRefund(
  records: Records,
  order: Order,
  { refundId, succeeded }: CommandOf<'settle-refund'>,
  at: At,
): Applied<ShopResult> {
  const { refunds = [] } = order;
  const refund = refunds[refundId - 1];
  if (refund === undefined)
    return createRefusal('unknown-refund', `order ${order.orderId} has no refund ${refundId}`);
  const state = succeeded ? 'done' : 'failed';
  if (refund.state === state) return unchanged(order);
  if (refund.state !== 'pending')
    return createRefusal('payment-state', `refund ${refundId} is ${refund.state}`);
  const settledRefunds = refunds.with(refundId - 1, { ...refund, state, recordedWallMs: at.wallMs });
  // A failed refund leaves its amount with the shop, so the order may now be fully paid.
  const after = withPaymentStatus({ ...order, refunds: settledRefunds }, at);
  return applyMoneyChange(records, { before: order, after }, at);
}
