import { expect, test } from 'vitest';
import type { Order, PaymentState } from '../../../../../src/core/machine/features/shop/shop-types.ts';
import { PROTOCOL_VERSION } from '../../../../../src/lib/base/version.ts';
import { PROTOCOL_2, PROTOCOL_6, PROTOCOL_19 } from '../../../../support/protocols.ts';
import { ShopStore } from './shop-store.ts';

const HOUR_MS = 3_600_000;

/** Creates a shop with 3 mugs at 100 each, and an order for two of them. */
function prepare(version: number = PROTOCOL_6): { shop: ShopStore; orderId: number; userId: number } {
  const shop = new ShopStore(version);
  const userId = shop.register('ada');
  shop.add('mug', 3);
  const { orderId } = shop.order({ kind: 'place-order', userId, lines: [{ sku: 'mug', quantity: 2 }] });
  return { shop, orderId, userId };
}

function pay(
  shop: ShopStore,
  orderId: number,
  reference: string,
  amountMinor: number,
  state: PaymentState = 'captured',
): Order {
  return shop.order({ kind: 'record-payment', orderId, provider: 'card', reference, amountMinor, state });
}

test('an order is paid when its total is captured, and a repeated report changes nothing', () => {
  const { shop, orderId } = prepare();
  expect(pay(shop, orderId, 'a', 150, 'authorised').state).toBe('created');
  expect(pay(shop, orderId, 'a', 150).state).toBe('created');
  const paid = pay(shop, orderId, 'b', 50);
  expect(paid).toMatchObject({ state: 'paid', paymentReference: 'a' });
  const { revision } = shop;
  expect(pay(shop, orderId, 'b', 50)).toEqual(paid);
  expect(pay(shop, orderId, 'b', 50, 'authorised')).toEqual(paid);
  expect(shop.revision).toBe(revision);
  const again = { kind: 'record-payment', provider: 'card', reference: 'b', state: 'captured' } as const;
  expect(shop.reason({ ...again, orderId, amountMinor: 60 })).toBe('payment-taken');
  expect(shop.reason({ ...again, orderId, amountMinor: 50, state: 'voided' })).toBe('payment-state');
  const other = shop.order({
    kind: 'place-order',
    userId: paid.userId,
    lines: [{ sku: 'mug', quantity: 1 }],
  });
  expect(shop.reason({ ...again, orderId: other.orderId, amountMinor: 50 })).toBe('payment-taken');
});

test('overpayments are due for a refund, and refunds never exceed the captured amount', () => {
  const { shop, orderId } = prepare();
  pay(shop, orderId, 'a', 200);
  expect(pay(shop, orderId, 'b', 200)).toMatchObject({ state: 'paid', refundDueMinor: 200 });
  const due = (): readonly number[] =>
    shop.find('orders', { kind: 'find-orders', refundDue: true }).orders.map((order) => order.orderId);
  expect(due()).toEqual([orderId]);
  const refund = { kind: 'refund-order', orderId, amountMinor: 200, reason: 'charged twice' } as const;
  expect(shop.order({ ...refund, pending: true }).refundDueMinor).toBeUndefined();
  expect(due()).toEqual([]);
  expect(shop.reason({ ...refund, amountMinor: 201 })).toBe('refund-limit');
  expect(shop.order({ kind: 'settle-refund', orderId, refundId: 1, succeeded: false })).toMatchObject({
    refundDueMinor: 200,
  });
  expect(shop.reason({ kind: 'settle-refund', orderId, refundId: 1, succeeded: true })).toBe('payment-state');
  expect(shop.reason({ kind: 'settle-refund', orderId, refundId: 2, succeeded: true })).toBe(
    'unknown-refund',
  );
  shop.order(refund);
  expect(shop.order({ kind: 'cancel-order', orderId })).toMatchObject({
    state: 'cancelled',
    refundDueMinor: 200,
  });
  expect(shop.order(refund).refundDueMinor).toBeUndefined();
  expect(shop.reason({ ...refund, amountMinor: 1 })).toBe('refund-limit');
});

test('a voluntary refund does not hide a later overpayment', () => {
  const { shop, orderId } = prepare();
  pay(shop, orderId, 'a', 200);
  expect(shop.order({ kind: 'refund-order', orderId, amountMinor: 50 }).refundDueMinor).toBeUndefined();
  expect(pay(shop, orderId, 'b', 200).refundDueMinor).toBe(200);
});

