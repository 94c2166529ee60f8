/** Amounts that are still owed for an order, or due to be refunded. */
import { SINCE } from '../../../../lib/base/version.ts';
import type { At } from '../../framework/machine.ts';
import type { Order, Payment } from './shop-types.ts';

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
  let held = 0;
  for (const { state, amountMinor } of paymentsOf(order)) if (state === 'captured') held += amountMinor;
  for (const { state, amountMinor } of refunds) if (state !== 'failed') held -= amountMinor;
  return held;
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

/** Returns the order without its reservation deadline. */
export function withoutDeadline({ deadlineMs: _, expiresWallMs: __, ...order }: Order): Order {
  return order;
}

/** Returns the order with `refunded`, for a reader. Returning an excess payment refunds nothing of the order. */
export function withRefunded(order: Order): Order {
  if (order.refunds?.some(({ state, amountMinor }) => state !== 'failed' && amountMinor > 0) !== true)
    return order;
  const held = heldMinor(order);
  return held >= order.totalMinor ? order : { ...order, refunded: held === 0 ? 'fully' : 'partly' };
}
