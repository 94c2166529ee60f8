import { expect, test } from 'vitest';
import { z } from 'zod';
import { COLLECTIONS } from '../../../src/core/machine/features/collection/collection-requests.ts';
import { until } from '../../support/until.ts';
import type { Untyped } from '../../support/untyped.ts';
import { defineThings, uncalled, fill, open, tickets } from './fixture.ts';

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
  const opened = await store.collections.open('tickets', { force: true });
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

const id = z.number();

test('an opened collection refuses each write that would leave derived fields stale, unless forced', async () => {
  const store = open();
  const derivation = { derive: ({ n }: { n: number }) => ({ twice: 2 * n }), derived: ['twice'] };
  const things = store.collection(defineThings(z.object({ id, n: z.number() }), derivation));
  await things.ready();
  await things.insert({ id: 1, n: 1 });
  const opened = await store.collections.open('things');
  for (const write of [
    () => opened.insert({ id: 2, n: 2 }),
    () => opened.insertMany([{ id: 2, n: 2 }]),
    () => opened.upsert({ id: 1, n: 2 }),
    () => opened.update(1, { n: 2 }),
    () => opened.increment(1, 'n'),
    () => opened.updateMany('id', {}, { n: 2 }),
    async () => opened.op.upsert({ id: 1, n: 2 }),
    async () => opened.op.increment(1, 'n'),
  ])
    await expect(write()).rejects.toMatchObject({ advice: expect.stringContaining('force') });
  await (await store.collections.open('things', { force: true })).update(1, { n: 2 });
  expect(await things.get(1)).toEqual({ id: 1, n: 2, twice: 2 });
  expect(await opened.delete(1)).toBe(true);
});

test('an opened collection starts a counter from its published default, and a merge stores no other default', async () => {
  const store = open();
  await store.collection(defineThings(z.object({ id }))).insertMany([{ id: 1 }, { id: 2 }]);
  const credits = z.number().default(100);
  const schema = z.object({
    id,
    credits,
    plan: z.string().default('free'),
    team: z.object({ credits }).optional(),
  });
  await store.collection(defineThings(schema)).ready();
  const opened = await store.collections.open('things');
  expect(await opened.increment(1, 'credits', -1)).toBe(99);
  expect(await opened.increment(1, 'team.credits', -2)).toBe(98);
  expect(await opened.update(2, { credits: 100 })).toEqual({ id: 2, credits: 100, plan: 'free' });
  const stored = await store.collections.open('things', { defaults: false });
  expect(await stored.getMany([1, 2])).toEqual([
    { id: 1, credits: 99, team: { credits: 98 } },
    { id: 2, credits: 100 },
  ]);
});

test('a function is refused, uncalled, for a document that lacks a default on which deployments disagree', async () => {
  const store = open();
  await store.collection(defineThings(z.object({ id }))).insert({ id: 1 });
  for (const plan of ['free', 'trial'])
    await store.collection(defineThings(z.object({ id, plan: z.string().default(plan) }))).ready();
  const opened = await store.collections.open('things');
  expect(await opened.get(1)).toEqual({ id: 1, plan: 'trial' });
  for (const write of [
    () => opened.update(1, uncalled),
    () => opened.updateMany('id', {}, uncalled),
    () => opened.updateMany('id', { filter: uncalled }, { plan: 'paid' }),
    () => opened.deleteMany('id', { filter: uncalled }),
  ])
    await expect(write()).rejects.toThrow('a default on which the deployments disagree');
  expect(await opened.updateMany('id', {}, { plan: 'paid' })).toBe(1);
  expect(await opened.updateMany('id', {}, (thing) => ({ ...thing, plan: 'gold' }))).toBe(1);
});

test('a filter is called once for each document, so that it can count', async () => {
  const store = open();
  const computing = z.object({ id, n: z.number().optional() }).transform((each) => ({ n: 0, ...each }));
  await store.collection(defineThings(z.object({ id }))).insert({ id: 99 });
  await store
    .collection(defineThings(computing))
    .insertMany([0, 1, 2, 3, 4, 5].map((each) => ({ id: each })));
  await store.collection(defineThings(computing)).ready();
  let calls = 0;
  const opened = await store.collections.open('things');
  expect(await opened.deleteMany('id', { lt: 99, filter: () => calls++ < 4 })).toBe(4);
  expect(calls).toBe(6);
});

