/**
 * Payments and refunds of orders. The shop never calls a payment provider; it only records what providers report.
 * `py/<provider>/<reference>` stores the id of the order to which a payment belongs.
 */

import { SINCE } from '../../../../lib/base/version.ts';
import type { Records } from '../../../records/records.ts';
import type { Applied, At } from '../../framework/machine.ts';
import {
  withPaymentStatus,
  heldMinor,
  MANUAL_PROVIDER,
  owedMinor,
  paymentsOf,
  withRefundDue,
  withoutDeadline,
} from './money.ts';
import { applyOrderChange, type OrderChange, unchanged } from './order-change.ts';
import { findLine, reserve, restockLines } from './order-lines.ts';
import { linesOf } from './order-records.ts';
import { readProduct } from './products.ts';
import { isRefused, refuse } from './refusal.ts';
import { ORDER_PAYMENTS_MAX } from './shop-limits.ts';
import type { FirstOrderCommand, Order, OrderCommand, OrderLine, Payment, ShopResult } from './shop-types.ts';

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
  if (owner !== order.orderId) return refuse('payment-taken', `${name} belongs to order ${owner}`);
  const payments = paymentsOf(order);
  const known = payments.find((each) => each.provider === provider && each.reference === reference);
  // Providers may send their reports out of order.
  if (known !== undefined && state === 'authorised') return unchanged(order);
  if (known?.state === state) {
    if (known.amountMinor === amountMinor) return unchanged(order);
    return refuse('payment-taken', `${name} was recorded with ${known.amountMinor}`);
  }
  if (known !== undefined && known.state !== 'authorised')
    return refuse('payment-state', `${name} is ${known.state}`);
  if (known === undefined && payments.length >= ORDER_PAYMENTS_MAX)
    return refuse('order-limit', `an order has at most ${ORDER_PAYMENTS_MAX} payments`);
  const others = payments.filter((each) => each !== known);
  const sumMinor = others.reduce((sum, each) => sum + each.amountMinor, amountMinor);
  if (!Number.isSafeInteger(sumMinor))
    return refuse('order-limit', `the payments of an order come to at most ${Number.MAX_SAFE_INTEGER}`);
  const payment: Payment = { provider, reference, amountMinor, state, recordedWallMs: at.wallMs };
  records.put(key, order.orderId);
  return applyPayment(records, order, { ...order, payments: [...others, payment] }, at);
}

/** Manually marks an order as paid. Repeating the command with the same reference changes nothing. */
export function payOrder(
  records: Records,
  order: Order,
  { paymentReference }: Extract<FirstOrderCommand, { kind: 'pay-order' }>,
  at: At,
): Applied<ShopResult> {
  const reference = paymentReference === undefined ? {} : { paymentReference };
  const paid: Order = { ...order, state: 'paid', ...reference, paidWallMs: at.wallMs };
  if (at.clusterVersion < SINCE.payments)
    return applyOrderChange(records, 'order-paid', { before: order, after: paid }, at);
  const payment: Payment = {
    provider: MANUAL_PROVIDER,
    reference: paymentReference ?? '',
    amountMinor: Math.max(0, owedMinor(order) - heldMinor(order)),
    state: 'captured',
    recordedWallMs: at.wallMs,
  };
  const after = withoutDeadline({ ...paid, payments: [...(order.payments ?? []), payment] });
  return applyOrderChange(records, 'order-paid', { before: order, after: withRefundDue(after) }, at);
}