test('the stock of a confirmed order can be returned only once', () => {
  const { shop, orderId } = prepare();
  pay(shop, orderId, 'a', 200);
  const refund = (quantity: number): string =>
    shop.reason({ kind: 'refund-order', orderId, amountMinor: 0, restock: [{ sku: 'MUG', quantity }] });
  expect(refund(1)).toBe('refund-limit');
  shop.do({ kind: 'confirm-order', orderId });
  expect(shop.quantities('mug')).toEqual([1, 0, 2]);
  expect([refund(1), refund(2), refund(1), refund(1)]).toEqual([
    'order',
    'refund-limit',
    'order',
    'refund-limit',
  ]);
  expect(shop.quantities('mug')).toEqual([3, 0, 0]);
});

test('a late payment buys the products if they are still available, and otherwise is due for a refund', () => {
  const { shop, orderId, userId } = prepare();
  shop.pass(HOUR_MS);
  expect(shop.readOrder(orderId)?.state).toBe('cancelled');
  expect(pay(shop, orderId, 'late', 200).state).toBe('paid');
  expect(shop.quantities('mug')).toEqual([1, 2, 0]);
  const one = [{ sku: 'mug', quantity: 1 }];
  const second = shop.order({ kind: 'place-order', userId, lines: one });
  shop.pass(HOUR_MS);
  const third = shop.order({ kind: 'place-order', userId, lines: one });
  expect(pay(shop, second.orderId, 'too-late', 100)).toMatchObject({
    state: 'cancelled',
    refundDueMinor: 100,
  });
  expect(shop.quantities('mug')).toEqual([0, 3, 0]);
  // A customer who cancelled does not get the order back.
  shop.do({ kind: 'cancel-order', orderId: third.orderId, by: 'customer' });
  expect(pay(shop, third.orderId, 'after-all', 100)).toMatchObject({
    state: 'cancelled',
    refundDueMinor: 100,
  });
});

test('a manual payment is marked as such', () => {
  const { shop, orderId } = prepare();
  const step = (paymentReference: string): string =>
    shop.reason({ kind: 'pay-order', orderId, paymentReference });
  expect([step('A'), step('A'), step('B')]).toEqual(['order', 'order', 'already-paid']);
  expect(shop.order({ kind: 'cancel-order', orderId }).refundDueMinor).toBe(200);
  expect(shop.reason({ kind: 'pay-order', orderId })).toBe('already-cancelled');
});

test('an order that was paid in an earlier version can be refunded', () => {
  const shop = new ShopStore(PROTOCOL_2);
  const userId = shop.register('ada');
  const productId = shop.add('mug', 3);
  const [first, second] = [1, 2].map((quantity) => {
    const { orderId } = shop.order({ kind: 'create-order', userId, productId, quantity });
    shop.do({ kind: 'pay-order', orderId });
    return orderId;
  });
  shop.raise(PROTOCOL_6);
  expect(shop.order({ kind: 'cancel-order', orderId: first! }).refundDueMinor).toBe(100);
  expect(pay(shop, second!, 'again', 200).refundDueMinor).toBe(200);
  expect(shop.order({ kind: 'refund-order', orderId: second!, amountMinor: 400 }).refunds).toHaveLength(1);
});

test('if part of the total was refunded, it must be paid again', () => {
  const { shop, orderId } = prepare();
  pay(shop, orderId, 'a', 150);
  expect(shop.order({ kind: 'refund-order', orderId, amountMinor: 150 }).state).toBe('created');
  expect(pay(shop, orderId, 'b', 50).state).toBe('created');
  expect(pay(shop, orderId, 'c', 150)).toMatchObject({ state: 'paid' });
});

test('a payment for a cart is due for a refund unless the cart becomes an order', () => {
  const { shop, userId } = prepare();
  const lines = [{ sku: 'mug', quantity: 1 }];
  const { orderId } = shop.order({ kind: 'open-cart', userId, lines });
  const { revision } = shop;
  expect(pay(shop, orderId, 'early', 100)).toMatchObject({ state: 'cart', refundDueMinor: 100 });
  expect(shop.eventsAfter(revision)).toEqual([`cart-changed cart/${orderId}`]);
  const order = shop.order({ kind: 'checkout', orderId });
  expect(order.state).toBe('paid');
  expect(order.refundDueMinor).toBeUndefined();
});

