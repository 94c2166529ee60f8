import { expect, test } from 'vitest';
import { EVENTS_RETENTION_MS } from '../../src/core/machine/features/shop/shop-limits.ts';
import { memoryStore } from '../../src/testing/memory/memory-store.ts';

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