/** Records a refund. Its amount first settles `refundDueMinor`; any remainder reduces the amount owed for the order. */
export function refundOrder(
  records: Records,
  order: Order,
  { amountMinor, reason, restock = [], pending = false }: CommandOf<'refund-order'>,
  at: At,
): Applied<ShopResult> {
  const { refunds = [], refundDueMinor = 0 } = order;
  const held = heldMinor(order);
  if (amountMinor > held) return refuse('refund-limit', `order ${order.orderId} holds only ${held}`);
  if (refunds.length >= ORDER_PAYMENTS_MAX)
    return refuse('order-limit', `an order has at most ${ORDER_PAYMENTS_MAX} refunds`);
  const back = returnedLines(order, restock);
  if (isRefused(back)) return back;
  const refund = {
    refundId: refunds.length + 1,
    amountMinor,
    ...(reason !== undefined && { reason }),
    state: pending ? 'pending' : 'done',
    // A refund on an unpaid order waives nothing: the customer still owes the full total.
    waivedMinor: order.state === 'created' ? 0 : Math.max(0, amountMinor - refundDueMinor),
    recordedWallMs: at.wallMs,
  } as const;
  const lines = linesOf(order).map((line) => {
    const quantity = back.find(({ productId }) => productId === line.productId)?.quantity;
    return quantity === undefined ? line : { ...line, returned: (line.returned ?? 0) + quantity };
  });
  const after = withRefundDue({ ...order, lines, refunds: [...refunds, refund] });
  const change: OrderChange = { before: order, after, stock: restockLines(records, back, at) };
  return applyOrderChange(records, 'order-updated', change, at);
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
    return refuse('unknown-refund', `order ${order.orderId} has no refund ${refundId}`);
  const state = succeeded ? 'done' : 'failed';
  if (refund.state === state) return unchanged(order);
  if (refund.state !== 'pending') return refuse('payment-state', `refund ${refundId} is ${refund.state}`);
  const settledRefunds = refunds.with(refundId - 1, { ...refund, state, recordedWallMs: at.wallMs });
  // A failed refund leaves its amount with the shop, so the order may now be fully paid.
  const after = withPaymentStatus({ ...order, refunds: settledRefunds }, at);
  const isPaid = order.state === 'created' && after.state === 'paid';
  const change: OrderChange = { before: order, after };
  return applyOrderChange(records, isPaid ? 'order-paid' : 'order-updated', change, at);
}

/** Removes the records that assign payment references to an order. */
export function removePaymentReferences(records: Records, { orderId, payments = [] }: Order): void {
  // `pay-order` accepts any text as a reference, and stores no such record.
  for (const payment of payments.filter(({ reference }) => /^[\x21-\x7e]+$/.test(reference)))
    if (records.get(paymentKey(payment)) === orderId) records.delete(paymentKey(payment));
}

function paymentKey({ provider, reference }: Pick<Payment, 'provider' | 'reference'>): string {
  return `py/${provider}/${reference}`;
}

/** Stores an order with a new payment, and marks the order as paid if its payments now cover the total. */
function applyPayment(records: Records, before: Order, after: Order, at: At): Applied<ShopResult> {
  const isExpired = before.state === 'cancelled' && before.cancelledBy === 'expiry';
  const paid = withPaymentStatus(isExpired ? revived(after) : after, at);
  const notReinstated: OrderChange = { before, after: withRefundDue(after) };
  if (paid.state !== 'paid' || before.state === 'paid')
    return applyOrderChange(records, 'order-updated', notReinstated, at);
  if (!isExpired) return applyOrderChange(records, 'order-paid', { before, after: paid }, at);
  // The payment arrived after the reservation expired. The order is reinstated if its stock is still available.
  const stock = canReserve(records, paid) ? reserve(records, linesOf(paid), at) : undefined;
  if (stock === undefined || isRefused(stock))
    return applyOrderChange(records, 'order-updated', notReinstated, at);
  return applyOrderChange(records, 'order-paid', { before, after: paid, stock }, at);
}

function revived(order: Order): Order {
  const { cancelledBy: _, closedWallMs: __, ...rest } = order;
  return { ...rest, state: 'created' };
}

function canReserve(records: Records, order: Order): boolean {
  return linesOf(order).every(({ productId }) => readProduct(records, productId) !== undefined);
}

/** Returns the lines for the returned items, or rejects the command if more units are returned than remain on the order. */
function returnedLines(
  order: Order,
  restock: NonNullable<CommandOf<'refund-order'>['restock']>,
): readonly OrderLine[] | ReturnType<typeof refuse> {
  if (restock.length > 0 && order.state !== 'confirmed')
    return refuse(
      'refund-limit',
      `pieces come back only from a confirmed order, and this one is ${order.state}`,
    );
  const back: OrderLine[] = [];
  for (const wanted of restock) {
    const line = findLine(linesOf(order), wanted);
    const left = line === undefined ? 0 : line.quantity - (line.returned ?? 0);
    if (line === undefined || wanted.quantity > left)
      return refuse('refund-limit', `${left} pieces can come back, not ${wanted.quantity}`);
    if (back.some(({ productId }) => productId === line.productId))
      return refuse('refund-limit', `product ${line.productId} comes back twice`);
    back.push({ ...line, quantity: wanted.quantity });
  }
  return back;
}