test('an order becomes paid if a refund fails and the remaining money covers its total', () => {
  const { shop, orderId } = prepare();
  pay(shop, orderId, 'a', 150);
  shop.do({ kind: 'refund-order', orderId, amountMinor: 150, pending: true });
  expect(pay(shop, orderId, 'b', 100).state).toBe('created');
  expect(shop.order({ kind: 'settle-refund', orderId, refundId: 1, succeeded: false })).toMatchObject({
    state: 'paid',
    refundDueMinor: 50,
  });
});

test("the sum of an order's payments never exceeds the largest safe integer", () => {
  const { shop, orderId } = prepare();
  const most = 1_000_000_000_000_000;
  for (let count = 0; count < 9; count++) pay(shop, orderId, `p${count}`, most);
  const more = { kind: 'record-payment', provider: 'card', reference: 'more', state: 'captured' } as const;
  expect(shop.reason({ ...more, orderId, amountMinor: most })).toBe('order-limit');
  expect(Number.isSafeInteger(shop.readOrder(orderId)?.refundDueMinor)).toBe(true);
});

test('the address of an order can be corrected until the order is confirmed', () => {
  const { shop, orderId } = prepare();
  const address = { street: 'Lindenweg 21', city: 'Bonn' };
  expect(shop.order({ kind: 'change-address', orderId, address: { city: 'Bon' } }).state).toBe('created');
  pay(shop, orderId, 'a', 200);
  expect(shop.order({ kind: 'change-address', orderId, address })).toMatchObject({ state: 'paid', address });
  shop.order({ kind: 'confirm-order', orderId });
  expect(shop.reason({ kind: 'change-address', orderId, address: {} })).toBe('already-confirmed');
});

const LONGEST_HOURS = 720;

function hoursLeft(shop: ShopStore, { deadlineMs = Infinity }: Order): number {
  return (deadlineMs - shop.timeMs) / HOUR_MS;
}

test.each([
  [1, 2],
  [5, 0.25],
])('an authorisation that is voided after %d of 3 reserved hours leaves %d', (hours, left) => {
  const { shop, orderId } = prepare(PROTOCOL_VERSION);
  shop.order({ kind: 'checkout', orderId, reserveMs: 3 * HOUR_MS });
  expect(hoursLeft(shop, pay(shop, orderId, 'a', 150, 'authorised'))).toBeCloseTo(3);
  expect(hoursLeft(shop, pay(shop, orderId, 'b', 50))).toBeCloseTo(LONGEST_HOURS);
  shop.pass(hours * HOUR_MS);
  expect(hoursLeft(shop, pay(shop, orderId, 'a', 150, 'voided'))).toBeCloseTo(left);
  shop.pass(left * HOUR_MS);
  expect(shop.readOrder(orderId)).toMatchObject({ state: 'cancelled', refundDueMinor: 50 });
});

test('the deadline follows checkouts and refunds that change whether the total is covered', () => {
  const { shop, userId } = prepare(PROTOCOL_VERSION);
  const { orderId } = shop.order({ kind: 'open-cart', userId, lines: [{ sku: 'mug', quantity: 1 }] });
  pay(shop, orderId, 'a', 90, 'authorised');
  pay(shop, orderId, 'b', 10);
  for (const [command, hours] of [
    [{ kind: 'checkout' }, LONGEST_HOURS],
    [{ kind: 'refund-order', amountMinor: 1, pending: true }, 0.25],
    [{ kind: 'settle-refund', refundId: 1, succeeded: false }, LONGEST_HOURS],
    [{ kind: 'checkout', shippingMinor: 1 }, 0.25],
    [{ kind: 'checkout', shippingMinor: 0 }, LONGEST_HOURS],
    [{ kind: 'checkout', reserveMs: HOUR_MS }, 1],
  ] as const)
    expect(hoursLeft(shop, shop.order({ ...command, orderId }))).toBeCloseTo(hours);
});

test('an order without a deadline gets none from its payments', () => {
  const { shop, userId } = prepare(PROTOCOL_VERSION);
  const { productId } = shop.product('mug');
  const { orderId } = shop.order({ kind: 'create-order', userId, productId, quantity: 1 });
  for (const state of ['authorised', 'voided'] as const)
    expect(pay(shop, orderId, 'a', 100, state).deadlineMs).toBeUndefined();
});

