import type { Order } from '../../../../core/machine/features/shop/shop-types.ts';
import type { StoreEvent } from '../../../../core/machine/framework/command.ts';
import type { CoverageMarks } from '../../reports/coverage-marks.ts';

/** Updates the coverage counters for the situations that appear in the shop's events. */
export function markShop(marks: CoverageMarks, events: readonly StoreEvent[]): void {
  const expired = new Set<number>();
  for (const { machine, kind, key, value } of events) {
    if (machine !== 'shop') continue;
    if (kind === 'session-ended') marks.count('login ended');
    if (kind === 'user-deleted') marks.count('user of the shop deleted');
    if (!key.startsWith('order/')) continue;
    const { orderId, cancelledBy, refundDueMinor, payments = [], refunds = [], lines = [] } = value as Order;
    if (kind === 'order-created' && lines.length > 1) marks.count('order of several products');
    if (refundDueMinor !== undefined) marks.count('money due for a refund');
    if (payments.at(-1)?.state === 'failed') marks.count('capture failed');
    if (refunds.at(-1)?.state === 'failed') marks.count('refund failed');
    if (kind === 'order-paid' && expired.delete(orderId)) marks.count('late payment brought an order back');
    if (cancelledBy !== 'expiry' || expired.has(orderId)) continue;
    expired.add(orderId);
    marks.count('reservation ended');
  }
}
