import { expect, test } from 'vitest';
import { fill, open, tickets } from './fixture.ts';

test('a read of an opened collection brings back neither a dropped index nor the collection', async () => {
  const store = open();
  await fill(store.collection(tickets), 2);
  const opened = await store.collections.open('tickets');
  await store.collections.dropIndex('tickets', 'byEmail');
  await expect(opened.query('byEmail')).rejects.toMatchObject({ code: 'INDEX_UNKNOWN' });
  await store.collections.drop('tickets');
  await expect(opened.count('byStatus')).rejects.toMatchObject({ code: 'INDEX_UNKNOWN' });
  expect(await store.collections.list()).toEqual([]);
});

test('a write to an opened collection does not bring back a dropped index', async () => {
  const store = open();
  await fill(store.collection(tickets), 2);
  const opened = await store.collections.open('tickets');
  await store.collections.dropIndex('tickets', 'byEmail');
  await opened.insert({ id: 'direct' });
  await store
    .txn()
    .do(opened.op.insert({ id: 'operation' }))
    .commit();
  expect(await opened.get('operation')).toEqual({ id: 'operation' });
  const status = await store.collections.describe('tickets');
  expect(status?.indexes.map(({ name }) => name)).toEqual(['byStatus']);
});
