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

const DISPUTE = { kind: 'refund-order', reference: 'dp_1', amountMinor: 100, dispute: true } as const;
const WON = { ...DISPUTE, failed: true } as const;
const CAPTURE = { kind: 'record-payment', provider: 'bank', amountMinor: 100, state: 'captured' } as const;

test.for([
  { what: 'a won dispute', version: SINCE.refundedOrders, report: WON, event: 'order-paid' },
  {
    what: 'a further capture',
    version: SINCE.refundedOrders,
    report: { ...CAPTURE, reference: 'second' },
    event: 'order-paid',
  },
  { what: 'a lost dispute', version: SINCE.refundedOrders, report: DISPUTE, event: 'order-updated' },
  { what: 'a won dispute', version: SINCE.refundedOrders - 1, report: WON, event: 'order-updated' },
])('at version $version, $what of a fully refunded order emits $event', ({ version, report, event }) => {
  const shop = new ShopStore(version);
  const { orderId } = shop.order({
    kind: 'create-order',
    userId: shop.register('ada'),
    productId: shop.add('mug', 1),
    quantity: 1,
  });
  shop.do({ ...CAPTURE, orderId, reference: 'first' });
  const { modRevision = 0 } = shop.order({ ...DISPUTE, orderId, pending: true });
  shop.do({ ...report, orderId });
  expect(shop.eventsAfter(modRevision)).toEqual([`${event} order/${orderId}`]);
});

test.for([
  { version: SINCE.readyOrders, events: ['order-updated', 'order-paid'] },
  { version: SINCE.readyOrders - 1, events: ['order-paid', 'order-updated'] },
])('at version $version, a failed full refund and its write-off emit $events', ({ version, events }) => {
  const shop = new ShopStore(version);
  const { orderId } = shop.order({
    kind: 'create-order',
    userId: shop.register('ada'),
    productId: shop.add('mug', 1),
    quantity: 1,
  });
  shop.do({ ...CAPTURE, orderId, reference: 'first' });
  const refund = { kind: 'refund-order', orderId, reference: 're_1', amountMinor: 100 } as const;
  const { modRevision = 0 } = shop.order(refund);
  shop.do({ ...refund, failed: true });
  shop.do({ kind: 'write-off', orderId });
  expect(shop.eventsAfter(modRevision)).toEqual(events.map((event) => `${event} order/${orderId}`));
});
