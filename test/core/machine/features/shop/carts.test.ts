import { expect, test } from 'vitest';
import { PROTOCOL_6, PROTOCOL_11 } from '../../../../support/protocols.ts';
import { ShopStore } from './shop-store.ts';

const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;

test('a cart shows current prices, reserves nothing, and becomes an order atomically', () => {
  const shop = new ShopStore();
  const userId = shop.register('ada');
  const lamp = shop.add('lamp', 5, 300);
  shop.add('mug', 2, 100);
  const cart = shop.order({ kind: 'open-cart', userId, lines: [{ sku: 'LAMP', quantity: 1 }] });
  const { orderId } = cart;
  expect(cart).toMatchObject({ state: 'cart', totalMinor: 300, productId: lamp, quantity: 1 });
  shop.order({ kind: 'set-line', orderId, line: { sku: 'mug', quantity: 3 } });
  shop.do({ kind: 'update-product', productId: lamp, priceMinor: 350, name: 'Big lamp' });
  expect(shop.readOrder(orderId)).toMatchObject({ totalMinor: 650, productName: 'Big lamp' });
  expect([shop.quantities('lamp'), shop.quantities('mug')]).toEqual([
    [5, 0, 0],
    [2, 0, 0],
  ]);

  const mug = shop.product('mug').productId;
  expect(shop.do({ kind: 'checkout', orderId })).toMatchObject({
    reason: 'out-of-stock',
    short: [{ productId: mug, sku: 'mug', stock: 2 }],
  });
  expect(shop.quantities('lamp')).toEqual([5, 0, 0]);
  shop.order({ kind: 'set-line', orderId, line: { productId: mug, quantity: 2 } });
  expect(shop.reason({ kind: 'checkout', orderId, expectTotalMinor: 500 })).toBe('price-changed');
  const address = { name: 'Ada', city: 'Zürich' };
  const details = { address, shippingMinor: 70, taxMinor: 5, expectTotalMinor: 625 };
  const order = shop.order({ kind: 'checkout', orderId, ...details });
  expect(order).toMatchObject({ state: 'created', totalMinor: 625, address });
  expect([shop.quantities('lamp'), shop.quantities('mug')]).toEqual([
    [4, 1, 0],
    [0, 2, 0],
  ]);
  shop.do({ kind: 'update-product', productId: lamp, priceMinor: 1 });
  expect(shop.readOrder(orderId)?.totalMinor).toBe(625);
  expect(shop.reason({ kind: 'set-line', orderId, line: { productId: mug, quantity: 1 } })).toBe(
    'not-a-cart',
  );
  // A second checkout reuses the stock that the first checkout reserved.
  expect(shop.order({ kind: 'checkout', orderId }).totalMinor).toBe(276);
  expect(shop.quantities('mug')).toEqual([0, 2, 0]);
});

test('lines can be removed, and an empty cart cannot become an order', () => {
  const shop = new ShopStore();
  const userId = shop.register('ada');
  shop.add('mug', 2);
  const { orderId } = shop.order({ kind: 'open-cart', userId, lines: [] });
  expect(shop.reason({ kind: 'checkout', orderId })).toBe('empty-order');
  shop.order({ kind: 'set-line', orderId, line: { sku: 'mug', quantity: 1 } });
  expect(shop.order({ kind: 'set-line', orderId, line: { sku: 'mug', quantity: 0 } }).lines).toEqual([]);
  expect(shop.reason({ kind: 'set-line', orderId, line: { sku: 'cup', quantity: 1 } })).toBe(
    'unknown-product',
  );
  expect(shop.reason({ kind: 'set-line', orderId, line: { sku: 'cup', quantity: 0 } })).toBe('order');
  expect(shop.reason({ kind: 'pay-order', orderId })).toBe('is-a-cart');
});

test('an order has at most 100 lines, and only one per product', () => {
  const shop = new ShopStore();
  const userId = shop.register('ada');
  const lines = Array.from({ length: 101 }, (_, at) => {
    shop.add(`p${at}`, 999);
    return { sku: `p${at}`, quantity: 1 };
  });
  const [first] = lines;
  expect(shop.order({ kind: 'place-order', userId, lines: lines.slice(1) }).lines).toHaveLength(100);
  expect(() => shop.do({ kind: 'place-order', userId, lines })).toThrow('holds 101 items of at most 100');
  const twice = shop.order({ kind: 'place-order', userId, lines: [first!, first!] });
  expect(twice.lines).toMatchObject([{ sku: 'p0', quantity: 2 }]);
  const many = { sku: 'p0', quantity: 500 };
  expect(shop.reason({ kind: 'place-order', userId, lines: [many, many] })).toBe('order-limit');
  const cart = shop.order({ kind: 'open-cart', userId, lines: lines.slice(1) });
  expect(shop.reason({ kind: 'set-line', orderId: cart.orderId, line: first! })).toBe('order-limit');
});

