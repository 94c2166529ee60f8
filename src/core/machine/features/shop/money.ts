/** Amounts that are still owed for an order, or due to be refunded. */
import { SINCE } from '../../../../lib/base/version.ts';
import type { At } from '../../framework/machine.ts';
import { RESERVE_MS, RESERVE_MS_MAX } from './shop-limits.ts';
import type { Order, Payment, Refund } from './shop-types.ts';

type Unsettled = readonly [kind: 'due' | 'pending' | 'authorised' | 'unpaid', amountMinor: number];

/** Provider name for payments recorded by the `pay-order` command. Their references need not be unique. */
export const MANUAL_PROVIDER = 'manual';

/** Returns an order's payments. An order paid before cluster version 6 has no such list, and counts as paid in full. */
export function paymentsOf({
  payments,
  paymentReference,
  totalMinor,
  paidWallMs,
}: Order): readonly Payment[] {
  if (payments !== undefined || paidWallMs === undefined) return payments ?? [];
  return [
    {
      provider: MANUAL_PROVIDER,
      reference: paymentReference ?? '',
      amountMinor: totalMinor,
      state: 'captured',
      recordedWallMs: paidWallMs,
    },
  ];
}

/** Returns the amount that was captured and not refunded. */
export function heldMinor(order: Order): number {
  const { refunds = [] } = order;
  return sumMinor(paymentsOf(order), 'captured') - sumMinor(refunds, 'done') - sumMinor(refunds, 'pending');
}

/** Returns the sum of the payments or refunds that are in a state. */
export function sumMinor<Item extends Payment | Refund>(
  items: readonly Item[],
  state: Item['state'],
): number {
  return items.reduce((sum, each) => (each.state === state ? sum + each.amountMinor : sum), 0);
}

/**
 * Returns the amount that the shop may keep: `totalMinor` minus the `waivedMinor` of all refunds that have not
 * failed, or 0 for a cart or a cancelled order.
 */
export function owedMinor({ state, totalMinor, refunds = [] }: Order): number {
  if (state === 'cart' || state === 'cancelled') return 0;
  let owed = totalMinor;
  for (const { state: refund, waivedMinor } of refunds) if (refund !== 'failed') owed -= waivedMinor;
  return owed;
}

/** Returns the amounts that still await a refund, its outcome, a capture, or the rest of a payment. */
export function unsettledAmounts(order: Order): readonly Unsettled[] {
  const { state, totalMinor, refundDueMinor, payments = [], refunds = [] } = order;
  const amounts: Unsettled[] = refundDueMinor === undefined ? [] : [['due', refundDueMinor]];
  for (const each of [...refunds, ...payments])
    if (each.state === 'pending' || each.state === 'authorised') amounts.push([each.state, each.amountMinor]);
  const covered = coveredMinor(order);
  if (state === 'created' && covered > 0 && covered < totalMinor)
    amounts.push(['unpaid', totalMinor - covered]);
  return amounts;
}

/** Whether an order may be archived: it is closed, no refund is due or pending, and no payment awaits its capture. */
export function isSettled(order: Order): boolean {
  return (order.state === 'confirmed' || order.state === 'cancelled') && unsettledAmounts(order).length === 0;
}

function coveredMinor(order: Order): number {
  return heldMinor(order) + sumMinor(paymentsOf(order), 'authorised');
}

/** Returns the order with `refundDueMinor` updated. The field is absent if no refund is due. */
export function withRefundDue(order: Order): Order {
  const { refundDueMinor: _, ...rest } = order;
  const due = heldMinor(rest) - owedMinor(rest);
  return due > 0 ? { ...rest, refundDueMinor: due } : rest;
}

/**
 * Returns the order with `refundDueMinor` updated, and in state `paid` if the captured amount covers the amount owed.
 * Before cluster version 11, even a free order needs a payment to become `paid`.
 */
export function withPaymentStatus(order: Order, { wallMs, clusterVersion }: At): Order {
  const { paymentReference: known, state } = order;
  const isFree = order.totalMinor === 0 && clusterVersion >= SINCE.freeOrders;
  const payments = order.payments ?? (isFree ? [] : undefined);
  if (state !== 'created' || payments === undefined || heldMinor(order) < owedMinor(order))
    return withRefundDue(order);
  const paymentReference = known ?? payments.find((each) => each.state === 'captured')?.reference;
  return withRefundDue({
    ...withoutDeadline(order),
    payments,
    state: 'paid',
    ...(paymentReference !== undefined && { paymentReference }),
    paidWallMs: wallMs,
  });
}

/** Extends an existing reservation for as long as the captured and authorised amounts cover the total. */
export function withPaymentDeadline(order: Order, at: At): Order {
  const { state, deadlineMs, previousDeadlineMs } = order;
  if (at.clusterVersion < SINCE.moneyReports || state !== 'created' || deadlineMs === undefined) return order;
  const isCovered = coveredMinor(order) >= order.totalMinor;
  if (isCovered && previousDeadlineMs === undefined)
    return { ...withTimeout(order, RESERVE_MS_MAX, at), previousDeadlineMs: deadlineMs };
  if (!isCovered && previousDeadlineMs !== undefined)
    return withTimeout(order, Math.max(previousDeadlineMs - at.timeMs, RESERVE_MS), at);
  return order;
}

/** Returns the order or cart with a new deadline, which replaces any extension. */
export function withTimeout(order: Order, timeoutMs: number, at: At): Order {
  const plain = order.previousDeadlineMs === undefined ? order : withoutDeadline(order);
  return { ...plain, deadlineMs: at.timeMs + timeoutMs, expiresWallMs: at.wallMs + timeoutMs };
}

/** Returns the order without its reservation deadline. */
export function withoutDeadline({
  deadlineMs: _,
  expiresWallMs: __,
  previousDeadlineMs: ___,
  ...order
}: Order): Order {
  return order;
}

/** Returns the order with `refunded`, for a reader. Returning an excess payment refunds nothing of the order. */
export function withRefunded(order: Order): Order {
  if (order.refunds?.some(({ state, amountMinor }) => state !== 'failed' && amountMinor > 0) !== true)
    return order;
  const held = heldMinor(order);
  return held >= order.totalMinor ? order : { ...order, refunded: held === 0 ? 'fully' : 'partly' };
}
