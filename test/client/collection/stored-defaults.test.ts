import { AsyncLocalStorage } from 'node:async_hooks';
import { randomUUID } from 'node:crypto';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineMigration } from '../../../src/client/collection/migrations/define-migration.ts';
import { defineThings, open } from './fixture.ts';

const before = z.object({ id: z.number() });
const indexes = { by: { on: ['value'] } };

test.each([
  ['a random default', z.string().default(randomUUID), {}, 'generated default at value'],
  ['a time as default', z.date().default(() => new Date()), {}, 'generated default at value'],
  ['an indexed default', z.string().default('open'), { indexes }, 'value, so the index by misses it'],
])('ready() fails until a migration has stored %s in every document', async (_, value, options, message) => {
  const store = open();
  const collection = defineThings(before.extend({ value }), options);
  const t = store.collection(collection);
  await t.insertMany(Array.from({ length: 250 }, (_unused, id) => ({ id })));
  await store.collection(defineThings(before)).insert({ id: 250 });
  await expect(t.ready()).rejects.toMatchObject({
    code: 'BAD_REQUEST',
    key: 250,
    message: expect.stringContaining(message),
    advice: expect.stringContaining('defineMigration'),
  });
  expect(await (await store.collections.open('things', { defaults: false })).get(250)).toEqual({ id: 250 });
  await store.migrate([defineMigration('store-defaults', { collection })]);
  await t.ready();
  expect(await t.get(250)).toEqual(await t.get(250));
});

test('a constant default needs no migration until it gets an index, and one definition reads all documents only once', async () => {
  const store = open();
  await store.collection(defineThings(before)).insertMany(Array.from({ length: 1_000 }, (_, id) => ({ id })));
  const seen = new Set<number>();
  const schema = z.object({ id: z.number().refine((id) => seen.add(id)), value: z.string().default('open') });
  await store.collection(defineThings(schema)).ready();
  expect(seen.size).toBe(1_000);
  seen.clear();
  await store.collection(defineThings(schema)).ready();
  expect(seen.size).toBe(100);
  await expect(store.collection(defineThings(schema, { indexes })).ready()).rejects.toThrow('misses it');
});

test.each([
  ['a random default', z.string().default(randomUUID)],
  ['a time as default', z.date().default(() => new Date())],
])('without ready(), a read refuses a document until a write has stored %s', async (_, value) => {
  const store = open();
  await store.collection(defineThings(before)).insertMany([{ id: 1 }, { id: 2 }, { id: 3 }]);
  const collection = defineThings(before.extend({ constant: z.number().default(1), value }));
  const t = store.collection(collection);
  for (const read of [
    () => t.get(1),
    () => t.getMany([1]),
    () => t.query('id'),
    () => store.transact((tx) => tx.collection(collection).get(1)),
  ])
    await expect(read()).rejects.toMatchObject({
      code: 'BAD_REQUEST',
      message: expect.stringContaining('generated default at value'),
      advice: expect.stringContaining('defineMigration'),
    });
  expect(await t.update(1, {})).toEqual(await t.get(1));
  await t.upsert({ id: 2 });
  expect(await t.get(2)).toEqual(await t.get(2));
  await store.migrate([defineMigration('store-defaults', { collection })]);
  expect(await t.get(3)).toEqual(await t.get(3));
});

test.each([
  ['a random default', z.string().default(randomUUID)],
  ['a time in seconds', z.number().default(() => Math.floor(Date.now() / 1_000))],
  [
    'a date of Temporal',
    z.string().default(() => String(Reflect.get(globalThis, 'Temporal').Now.plainDateISO())),
  ],
  ['a date', z.string().default(() => new Date().toDateString())],
])(
  "after ready(), a read of an old deployment's insert fails with its key, if it lacks %s",
  async (_, value) => {
    const store = open();
    const t = store.collection(defineThings(before.extend({ value })));
    await t.ready();
    await store.collection(defineThings(before)).insert({ id: 1 });
    await expect(t.get(1)).rejects.toMatchObject({
      key: 1,
      advice: expect.stringContaining('defineMigration'),
    });
    expect(await (await store.collections.open('things')).get(1)).toEqual({ id: 1 });
  },
);

test('every read adds the value that the definition has first got from a default', async () => {
  const store = open();
  let day = 1;
  const t = store.collection(defineThings(before.extend({ value: z.number().default(() => day) })));
  await store.collection(defineThings(before)).insert({ id: 1 });
  expect(await t.get(1)).toEqual({ id: 1, value: 1 });
  day++;
  expect(await t.get(1)).toEqual({ id: 1, value: 1 });
  expect(await t.update(1, {})).toEqual({ id: 1, value: 1 });
});

const request = new AsyncLocalStorage<{ user: string }>();
const REFUSED = 'generated default at value';

