/** Derives an order's state from its payments and refunds, from cluster version 21 on. */

import type { At } from '../../framework/machine.ts';
import {
  heldMinor,
  isSold,
  owedMinor,
  paymentsOf,
  sumMinor,
  withPaymentStatus,
  withTimeout,
} from './money.ts';
import { RESERVE_MS } from './shop-limits.ts';
import type { Order } from './shop-types.ts';

/**
 * Returns the order in the state that its money gives it. An order becomes `paid` once the shop holds its price. It
 * returns to `created`, with a new reservation, if failed captures leave less than its total captured.
 */
export function withReportedState(reported: Order, at: At): Order {
  const order = withPaymentStatus(reported, at);
  if (order.state !== 'paid' || sumMinor(paymentsOf(order), 'captured') >= order.totalMinor)
    return withWaivers(order);
  const { paidWallMs: _, paymentReference: __, ...unpaid } = order;
  return withWaivers(withTimeout({ ...unpaid, state: 'created' }, RESERVE_MS, at));
}

/**
 * Gives `creditMinor` to refunds that an earlier cluster version stored, such that the refund due stays the same.
 * A provider's report gets no credit unless the refund due depends on it, so that a later capture can still offset it.
 */
export function withCredits(order: Order): Order {
  const refunds = order.refunds?.map((refund) => {
    const { state, reference, restocked, creditMinor, waivedMinor } = refund;
    if (creditMinor !== undefined) return refund;
    const isPlainReport = reference !== undefined && restocked !== true && order.refundDueMinor === undefined;
    return { ...refund, creditMinor: state === 'failed' || isPlainReport ? 0 : waivedMinor };
  });
  return refunds === undefined ? order : { ...order, refunds };
}

/**
 * Updates `waivedMinor`, which only applications read. It is a refund's credit, plus its part of what a sold order
 * holds below its price. The newest refunds get that shortfall first.
 */
function withWaivers(order: Order): Order {
  if (order.refunds === undefined || order.state === 'cancelled') return order;
  let shortfallMinor = isSold(order) ? Math.max(0, owedMinor(order) - heldMinor(order)) : 0;
  const refunds = order.refunds.toReversed().map((refund) => {
    const { state, amountMinor, creditMinor = 0 } = refund;
    const partMinor = state === 'failed' ? 0 : Math.min(shortfallMinor, amountMinor - creditMinor);
    shortfallMinor -= partMinor;
    return { ...refund, waivedMinor: creditMinor + partMinor };
  });
  return { ...order, refunds: refunds.toReversed() };
}