test('expired reservations release their stock before the next command', () => {
  const shop = new ShopStore();
  const userId = shop.register('ada');
  shop.add('mug', 2);
  const lines = [{ sku: 'mug', quantity: 2 }];
  const first = shop.order({ kind: 'place-order', userId, lines });
  shop.wait(15 * MINUTE_MS - 1);
  expect(shop.reason({ kind: 'place-order', userId, lines })).toBe('out-of-stock');
  shop.wait(1);
  const second = shop.order({ kind: 'place-order', userId, lines, reserveMs: 1_000 });
  expect(shop.readOrder(first.orderId)).toMatchObject({ state: 'cancelled', cancelledBy: 'expiry' });
  expect(shop.quantities('mug')).toEqual([0, 2, 0]);
  shop.order({ kind: 'pay-order', orderId: second.orderId });
  shop.pass(DAY_MS);
  expect(shop.readOrder(second.orderId)?.state).toBe('paid');
});

test('an order created directly for one product never expires', () => {
  const shop = new ShopStore();
  const userId = shop.register('ada');
  const productId = shop.add('mug', 2, 150);
  const order = shop.order({ kind: 'create-order', userId, productId, quantity: 2 });
  expect(order).toMatchObject({ productId, quantity: 2, totalMinor: 300, lines: [{ sku: 'mug' }] });
  shop.pass(400 * DAY_MS);
  expect(shop.readOrder(order.orderId)?.state).toBe('created');
});

test('an idle cart is deleted, and queries return carts only on request', () => {
  const shop = new ShopStore();
  const userId = shop.register('ada');
  shop.add('mug', 9);
  const lines = [{ sku: 'mug', quantity: 1 }];
  const { orderId } = shop.order({ kind: 'open-cart', userId, lines });
  const order = shop.order({ kind: 'place-order', userId, lines });
  const listed = (carts?: boolean): readonly number[] => {
    const query = { kind: 'list-orders', userId, ...(carts !== undefined && { carts }) } as const;
    return shop.find('orders', query).orders.map((each) => each.orderId);
  };
  expect([listed(), listed(true)]).toEqual([[order.orderId], [orderId, order.orderId]]);
  expect(shop.find('order', { kind: 'read-order', orderId }).order).toBeUndefined();
  shop.wait(29 * DAY_MS);
  shop.order({ kind: 'set-line', orderId, line: lines[0]! });
  shop.pass(29 * DAY_MS);
  expect(shop.readOrder(orderId)?.state).toBe('cart');
  shop.pass(DAY_MS);
  expect(shop.readOrder(orderId)).toBeUndefined();
  expect(listed(true)).toEqual([order.orderId]);
});

test('orders are listed by state, in the order in which they reached it', () => {
  const shop = new ShopStore();
  const userId = shop.register('ada');
  shop.add('mug', 99);
  const createOrder = (): number =>
    shop.order({ kind: 'place-order', userId, lines: [{ sku: 'mug', quantity: 1 }] }).orderId;
  const [first, second, third] = [createOrder(), createOrder(), createOrder()];
  for (const orderId of [third, first, second]) shop.do({ kind: 'pay-order', orderId });
  const seen: number[] = [];
  let after: { index: number; orderId: number } | undefined;
  for (let more = true; more;) {
    const query = { kind: 'find-orders', state: 'paid', limit: 1, ...(after && { after }) } as const;
    const page = shop.find('orders', query);
    seen.push(...page.orders.map(({ orderId }) => orderId));
    ({ more, next: after } = { next: undefined, ...page });
  }
  expect(seen).toEqual([third, first, second]);
  const all = shop.find('orders', { kind: 'find-orders' });
  expect(all.orders.map(({ orderId }) => orderId)).toEqual([first, second, third]);
  const { createdWallMs } = shop.readOrder(second)!;
  const early = shop.find('orders', { kind: 'find-orders', untilWallMs: createdWallMs });
  expect(early.orders).toEqual([]);
});

test("a cart's line is found by the current SKU, and shows the current price", () => {
  const shop = new ShopStore();
  const userId = shop.register('ada');
  const mug = shop.add('mug', 2, 100);
  const cup = shop.add('cup', 2, 100);
  const lines = [mug, cup].map((productId) => ({ productId, quantity: 1 }));
  const { orderId } = shop.order({ kind: 'open-cart', userId, lines });
  shop.do({ kind: 'update-product', productId: mug, sku: 'old-mug', priceMinor: 70 });
  shop.do({ kind: 'update-product', productId: cup, sku: 'mug' });
  const set = (sku: string, quantity: number): unknown =>
    shop.order({ kind: 'set-line', orderId, line: { sku, quantity } });
  expect(set('mug', 2)).toMatchObject({ totalMinor: 270 });
  expect(set('mug', 0)).toMatchObject({ lines: [{ productId: mug, sku: 'old-mug' }] });
  expect(set('old-mug', 0)).toMatchObject({ lines: [] });
});

