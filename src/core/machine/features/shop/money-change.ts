/** What all commands that move money share: storing the order, reviving an expired one, and taking back items. */

import { assert } from '../../../../lib/base/assert.ts';
import type { Records } from '../../../records/records.ts';
import type { Applied, At } from '../../framework/machine.ts';
import { SINCE } from '../../framework/since.ts';
import {
  isReadyToShip,
  withBoundedWriteOff,
  withPaymentDeadline,
  withRefundDue,
  withRefunded,
} from './money.ts';
import { applyOrderChange, type OrderChange } from './order-change.ts';
import { findLine, reserve } from './order-lines.ts';
import { linesOf } from './order-records.ts';
import { readProduct } from './products.ts';
import { isRefused, createRefusal, type Refused } from './refusal.ts';
import type { Order, OrderLine, Payment, ShopResult, WantedLine } from './shop-types.ts';
import { readUser } from './users.ts';

/** Stores an order after any report of money, with its deadline and refund due. A revived order reserves its stock again. */
export function applyMoneyChange(
  records: Records,
  { before, after: reported, stock: returned = [] }: OrderChange,
  at: At,
): Applied<ShopResult> {
  const after = withRefundDue(withPaymentDeadline(withBoundedWriteOff(reported), at));
  const isPaid = after.state === 'paid' && before?.state !== 'paid';
  const stock = isPaid && before?.state === 'cancelled' ? reserve(records, linesOf(after), at) : returned;
  assert(!isRefused(stock), 'the stock of a revived order is available');
  const kind = isPaid || isPaidAgain({ before, after }, at) ? 'order-paid' : 'order-updated';
  return applyOrderChange(records, kind, { before, after, stock }, at);
}

/** Whether a paid order has become ready to ship. Its earlier job has skipped it, so it needs a new one. */
function isPaidAgain({ before, after }: OrderChange, at: At): boolean {
  if (before === undefined || after.state !== 'paid' || at.clusterVersion < SINCE.refundedOrders)
    return false;
  if (at.clusterVersion >= SINCE.readyOrders) return !isReadyToShip(before) && isReadyToShip(after);
  return withRefunded(before).refunded === 'fully' && withRefunded(after).refunded !== 'fully';
}

/** Returns an expired order as it was before its expiry, without a deadline. */
export function reopened({ cancelledBy: _, closedWallMs: __, ...order }: Order): Order {
  return { ...order, state: 'created' };
}

/** Whether an order has expired, and its user, its products and their stock still exist. The products may be inactive. */
export function canRevive(records: Records, order: Order, at: At): boolean {
  if (order.cancelledBy !== 'expiry') return false;
  if (at.clusterVersion >= SINCE.moneyReports && readUser(records, order.userId) === undefined) return false;
  return linesOf(order).every(
    ({ productId, quantity }) => (readProduct(records, productId)?.stock ?? 0) >= quantity,
  );
}

/** Returns the lines for the returned items, or rejects the command if more units are returned than remain on the order. */
export function returnedLines(order: Order, restock: readonly WantedLine[]): readonly OrderLine[] | Refused {
  if (restock.length > 0 && order.state !== 'confirmed')
    return createRefusal(
      'refund-limit',
      `pieces come back only from a confirmed order, and this one is ${order.state}`,
    );
  const back: OrderLine[] = [];
  for (const wanted of restock) {
    const line = findLine(linesOf(order), wanted);
    const left = line === undefined ? 0 : line.quantity - (line.returned ?? 0);
    if (line === undefined || wanted.quantity > left)
      return createRefusal('refund-limit', `${left} pieces can come back, not ${wanted.quantity}`);
    if (back.some(({ productId }) => productId === line.productId))
      return createRefusal('refund-limit', `product ${line.productId} comes back twice`);
    back.push({ ...line, quantity: wanted.quantity });
  }
  return back;
}

/** Returns the order's lines, with the units in `back` counted as returned. */
export function withReturns(order: Order, back: readonly OrderLine[]): readonly OrderLine[] {
  return linesOf(order).map((line) => {
    const quantity = back.find(({ productId }) => productId === line.productId)?.quantity;
    return quantity === undefined ? line : { ...line, returned: (line.returned ?? 0) + quantity };
  });
}

/** Returns the key of the record that stores the id of the order to which a payment belongs. */
export function paymentKey({ provider, reference }: Pick<Payment, 'provider' | 'reference'>): string {
  return `py/${provider}/${reference}`;
}
