/** Problems that users of other document stores have reported. */

import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import { idsOf, open } from './fixture.ts';

const posts = defineCollection('posts', {
  schema: z.object({
    id: z.string(),
    email: z.string().toLowerCase().nullish(),
    colour: z.string().optional(),
    at: z.date().nullish(),
    tags: z.array(z.string()).optional(),
    meta: z.record(z.string(), z.unknown()).optional(),
    views: z.number().default(0),
  }),
  key: 'id',
  indexes: {
    byEmail: { on: ['email'], unique: true },
    byColour: { on: ['colour', 'id'] },
    byTime: { on: ['at'] },
  },
});

test.each([false, true])(
  'pages cross equal values and deleted documents (convex-test 73, backend.ai 14731)',
  async (reverse) => {
    const t = open().collection(posts);
    const ids = ['a', 'b', 'c', 'd', 'e'];
    for (const id of ids) await t.insert({ id, at: new Date(1) });
    const seen: string[] = [];
    for await (const { id } of t.scan('byTime', { pageSize: 2, reverse }))
      if (await t.delete(id)) seen.push(id);
    expect(seen).toEqual(reverse ? ids.toReversed() : ids);
  },
);

test('a full last page has no cursor, and a cursor stays within its range (Deno KV 20173, ElectroDB 362)', async () => {
  const t = open().collection(posts);
  for (const id of ['a', 'b', 'c']) await t.insert({ id, colour: id === 'c' ? 'redder' : 'red' });
  const { cursor } = await t.query('byColour', { equal: ['red'], limit: 1 });
  const last = await t.query('byColour', { equal: ['red'], limit: 1, cursor });
  expect([idsOf(last), last.cursor]).toEqual([['b'], undefined]);
});

test('a live query on an index with the key sees puts, and the last removal (Dexie 1946, 1225, 1279)', async () => {
  const t = open().collection(posts);
  await using live = t.watch('byColour');
  await live.next();
  await t.upsert({ id: 'a', colour: 'red' });
  await t.upsert({ id: 'a', colour: 'blue' });
  await t.update('a', ({ id }) => ({ id }));
  const changes = [await live.next(), await live.next(), await live.next()];
  expect(changes).toMatchObject(['enter', 'change', 'leave'].map((kind) => ({ value: { kind } })));
});

test('an upsert that creates applies defaults and transformations, and keeps lists (Mongoose 624, 8860, 5631)', async () => {
  const t = open().collection(posts);
  await t.upsert({ id: 'a', email: 'ADA@example.com', tags: ['x', 'y'] });
  expect(await t.get('a')).toEqual({ id: 'a', email: 'ada@example.com', tags: ['x', 'y'], views: 0 });
});

test('an upsert without a key is refused (Mongoose 9201, 7791)', async () => {
  const store = open();
  await store.collection(posts).ready();
  const t = await store.collections.open('posts');
  await expect(t.upsert({ id: null })).rejects.toThrow('the key id of a document of "posts" cannot be null');
});

test('a partial write transforms its fields, and resets no other to its default (ZenStack 1005, dadi/api 127)', async () => {
  const t = open().collection(posts);
  await t.insert({ id: 'a', views: 7 });
  await t.update('a', { email: 'ADA' });
  await t.upsert({ id: 'a', colour: 'red' });
  expect(await t.get('a')).toEqual({ id: 'a', email: 'ada', colour: 'red', views: 7 });
});

test('racing upserts of a new key create it once, and all succeed (DeathStarBench 35)', async () => {
  const store = open();
  const clients = Array.from({ length: 5 }, () => store.collection({ ...posts }));
  const results = await Promise.all(
    clients.map((t, at) => t.upsert({ id: 'a', email: 'ada', meta: { [at]: true } })),
  );
  expect(results.filter(({ created }) => created)).toHaveLength(1);
  expect(Object.keys((await store.collection(posts).get('a'))?.meta ?? {})).toHaveLength(5);
});

test('a unique index allows many null and missing values (mongoose-unique-validator 61, RxDB 6643)', async () => {
  const t = open().collection(posts);
  for (const id of ['a', 'b']) await t.insert({ id, email: null });
  for (const id of ['c', 'd']) await t.insert({ id });
  expect([idsOf(await t.query('byEmail')), await t.count()]).toEqual([['a', 'b'], 4]);
});

test('a merge stores an empty object, and does not clear a stored one (Firestore 1168, 1371)', async () => {
  const t = open().collection(posts);
  await t.insert({ id: 'a', meta: { full: { x: 1 } } });
  await t.upsert({ id: 'a', views: 0, meta: { full: {}, empty: {} } });
  expect((await t.get('a'))?.meta).toEqual({ full: { x: 1 }, empty: {} });
});

test('a new TTL replaces the old one, and expiry frees unique values (diom 584, Harper 1894, Phoenix 7961)', async () => {
  const store = open();
  const t = store.collection(posts);
  await t.insert({ id: 'a', email: 'ada' }, { ttlMs: 1_000 });
  await t.upsert({ id: 'a', colour: 'red' }, { ttlMs: 2_000 });
  store.advance(1_000);
  expect(await t.count('byEmail')).toBe(1);
  store.advance(1_000);
  await t.upsert({ id: 'a' });
  await t.insert({ id: 'b', email: 'ada' });
  expect([idsOf(await t.query('byEmail')), await t.count('byColour')]).toEqual([['b'], 0]);
});

test('bounds only narrow a prefix, in both directions, and may be undefined (Deno KV 19798, 21711, denokv 130)', async () => {
  const t = open().collection(posts);
  for (const id of ['a', 'b', 'ba', 'c']) await t.insert({ id });
  const range = { startsWith: 'b', gte: '', lte: 'z', lt: undefined };
  expect(idsOf(await t.query('id', range))).toEqual(['b', 'ba']);
  expect(idsOf(await t.query('id', { ...range, reverse: true }))).toEqual(['ba', 'b']);
});

test('a date becomes null and is paged, and a number is no date (Drizzle 5044, 2323, drizzle-cursor 6)', async () => {
  const t = open().collection(posts);
  for (const id of ['a', 'b', 'c']) await t.insert({ id, at: new Date(1) });
  await t.update('b', { at: null });
  const seen: string[] = [];
  for await (const { id } of t.scan('byTime', { pageSize: 1 })) seen.push(id);
  expect(seen).toEqual(['b', 'a', 'c']);
  await expect(t.query('byTime', { gte: 1 as never })).rejects.toThrow(
    'needs date or null for at, not number',
  );
});
