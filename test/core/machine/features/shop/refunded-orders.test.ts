import { expect, test } from 'vitest';
import { SINCE } from '../../../../../src/core/machine/framework/since.ts';
import { ShopStore } from './shop-store.ts';

test.for([
  { version: SINCE.refundedOrders, amountMinor: 100, force: {}, outcome: 'fully-refunded' },
  { version: SINCE.refundedOrders, amountMinor: 100, force: { force: true }, outcome: 'order' },
  { version: SINCE.refundedOrders, amountMinor: 99, force: {}, outcome: 'order' },
  { version: SINCE.refundedOrders - 1, amountMinor: 100, force: {}, outcome: 'order' },
])(
  'at version $version, confirming with $force after a refund of $amountMinor of 100 gives $outcome',
  ({ version, amountMinor, force, outcome }) => {
    const shop = new ShopStore(version);
    const { orderId } = shop.order({
      kind: 'create-order',
      userId: shop.register('ada'),
      productId: shop.add('mug', 1),
      quantity: 1,
    });
    shop.do({ kind: 'pay-order', orderId });
    shop.do({ kind: 'refund-order', orderId, amountMinor });
    expect(shop.reason({ kind: 'confirm-order', orderId, ...force })).toBe(outcome);
  },
);
