import { expect, expectTypeOf, test } from 'vitest';
import { EVENTS_RETENTION_MS } from '../../../src/core/machine/features/shop/shop-limits.ts';
import type { Order, Product, User } from '../../../src/core/machine/features/shop/shop-types.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { openShop } from '../shop-fixture.ts';

const MUG = { name: 'Mug', priceMinor: 100, stock: 1 };

test('the change feed starts with a reset, and then returns each event once, page by page', async () => {
  await using store = memoryStore();
  const { shop } = store;
  await shop.products.add(MUG);
  const start = await shop.changes(undefined);
  expect(start).toMatchObject({ reset: true, events: [], more: true });
  for (const name of ['Cup', 'Lamp']) await shop.products.add({ ...MUG, name });
  const first = await shop.changes(start.cursor, { limit: 1 });
  expect(first).toMatchObject({ reset: false, events: [{ value: { name: 'Cup' } }], more: true });
  const second = await shop.changes(first.cursor);
  expect(second).toMatchObject({ reset: false, events: [{ value: { name: 'Lamp' } }], more: false });
  expect(await shop.changes(second.cursor)).toEqual({ ...second, events: [] });
});

test('only a cursor that has missed compacted events gets a reset', async () => {
  await using store = memoryStore({ time: 'virtual' });
  const { shop } = store;
  const behind = await shop.changes(undefined);
  await shop.products.add(MUG);
  const current = await shop.changes(behind.cursor);
  store.advance(2 * EVENTS_RETENTION_MS);
  expect(await shop.changes(current.cursor)).toMatchObject({ reset: false });
  const reset = await shop.changes(behind.cursor);
  expect(reset).toMatchObject({ reset: true });
  expect(await shop.changes(reset.cursor)).toMatchObject({ reset: false });
});

test('a cursor of another cluster or from the future gets a reset, and any other text an error', async () => {
  await using store = memoryStore();
  const { shop } = store;
  const { cursor } = await shop.changes(undefined);
  for (const other of [`${cursor}~0badc0de`, `99${cursor}`])
    expect(await shop.changes(other)).toMatchObject({ reset: true, cursor });
  for (const text of ['', '17', '9999999999999999@a'])
    await expect(shop.changes(text)).rejects.toMatchObject({ code: 'BAD_REQUEST' });
});

test('a follower of orders gets only their events, and no reset when the other events are compacted', async () => {
  await using store = memoryStore({ time: 'virtual' });
  const { shop } = store;
  const options = { only: 'orders', limit: 1 } as const;
  const start = await shop.changes(undefined, options);
  const { userId, place } = await openShop(store);
  const orderId = await place({ reserveMs: 3 * EVENTS_RETENTION_MS, meta: { gift: true } });
  await shop.orders.cartOf(userId);
  await shop.products.add(MUG);
  const first = await shop.changes(start.cursor, options);
  expect(first).toMatchObject({
    events: [{ kind: 'order-created', value: { orderId, meta: { gift: true } } }],
    more: true,
  });
  expectTypeOf(first.events[0]?.value).toEqualTypeOf<Order | undefined>();
  const second = await shop.changes(first.cursor, options);
  expect(second).toMatchObject({ events: [{ kind: 'cart-opened' }], more: false });
  const { events, readRevision = 0 } = await shop.events(0, { only: 'orders' });
  expect(events.map(({ kind }) => kind)).toEqual(['order-created', 'cart-opened']);
  store.advance(2 * EVENTS_RETENTION_MS);
  expect(await shop.changes(second.cursor, options)).toMatchObject({ reset: false, events: [] });
  expect(await shop.changes(first.cursor, options)).toMatchObject({ reset: true });
  expect(await shop.events(readRevision, options)).toMatchObject({ compactedRevision: readRevision });
});

test('the kind of an event narrows its value', async () => {
  await using store = memoryStore();
  await (await openShop(store)).place();
  const values = (await store.shop.events(0)).events.map((event) => {
    if (event.kind === 'user-registered') return (event.value satisfies User | undefined)?.name;
    if (event.kind === 'stock-changed') return (event.value satisfies Product | undefined)?.reserved;
    return event.kind === 'order-created' ? event.value?.state : event.kind;
  });
  expect(values).toEqual(['ada', 'product-added', 'created', 1]);
});
