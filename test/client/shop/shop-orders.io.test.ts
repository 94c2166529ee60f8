import { expect, test } from 'vitest';
import type { Client } from '../../../src/client/client.ts';
import { clientOf, setUp } from '../fixture.ts';

async function registerAda(client: Client): Promise<number> {
  const reply = await client.shop.users.register({ name: 'ada', email: ' Ada@example.org ', password: 'p' });
  if (reply.kind !== 'user') throw new Error(reply.message);
  return reply.user.userId;
}

test('a cart becomes an order, which can be paid and partly refunded', async () => {
  const { client } = await setUp(1);
  const { orders, products } = client.shop;
  const userId = await registerAda(client);
  await products.add({ sku: 'mug', name: 'Mug', priceMinor: 500, stock: 3 });
  const cart = await orders.openCart(userId);
  const orderId = cart.kind === 'order' ? cart.order.orderId : 0;
  await orders.setLine(orderId, { sku: 'mug', quantity: 2 });
  expect(await orders.get(orderId)).toBeUndefined();
  expect(await orders.get(orderId, { carts: true })).toMatchObject({ state: 'cart', totalMinor: 1_000 });
  expect(await orders.checkout(orderId, { expectTotalMinor: 1_000 })).toMatchObject({
    order: { state: 'created' },
  });
  const payment = { provider: 'card', reference: 'p1', amountMinor: 1_000, state: 'captured' } as const;
  expect(await orders.recordPayment(orderId, payment)).toMatchObject({ order: { state: 'paid' } });
  const address = { city: 'Bonn' };
  expect(await orders.changeAddress(orderId, address)).toMatchObject({ order: { state: 'paid', address } });
  await orders.confirm(orderId);
  const restock = [{ sku: 'mug', quantity: 1 }];
  expect(await orders.refund(orderId, { amountMinor: 500, restock, pending: true })).toMatchObject({
    order: { refunds: [{ refundId: 1, state: 'pending' }] },
  });
  await orders.settleRefund(orderId, 1, true);
  expect(await products.find('mug')).toMatchObject({ stock: 2, sold: 1 });
  expect(await orders.find({ state: 'confirmed' })).toMatchObject({ orders: [{ orderId }], more: false });
});

test('two clients with the same idempotency key create one order', async () => {
  const { cluster, client } = await setUp(1);
  const userId = await registerAda(client);
  await client.shop.products.add({ sku: 'mug', name: 'Mug', priceMinor: 500, stock: 3 });
  const order = { userId, lines: [{ sku: 'mug', quantity: 1 }] };
  const clients = [client, clientOf(cluster.endpoints)];
  const placed = await Promise.all(
    clients.map(({ shop }) => shop.orders.place(order, { idempotencyKey: 'basket' })),
  );
  const ids = placed.map((reply) => reply.kind === 'order' && reply.order.orderId);
  expect(new Set(ids).size).toBe(1);
  expect(await client.shop.products.find('mug')).toMatchObject({ reserved: 1 });
});

test('a session is found by its token, which is never sent to a node', async () => {
  const { cluster, client } = await setUp(1);
  const { users } = client.shop;
  const userId = await registerAda(client);
  expect(await users.startSession({ name: 'ada', password: 'wrong' })).toBeUndefined();
  const started = await users.startSession({ name: 'ADA@example.org', password: 'p', label: 'phone' });
  const { token, session } = started!;
  expect(await users.session(token)).toMatchObject({ session: { label: 'phone' }, user: { userId } });
  expect(await users.session(token.slice(1))).toBeUndefined();
  expect(await users.renewSession(token)).toMatchObject({ kind: 'session' });
  expect(await users.sessions(userId)).toMatchObject([{ sessionId: session.sessionId }]);
  expect(await users.endSession(userId, session.sessionId)).toMatchObject({ count: 1 });
  expect(await users.session(token)).toBeUndefined();

  await users.startSession({ name: 'ada', password: 'p' });
  const issued = await users.issueReset(userId);
  expect(await users.resetPassword(issued.token, 'new')).toMatchObject({ kind: 'user' });
  expect(await users.sessions(userId)).toEqual([]);
  expect(await users.login('ada', 'new')).toMatchObject({ userId });
  for (const secret of [token, issued.token]) expect(JSON.stringify(cluster.seen)).not.toContain(secret);
  expect(await users.delete(userId)).toMatchObject({ kind: 'user-deleted' });
  expect(await users.login('ada', 'new')).toBeUndefined();
});

test("the shop's events can be read starting from a revision", async () => {
  const { client } = await setUp(1);
  const userId = await registerAda(client);
  const { events, compactedRevision } = await client.shop.events(0);
  expect(events).toMatchObject([{ kind: 'user-registered', key: `user/${userId}`, value: { name: 'ada' } }]);
  expect(compactedRevision).toBe(0);
  expect(await client.shop.events(events[0]!.revision)).toMatchObject({ events: [], more: false });
  expect(await client.shop.setCurrency('CHF')).toMatchObject({ settings: { currency: 'CHF' } });
  expect(await client.shop.settings()).toEqual({ currency: 'CHF' });
});
