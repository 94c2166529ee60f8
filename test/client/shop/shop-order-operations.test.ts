import { expect, expectTypeOf, test } from 'vitest';
import type { Operation } from '../../../src/client/txn/operations.ts';
import { op } from '../../../src/client/txn/operations.ts';
import type { Order } from '../../../src/core/machine/features/shop/shop-types.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { openShop, orderOf } from '../shop-fixture.ts';

const LINE = { sku: 'mug', quantity: 2 };

test('each operation changes an order as its method does, and returns the order', async () => {
  await using store = memoryStore();
  const { userId } = await openShop(store);
  const { op: orders } = store.shop.orders;
  const commit = async (operation: Operation<Order>): Promise<Order> => {
    const outcome = await store.txn().do(operation).commit();
    return outcome.kind === 'success' ? outcome.results[0] : expect.unreachable(JSON.stringify(outcome));
  };
  const { orderId, productId } = await commit(orders.openCart(userId, [LINE], { meta: { a: 1 } }));
  const capture = { provider: 'card', reference: 'c', amountMinor: 100, state: 'captured' } as const;
  const steps: readonly (readonly [Operation<Order>, object])[] = [
    [orders.cartOf(userId), { orderId, meta: { a: 1 } }],
    [orders.setLine(orderId, { ...LINE, quantity: 3 }), { totalMinor: 300 }],
    [orders.checkout(orderId, { taxMinor: 1 }), { state: 'created', totalMinor: 301 }],
    [orders.changeAddress(orderId, { city: 'Bonn' }), { address: { city: 'Bonn' } }],
    [orders.setMeta(orderId, { b: 2 }), { meta: { b: 2 } }],
    [orders.recordPayment(orderId, capture), { payments: [capture] }],
    [orders.pay(orderId, { paymentReference: 'p' }), { state: 'paid' }],
    [orders.refund(orderId, { amountMinor: 301, pending: true }), { refunded: 'fully' }],
    [orders.confirm(orderId, { force: true }), { state: 'confirmed' }],
    [orders.settleRefund(orderId, 1, true), { refunds: [{ state: 'done' }] }],
    [orders.writeOff(orderId, { reason: 'none' }), { orderId }],
    [orders.confirmReceipt(orderId), { receivedWallMs: expect.any(Number) }],
    [orders.create({ userId, productId, quantity: 1 }), { state: 'created' }],
  ];
  for (const [operation, expected] of steps) expect(await commit(operation)).toMatchObject(expected);
  const placement = orders.place({ userId, lines: [LINE] }, { idempotencyKey: 'k' });
  const placed = await commit(placement);
  expect(await commit(placement)).toEqual(placed);
  const cancel = orders.cancel(placed.orderId, { by: 'customer', ifRevisions: [placed.modRevision!] });
  expect(await commit(cancel)).toMatchObject({ cancelledBy: 'customer' });
});

test('a refused operation refuses its transaction', async () => {
  await using store = memoryStore();
  const orderId = await (await openShop(store)).place();
  const confirm = store.shop.orders.op.confirm(orderId);
  expectTypeOf(confirm).toEqualTypeOf<Operation<Order>>();
  const outcome = await store.txn().do(op.put('shipped', 'yes'), confirm).commit();
  expect(outcome).toMatchObject({ kind: 'refused', result: { reason: 'not-paid' } });
  expect(await store.kv.get('shipped')).toBeUndefined();
});

test('concurrent calls of cartOf get one cart, at current prices, until it is checked out', async () => {
  await using store = memoryStore();
  const { orders, products } = store.shop;
  const { userId } = await openShop(store);
  const cartOf = async () => orderOf(await orders.cartOf(userId));
  const [cart, other] = await Promise.all([cartOf(), cartOf()]);
  expect(other).toEqual(cart);
  const { productId } = orderOf(await orders.setLine(cart.orderId, LINE));
  await products.update(productId, { priceMinor: 7 });
  expect(await cartOf()).toMatchObject({ orderId: cart.orderId, totalMinor: 14 });
  await orders.checkout(cart.orderId);
  expect(await cartOf()).toMatchObject({ state: 'cart', lines: [] });
  const { orderId } = orderOf(await orders.openCart(userId));
  expect(await cartOf()).toMatchObject({ orderId });
  expect(await orders.cartOf(999)).toMatchObject({ reason: 'unknown-user' });
});

test.for([
  [{ at: new Date(0) }, 'meta.at must be a JSON value'],
  [{ list: [/a/] }, 'meta.list[0] must be a JSON value'],
  [{ text: '\ud800' }, 'half a character'],
  [JSON.parse('{"__proto__":1}'), 'no field __proto__'],
  [{ text: 'x'.repeat(5_000) }, 'bytes of at most 4096'],
] as const)('meta %# is refused before the codec can change it', async ([meta, message]) => {
  await using store = memoryStore();
  const { userId } = await openShop(store);
  const { orders } = store.shop;
  expect(() => orders.op.openCart(userId, [LINE], { meta })).toThrow(message);
  await expect(orders.openCart(userId, [LINE], { meta })).rejects.toMatchObject({
    message: expect.stringContaining(message),
    advice: expect.stringContaining('in a collection'),
  });
});