test.each([
  ['throws', z.string().default(() => request.getStore()!.user), REFUSED],
  ['gives undefined', z.string().default(() => request.getStore()?.user as string), REFUSED],
  [
    'may give undefined',
    z
      .string()
      .optional()
      .default(() => request.getStore()?.user as string),
    undefined,
  ],
  ['has a fallback', z.string().default(() => request.getStore()?.user ?? 'nobody'), 'nobody'],
])('a default that %s outside a request gives no reader its own user', async (_, value, expected) => {
  const store = open();
  await store.collection(defineThings(before)).insert({ id: 1 });
  const t = store.collection(defineThings(before.extend({ value, extra: z.unknown().optional() })));
  const read = () =>
    t.get(1).then(
      (thing) => thing?.['value'],
      ({ message }) => message.includes(REFUSED) && REFUSED,
    );
  const reads = [
    await request.run({ user: 'ann' }, read),
    await request.run({ user: 'bob' }, read),
    await read(),
  ];
  expect(reads).toEqual([expected, expected, expected]);
});

test('each read gets its own copy of a default, and a transformation may replace a default', async () => {
  const store = open();
  const line = z
    .object({ count: z.int(), total: z.int().default(0) })
    .transform((each) => ({ ...each, total: 10 * each.count }));
  const schema = before.extend({
    tags: z.array(z.string()).default([]),
    first: line.optional(),
    lines: z.array(line),
  });
  const t = store.collection(defineThings(schema));
  await store
    .collection(defineThings(before.loose()))
    .upsert({ id: 2, first: { count: 1 }, lines: [{ count: 2 }] });
  ((await t.get(2))!['tags'] as string[]).push('mine');
  expect(await t.get(2)).toEqual({
    id: 2,
    tags: [],
    first: { count: 1, total: 10 },
    lines: [{ count: 2, total: 20 }],
  });
});

test('a read adds the default of the variant that accepts the document', async () => {
  const store = open();
  await store.collection(defineThings(before.loose())).insertMany([
    { id: 1, n: 1 },
    { id: 2, n: -1 },
    { id: 3, n: 'a' },
  ]);
  const variant = (n: z.ZodType, sort: string) => before.extend({ n, sort: z.string().default(sort) });
  const schema = z.union([
    variant(z.number().min(0), 'plus'),
    variant(z.number(), 'minus'),
    variant(z.string(), 'text'),
  ]);
  const { documents } = await store.collection(defineThings(schema)).query('id');
  expect(documents.map(({ sort }) => sort)).toEqual(['plus', 'minus', 'text']);
});

test('a transformation that reads the clock for some documents is refused each time', async () => {
  const stamped = z
    .object({ id: z.number(), name: z.string().trim(), paidAt: z.number().optional() })
    .transform((order) => (order.id % 2 === 0 ? order : { ...order, paidAt: Date.now() }));
  const t = open().collection(defineThings(stamped));
  await t.insert({ id: 0, name: ' Ann ' });
  for (let id = 1; id < 20; id += 2) await expect(t.insert({ id, name: ' Ann ' })).rejects.toThrow('paidAt');
});

/** Stores a document as an earlier deployment has, and returns the collection under a later schema. */
async function storedUnder(schema: z.ZodType, document: object) {
  const store = open();
  await store.collection(defineThings(before.loose())).insert({ id: 1, ...document });
  return store.collection(defineThings(schema));
}

test('a default does not replace the value that a preprocessor takes from an old field', async () => {
  const schema = z.preprocess(
    (thing: { tier?: string }) => ({ plan: thing.tier, ...thing }),
    before.extend({ tier: z.string().optional(), plan: z.string().default('free') }),
  );
  const t = await storedUnder(schema, { tier: 'gold' });
  expect(await t.get(1)).toMatchObject({ plan: 'gold' });
  expect(await t.update(1, {})).toMatchObject({ plan: 'gold' });
});

test('a default behind a preprocessor gives no reader its own user', async () => {
  const value = z.string().default(() => request.getStore()?.user ?? 'nobody');
  const t = await storedUnder(
    z.preprocess((thing) => thing, before.extend({ value })),
    {},
  );
  await expect(request.run({ user: 'ann' }, () => t.get(1))).rejects.toThrow(REFUSED);
});

test('a default that its own field would reject hides no computed field, and no generated default', async () => {
  const schema = before.extend({ email: z.email().default('') });
  const computing = schema.transform((thing) => ({ ...thing, twice: 2 * thing.id }));
  expect(await (await storedUnder(computing, {})).get(1)).toEqual({ id: 1, email: '', twice: 2 });
  const generating = schema.extend({ value: z.string().default(randomUUID) });
  await expect((await storedUnder(generating, {})).get(1)).rejects.toThrow(REFUSED);
});

test('a record gets the constant default for a new member of its enum', async () => {
  const counts = z.record(z.enum(['open', 'done']), z.int().default(0));
  const t = await storedUnder(before.extend({ counts }), { counts: { open: 1 } });
  await t.ready();
  expect(await t.get(1)).toEqual({ id: 1, counts: { open: 1, done: 0 } });
});

test('an object that lacks a new field gets it from the fallback of that object', async () => {
  const settings = z
    .object({ theme: z.string(), language: z.string() })
    .catch({ theme: 'light', language: 'en' });
  const t = await storedUnder(before.extend({ settings }), { settings: { theme: 'dark' } });
  expect(await t.get(1)).toEqual({ id: 1, settings: { theme: 'dark', language: 'en' } });
});
