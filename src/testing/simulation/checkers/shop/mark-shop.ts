import type { Order } from '../../../../core/machine/features/shop/shop-types.ts';
import type { StoreEvent } from '../../../../core/machine/framework/command.ts';
import type { Coverage } from '../../reports/coverage.ts';

/** Updates the coverage counters for the situations that appear in the shop's events. */
export function markShop(coverage: Coverage, events: readonly StoreEvent[]): void {
  const expired = new Set<number>();
  for (const { machine, kind, key, value } of events) {
    if (machine !== 'shop') continue;
    if (kind === 'session-ended') coverage.count('login ended');
    if (kind === 'user-deleted') coverage.count('user of the shop deleted');
    if (!key.startsWith('order/')) continue;
    const { orderId, cancelledBy, refundDueMinor, payments = [], refunds = [], lines = [] } = value as Order;
    if (kind === 'order-created' && lines.length > 1) coverage.count('order of several products');
    if (refundDueMinor !== undefined) coverage.count('money due for a refund');
    if (payments.at(-1)?.state === 'failed') coverage.count('capture failed');
    if (refunds.at(-1)?.state === 'failed') coverage.count('refund failed');
    if (kind === 'order-paid' && expired.delete(orderId))
      coverage.count('late payment brought an order back');
    if (cancelledBy !== 'expiry' || expired.has(orderId)) continue;
    expired.add(orderId);
    coverage.count('reservation ended');
  }
}
