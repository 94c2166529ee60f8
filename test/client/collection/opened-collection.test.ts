import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineThings, fill, open, tickets } from './fixture.ts';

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

test('a bulk update with a function is refused if it would store a default on which deployments disagree', async () => {
  const store = open();
  await store.collection(defineThings(z.object({ id }))).insert({ id: 1 });
  for (const plan of ['free', 'trial'])
    await store.collection(defineThings(z.object({ id, plan: z.string().default(plan) }))).ready();
  const opened = await store.collections.open('things');
  expect(await opened.get(1)).toEqual({ id: 1, plan: 'trial' });
  await expect(opened.updateMany('id', {}, (thing) => thing)).rejects.toThrow(
    'a default on which the deployments disagree',
  );
  expect(await opened.updateMany('id', {}, (thing) => ({ ...thing, plan: 'paid' }))).toBe(1);
});
