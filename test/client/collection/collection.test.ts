import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import { op } from '../../../src/client/txn/operations.ts';
import { fill, idsOf, open, plainTickets, ticket, tickets, ticketSchema } from './fixture.ts';

test('a document is inserted, read, updated and deleted, and its indexes follow', async () => {
  const t = open().collection(tickets);
  await fill(t, 3);
  expect(await t.get('t1')).toEqual(ticket(1));
  expect(await t.update('t1', { status: 'done' })).toEqual(ticket(1, { status: 'done' }));
  expect(idsOf(await t.query('byStatus', { equal: ['open'], reverse: true }))).toEqual(['t2', 't0']);
  expect(await t.delete('t2')).toBe(true);
  expect(await t.delete('t2')).toBe(false);
  expect([await t.count(), await t.count('byStatus', { equal: ['open'] })]).toEqual([2, 1]);
});

test('a duplicate is refused with the name of its index, and changes nothing', async () => {
  const t = open().collection(tickets);
  await t.insert(ticket(1));
  await expect(t.insert(ticket(1))).rejects.toMatchObject({ code: 'DUPLICATE', indexName: 'id' });
  await expect(t.insert(ticket(1, { id: 'other' }))).rejects.toMatchObject({
    code: 'DUPLICATE',
    indexName: 'byEmail',
  });
  expect([await t.count(), await t.count('byStatus')]).toEqual([1, 1]);
});

test('a cursor continues its query, and no other', async () => {
  const t = open().collection(tickets);
  await fill(t, 5);
  const query = { equal: ['open'], gte: new Date(1_000), limit: 2 } as const;
  const { cursor } = await t.query('byStatus', query);
  await t.delete('t2');
  expect(await t.query('byStatus', { ...query, cursor })).toMatchObject({
    documents: [ticket(3), ticket(4)],
    cursor: undefined,
  });
  await expect(t.query('byEmail', { cursor })).rejects.toThrow(
    'the cursor is not from this query of byEmail',
  );
});

test('concurrent updates all count', async () => {
  const store = open();
  const options = { schema: z.object({ id: z.number(), count: z.number() }), key: 'id' } as const;
  const one = store.collection(defineCollection('counters', options));
  const other = store.collection(defineCollection('counters', options));
  await one.insert({ id: 1, count: 0 });
  const add = (_: unknown, at: number) =>
    (at % 2 === 0 ? one : other).update(1, (old) => ({ ...old, count: old.count + 1 }));
  await Promise.all(Array.from({ length: 20 }, add));
  expect(await one.get(1)).toEqual({ id: 1, count: 20 });
});

test('a document expires with its index entries', async () => {
  const store = open();
  const t = store.collection(tickets);
  await t.insert(ticket(1), { ttlMs: 1_000 });
  await t.update('t1', { status: 'done' });
  store.advance(1_000);
  expect([await t.get('t1'), await t.count('byEmail')]).toEqual([undefined, 0]);
});

test('a new index is backfilled in steps while an old deployment writes', async () => {
  const store = open();
  const [old, t] = [store.collection(plainTickets), store.collection(tickets)];
  await fill(old, 2_500);
  await expect(t.query('byStatus')).rejects.toMatchObject({ code: 'INDEX_NOT_READY' });
  await Promise.all(['t0', 't999'].map((id) => old.update(id, { status: 'done' })));
  await t.ready();
  expect(idsOf(await t.query('byStatus', { equal: ['done'] }))).toEqual(['t0', 't999']);
  expect(await t.count('byEmail')).toBe(2_500);
});

test('a unique index that documents violate fails and names them, until they are corrected', async () => {
  const store = open();
  const [old, t] = [store.collection(plainTickets), store.collection(tickets)];
  await old.insert(ticket(1));
  await old.insert(ticket(1, { id: 't2' }));
  await expect(t.ready()).rejects.toThrow('could not be built: "t2" has the same values as "t1"');
  await old.delete('t2');
  await t.ready();
  await expect(old.insert(ticket(1, { id: 't2' }))).rejects.toMatchObject({ code: 'DUPLICATE' });
});

test('an old deployment keeps the fields of a new one, which sees defaults in old documents', async () => {
  const store = open();
  const schema = ticketSchema.extend({ priority: z.number().default(3) });
  const [old, t] = [
    store.collection(plainTickets),
    store.collection(defineCollection('tickets', { schema, key: 'id' })),
  ];
  await old.insert(ticket(1));
  expect(await t.get('t1')).toEqual(ticket(1, { priority: 3 }));
  await t.update('t1', { priority: 1 });
  await old.upsert(ticket(1));
  await old.update('t1', () => ticket(1, { status: 'done' }));
  expect(await t.get('t1')).toEqual(ticket(1, { priority: 1, status: 'done' }));
});

test('a live query yields its result, and then what enters, changes and leaves', async () => {
  const t = open().collection(tickets);
  await fill(t, 1);
  await using live = t.watch('byStatus', { equal: ['open'] });
  const next = async () => (await live.next()).value;
  expect([await next(), await next()]).toMatchObject([
    { kind: 'enter', document: ticket(0) },
    { kind: 'ready' },
  ]);
  await t.insert(ticket(2, { status: 'done' }));
  await t.update('t0', { email: 'new' });
  await t.update('t2', { status: 'open' });
  await t.update('t0', { status: 'done' });
  expect([await next(), await next(), await next()]).toMatchObject([
    { kind: 'change', key: 't0' },
    { kind: 'enter', key: 't2' },
    { kind: 'leave', key: 't0' },
  ]);
});

test('a transaction holds documents and keys, and a duplicate undoes all of it', async () => {
  const store = open();
  const t = store.collection(tickets);
  await store
    .txn()
    .do(t.op.insert(ticket(1)), t.op.insert(ticket(2)), op.put('a', '1'))
    .commit();
  const failing = store.transact(async (tx) => {
    tx.put('a', '2');
    await tx.collection(tickets).delete('t1');
    expect(idsOf(await tx.collection(tickets).query('byStatus', { limit: 1 }))).toEqual(['t2']);
    await tx.collection(tickets).insert(ticket(2, { id: 't3' }));
  });
  await expect(failing).rejects.toMatchObject({ code: 'DUPLICATE' });
  expect([await t.count(), (await store.kv.get('a'))?.text()]).toEqual([2, '1']);
});

test('a write that the callback does not await is part of the transaction', async () => {
  const store = open();
  const t = store.collection(tickets);
  await fill(t, 2);
  await store.transact((tx) => {
    void tx.collection(tickets).update('t0', { status: 'done' });
    void tx.collection(tickets).delete('t1');
    return Promise.resolve();
  });
  expect((await t.query('id')).documents).toEqual([ticket(0, { status: 'done' })]);
});

test('a refused txn says which index has the duplicate', async () => {
  const store = open();
  const t = store.collection(tickets);
  await fill(t, 1);
  const outcome = await store
    .txn()
    .do(t.op.insert(ticket(0, { id: 'other' })))
    .commit();
  expect(outcome).toMatchObject({
    kind: 'refused',
    message: expect.stringContaining('the unique index byEmail'),
  });
});