test.each([
  ['insert', (things) => things.insert({ id: 1 })],
  ['insertMany', (things) => things.insertMany([{ id: 1 }])],
  ['increment', (things) => things.increment(1, 'n', 1, { create: { id: 1 } })],
  [
    'transact',
    (_, store, defined) => store.transact((tx: Untyped) => tx.collection(defined).insert({ id: 1 })),
  ],
  [
    'txn',
    (things, store) =>
      store
        .txn()
        .do(things.op.insert({ id: 1 }))
        .commit(),
  ],
] as [string, (...args: Untyped[]) => Promise<unknown>][])(
  '%s publishes the shape if there is none',
  async (_, write) => {
    const store = open();
    const defined = defineThings(z.object({ id, n: z.int().default(0) }));
    await write(store.collection(defined), store, defined);
    await until('the shape', async () => !(await store.collections.shapesOf('things')).isEmpty);
    await store.collection(defineThings(z.object({ id, n: z.string() }))).insert({ id: 2, n: 'two' });
    await expect((await store.collections.open('things')).update(1, { n: 'one' })).rejects.toThrow(
      'must be integer',
    );
  },
);

test('a shape that a write has published does not spare ready() its check of all documents', async () => {
  const store = open();
  const schema = z.object({ id, token: z.string().default(() => crypto.randomUUID()) });
  await store
    .collection(defineThings(schema))
    .insertMany(Array.from({ length: 150 }, (_, at) => ({ id: at })));
  await store.collection(defineThings(z.object({ id }))).insert({ id: 150 });
  await expect(store.collection(defineThings(schema)).ready()).rejects.toMatchObject({ key: 150 });
});

test('the newest shape that records bounds decides, also behind a shape of 0.24', async () => {
  const store = open();
  for (const max of [9, 5])
    await store.collection(defineThings(z.object({ id, n: z.int().max(max) }))).ready();
  const shape = JSON.stringify([
    { kind: 'object', fields: { id: [{ kind: 'number' }], n: [{ kind: 'integer' }] } },
  ]);
  await store.machine(COLLECTIONS).command({ kind: 'publish', collection: 'things', shape });
  const opened = await store.collections.open('things');
  await expect(opened.insert({ id: 1, n: 6 })).rejects.toThrow('n must be at most 5, not 6');
  await opened.insert({ id: 1, n: 5 });
});

test('a change in a recursive part is refused only if that part has a transformation', async () => {
  const store = open();
  const name = z.string().trim();
  const tree: z.ZodType = z.lazy(() => z.object({ name, children: z.array(tree) }));
  const things = store.collection(defineThings(z.object({ id, name, meta: z.json(), tree })));
  await things.insert({ id: 1, name: 'a', meta: null, tree: { name: 'a', children: [] } });
  const opened = await store.collections.open('things');
  expect(await opened.update(1, { meta: { tags: ['new'] } })).toMatchObject({ meta: { tags: ['new'] } });
  await expect(opened.update(1, { tree: { children: [{ name: ' b', children: [] }] } })).rejects.toThrow(
    'the schema transforms tree.children.0',
  );
});

test('a write may not leave an object that fits no variant of its union', async () => {
  const store = open();
  const schema = z.discriminatedUnion('state', [
    z.object({ id, state: z.literal('open'), n: z.int() }),
    z.object({ id, state: z.literal('sent'), n: z.int(), parcel: z.string() }),
  ]);
  await store.collection(defineThings(schema)).insert({ id: 1, state: 'open', n: 0 });
  await store.collection(defineThings(z.looseObject({ id }))).insert({ id: 2, state: 'sent', n: 0 });
  const opened = await store.collections.open('things');
  const message = 'the document fits no variant of the schema';
  await expect(opened.update(1, { state: 'sent' })).rejects.toThrow(message);
  await expect(opened.insert({ id: 3, state: 'sent', n: 0 })).rejects.toThrow(message);
  await opened.update(1, { state: 'sent', parcel: 'p1' });
  expect(await opened.increment(1, 'n', 1)).toBe(1);
  expect(await opened.update(2, { n: 5 })).toMatchObject({ n: 5 });
});

test('the bounds of both schemas of a pipe apply', async () => {
  const store = open();
  await store.collection(defineThings(z.object({ id, n: z.number().min(0).pipe(z.int().max(5)) }))).ready();
  const opened = await store.collections.open('things');
  await expect(opened.insert({ id: 1, n: -1 })).rejects.toThrow('n must be at least 0');
  await expect(opened.insert({ id: 1, n: 6 })).rejects.toThrow('n must be at most 5');
});