test('an order keeps its prices while the customer pays, for as long as its reservation lasts', () => {
  const shop = new ShopStore(PROTOCOL_11);
  const userId = shop.register('ada');
  const productId = shop.add('mug', 5, 100);
  const lines = [{ sku: 'mug', quantity: 2 }];
  const { orderId } = shop.order({ kind: 'open-cart', userId, lines });
  const setPrice = (priceMinor: number): unknown =>
    shop.do({ kind: 'update-product', productId, priceMinor });
  setPrice(150);
  expect(shop.order({ kind: 'checkout', orderId, shippingMinor: 20 }).totalMinor).toBe(320);
  setPrice(500);
  shop.wait(10 * MINUTE_MS);
  const again = { kind: 'checkout', orderId, shippingMinor: 30, expectTotalMinor: 330 } as const;
  expect(shop.order(again)).toMatchObject({ totalMinor: 330, priceMinor: 150, lines: [{ priceMinor: 150 }] });
  shop.wait(10 * MINUTE_MS);
  const payment = { provider: 'card', reference: 'a', amountMinor: 330, state: 'captured' } as const;
  expect(shop.order({ kind: 'record-payment', orderId, ...payment }).state).toBe('paid');
  expect(shop.order({ kind: 'place-order', userId, lines }).totalMinor).toBe(1_000);
});

test('a free order is paid immediately, and marking it as paid again has no effect', () => {
  const shop = new ShopStore(PROTOCOL_11);
  const userId = shop.register('ada');
  const productId = shop.add('sample', 9, 0);
  const lines = [{ productId, quantity: 1 }];
  const { revision } = shop;
  const placed = shop.order({ kind: 'place-order', userId, lines });
  expect(shop.eventsAfter(revision)[0]).toBe(`order-paid order/${placed.orderId}`);
  const cart = shop.order({ kind: 'open-cart', userId, lines });
  expect(cart.state).toBe('cart');
  const free = [
    placed,
    shop.order({ kind: 'checkout', orderId: cart.orderId }),
    shop.order({ kind: 'create-order', userId, productId, quantity: 1 }),
  ];
  for (const order of free) {
    expect(order).toMatchObject({ state: 'paid', totalMinor: 0, payments: [] });
    expect(order.deadlineMs).toBeUndefined();
    // Applications written for older releases mark each order as paid manually.
    expect(shop.order({ kind: 'pay-order', orderId: order.orderId, paymentReference: 'none' })).toEqual(
      order,
    );
    expect(shop.order({ kind: 'confirm-order', orderId: order.orderId }).state).toBe('confirmed');
  }
  expect(shop.quantities('sample')).toEqual([6, 0, 3]);
  const sent = shop.order({ kind: 'place-order', userId, lines, shippingMinor: 5 });
  expect(sent).toMatchObject({ state: 'created', totalMinor: 5 });
  expect(shop.order({ kind: 'checkout', orderId: sent.orderId, shippingMinor: 0 }).state).toBe('paid');
});

test('before cluster version 11, a free order had to be marked as paid', () => {
  const shop = new ShopStore(PROTOCOL_6);
  const userId = shop.register('ada');
  shop.add('sample', 1, 0);
  const order = shop.order({ kind: 'place-order', userId, lines: [{ sku: 'sample', quantity: 1 }] });
  expect(order.state).toBe('created');
  shop.raise(PROTOCOL_11);
  expect(shop.order({ kind: 'pay-order', orderId: order.orderId }).state).toBe('paid');
});

test.each([
  [15, [15, 15, 15, 1]],
  [16, [1_440, 15, undefined, 1]],
])('at cluster version %i, a second checkout leaves these minutes: %j', (version, expected) => {
  const shop = new ShopStore(version);
  const [userId, productId] = [shop.register('ada'), shop.add('mug', 9)];
  const createOrder = (reserveMs: number) =>
    shop.order({ kind: 'place-order', userId, lines: [{ productId, quantity: 1 }], reserveMs });
  const minutesAfter = ({ orderId }: { orderId: number }, details = {}) => {
    const { deadlineMs } = shop.order({ kind: 'checkout', orderId, ...details });
    return deadlineMs && Math.round((deadlineMs - shop.timeMs) / 60_000);
  };
  expect([
    minutesAfter(createOrder(86_400_000)),
    minutesAfter(createOrder(60_000)),
    minutesAfter(shop.order({ kind: 'create-order', userId, productId, quantity: 1 })),
    minutesAfter(createOrder(86_400_000), { reserveMs: 60_000 }),
  ]).toEqual(expected);
});