test('an order of an inactive product can be extended, and paid manually after it has expired', () => {
  const { shop, orderId } = prepare(PROTOCOL_VERSION);
  shop.do({ kind: 'update-product', productId: shop.product('mug').productId, active: false });
  expect(shop.reason({ kind: 'checkout', orderId })).toBe('order');
  shop.pass(HOUR_MS);
  const paid = shop.order({ kind: 'pay-order', orderId });
  expect(paid).toMatchObject({ state: 'paid', payments: [{ amountMinor: 200 }] });
  expect(paid).not.toHaveProperty('cancelledBy');
  expect(shop.quantities('mug')).toEqual([1, 2, 0]);
});

test.each(['user', 'product', 'stock'] as const)('no payment revives an order without its %s', (lost) => {
  const { shop, orderId, userId } = prepare(PROTOCOL_VERSION);
  const { productId } = shop.product('mug');
  shop.pass(HOUR_MS);
  const losses = {
    user: { kind: 'delete-user', userId },
    product: { kind: 'delete-product', productId },
    stock: { kind: 'update-product', productId, restock: -2 },
  } as const;
  shop.do(losses[lost]);
  const before = shop.readOrder(orderId);
  expect(shop.reason({ kind: 'pay-order', orderId })).toBe('already-cancelled');
  expect(shop.readOrder(orderId)).toEqual(before);
  expect(pay(shop, orderId, 'a', 200)).toMatchObject({ state: 'cancelled', refundDueMinor: 200 });
});

test('the reports of one refund count and restock once, and must agree', () => {
  const { shop, orderId } = prepare(PROTOCOL_VERSION);
  pay(shop, orderId, 'a', 200);
  shop.order({ kind: 'confirm-order', orderId });
  const report = { kind: 'refund-order', orderId, amountMinor: 100, reference: 'r' } as const;
  const returned = { ...report, pending: true, reason: 'too big', restock: [{ sku: 'mug', quantity: 1 }] };
  shop.order(report);
  const order = shop.order(returned);
  expect(order.refunds).toMatchObject([{ state: 'done', reason: 'too big' }]);
  expect([shop.order(returned), shop.order(report)]).toEqual([order, order]);
  expect(shop.quantities('mug')).toEqual([2, 0, 1]);
  shop.order({ ...report, amountMinor: 99 });
  shop.order({ ...report, reference: 's', pending: true });
  shop.order({ kind: 'settle-refund', orderId, refundId: 2, succeeded: false });
  expect(shop.order({ ...report, reference: 's' })).toMatchObject({
    refunds: [{ amountMinor: 100 }, { state: 'failed' }],
    unplaced: [{ amountMinor: 99 }, { reference: 's', state: 'failed' }, { reference: 's', state: 'done' }],
  });
});

test('a log of cluster version 19 keeps its results', () => {
  const { shop, orderId, userId } = prepare(PROTOCOL_19);
  pay(shop, orderId, 'a', 200, 'authorised');
  shop.do({ kind: 'update-product', productId: shop.product('mug').productId, active: false });
  expect(shop.reason({ kind: 'checkout', orderId })).toBe('not-on-sale');
  shop.pass(HOUR_MS);
  expect(shop.reason({ kind: 'pay-order', orderId })).toBe('already-cancelled');
  shop.do({ kind: 'delete-user', userId });
  expect(pay(shop, orderId, 'a', 200).state).toBe('paid');
});

test('unsettled orders are found during and after the backfill of their index', () => {
  const { shop, orderId, userId } = prepare(PROTOCOL_19);
  const found = (): readonly number[] =>
    shop.find('orders', { kind: 'find-orders', unsettled: true }).orders.map((order) => order.orderId);
  const cart = shop.order({ kind: 'open-cart', userId, lines: [] }).orderId;
  pay(shop, orderId, 'a', 200, 'authorised');
  shop.raise(PROTOCOL_VERSION);
  expect(found()).toEqual([orderId]);
  shop.pass(1);
  pay(shop, cart, 'b', 1);
  expect(found()).toEqual([orderId, cart]);
  pay(shop, orderId, 'a', 200);
  expect(found()).toEqual([cart]);
});
