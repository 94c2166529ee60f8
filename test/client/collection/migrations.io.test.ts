import * as fc from 'fast-check';
import { beforeEach, expect, test } from 'vitest';
import { z } from 'zod';
import { defineCollection, each } from '../../../src/client/collection/define-collection.ts';
import { defineMigration } from '../../../src/client/collection/migrations/define-migration.ts';
import type { MigrationReport } from '../../../src/client/collection/migrations/migrate.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { type MemoryStore, memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { cases } from '../../support/cases.ts';
import { open } from './fixture.ts';
import { useSmallSteps } from './use-small-steps.ts';

const schema = z.object({
  id: z.number(),
  steps: z.string(),
  slot: z.number(),
  flaw: z.enum(['throws', 'invalid', 'duplicate']).optional(),
  tags: z.array(z.number()).optional(),
});
const items = defineCollection('items', {
  schema,
  key: 'id',
  indexes: { bySlot: { on: ['slot'], unique: true } },
});

/** Appends its name, so that a document shows which migrations have changed it, and how often. */
function appending(name: string) {
  return defineMigration(name, {
    collection: items,
    rewrite: (item) => {
      if (item.flaw === 'throws') throw new Error('flawed');
      const slot = item.flaw === 'duplicate' ? 0 : item.flaw === 'invalid' ? NaN : item.slot;
      return { ...item, slot, steps: item.steps + name };
    },
  });
}
const LIST = [appending('a'), appending('b')];

async function fill(
  store: MemoryStore,
  length: number,
  defects = new Map<number, z.infer<typeof schema>['flaw']>(),
) {
  await store
    .collection(items)
    .insertMany(Array.from({ length }, (_, id) => ({ id, slot: id, steps: '', flaw: defects.get(id) })));
}

async function stepsOf(store: MemoryStore): Promise<string[]> {
  return (await store.collection(items).query('id', { limit: 1_000 })).documents.map(({ steps }) => steps);
}

async function failureOf(call: Promise<unknown>): Promise<MigrationReport> {
  const error = await call.catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ code: 'MIGRATION_FAILED' });
  return (error as StoreError).cause as MigrationReport;
}

beforeEach(useSmallSteps);

test('each migration changes each document once and in order, whichever runners stop and documents are refused', async () => {
  const programs = fc.record({
    length: fc.integer({ min: 1, max: 260 }),
    flawed: fc.array(
      fc.tuple(fc.integer({ min: 1, max: 260 }), fc.constantFrom('throws', 'invalid', 'duplicate')),
      { maxLength: 5 },
    ),
    // For each round, the number of steps after which each of its concurrent runners stops.
    rounds: fc.array(fc.array(fc.nat(5), { minLength: 1, maxLength: 3 }), { maxLength: 3 }),
  });
  const property = fc.property(programs, async ({ length, flawed, rounds }) => {
    await using store = memoryStore({ time: 'virtual' });
    const defects = new Map(flawed.filter(([id]) => id < length));
    await fill(store, length, defects);
    const stopping = (steps: number) => {
      const onProgress = (): void => {
        if (steps-- === 0) throw new StoreError('ABORTED', 'stopped');
      };
      return store.migrate(LIST, { onProgress }).catch((error: StoreError) => {
        if (error.code !== 'ABORTED' && error.code !== 'MIGRATION_FAILED') throw error;
      });
    };
    for (const runners of rounds) await Promise.all(runners.map(stopping));
    if (defects.size > 0) {
      const { refusals, ...report } = await failureOf(store.migrate(LIST));
      expect(report).toMatchObject({ name: 'a', changed: length - defects.size, refused: defects.size });
      expect(new Set(refusals.map(({ key }) => key))).toEqual(new Set(defects.keys()));
      expect(await stepsOf(store)).toEqual(Array.from({ length }, (_, id) => (defects.has(id) ? '' : 'a')));
      for (const id of defects.keys())
        await store.collection(items).update(id, ({ flaw: _, ...item }) => item);
    }
    const reports = await store.migrate(LIST);
    expect(reports).toMatchObject(
      LIST.map(({ name }) => ({ name, changed: length, refused: 0, refusals: [] })),
    );
    expect(await stepsOf(store)).toEqual(Array.from({ length }, () => 'ab'));
    expect((await store.collections.describe('items.migrations'))?.documents).toBe(2);
  });
  await fc.assert(property, { numRuns: cases(18) });
});

test('a concurrent write of a document is kept', async () => {
  const store = open();
  await fill(store, 150);
  const writing = async () => {
    for (let count = 0; count < 30; count++) await store.collection(items).increment(149, 'slot');
  };
  await Promise.all([store.migrate(LIST), writing()]);
  expect(await store.collection(items).get(149)).toMatchObject({ slot: 179, steps: 'ab' });
});

test('more refused documents than a report names are all retried, and a deleted one no longer counts', async () => {
  const store = open();
  await fill(store, 250, new Map(Array.from({ length: 230 }, (_, id) => [id, 'throws'])));
  const { refused, refusals } = await failureOf(store.migrate(LIST));
  expect([refused, refusals.length, refusals[0]]).toEqual([230, 100, { key: 0, message: 'flawed' }]);
  await store.collection(items).delete(7);
  await store.collection(items).updateMany('id', {}, ({ flaw: _, ...item }) => item);
  expect(await store.migrate(LIST)).toMatchObject([{ changed: 249 }, { changed: 249 }]);
  expect(new Set(await stepsOf(store))).toEqual(new Set(['ab']));
});

test('a step shrinks until it fits the limit of a transaction', async () => {
  const store = open();
  await fill(store, 30);
  const collection = defineCollection('items', {
    schema,
    key: 'id',
    indexes: { byTag: { on: [each('tags')] } },
  });
  const tags = Array.from({ length: 1_000 }, (_, tag) => tag);
  await store.migrate([defineMigration('tags', { collection, rewrite: (item) => ({ ...item, tags }) })]);
  expect((await store.collections.describe('items'))?.indexes).toMatchObject([
    { entries: 30 },
    { entries: 30_000 },
  ]);
});

test('a dry run writes nothing, names invalid documents, and without a rewrite checks only the first migration', async () => {
  const store = open();
  await fill(store, 150, new Map([[120, 'invalid']]));
  const dryRun = () => store.migrate(LIST, { dryRun: true });
  const failed = { changed: 149, refused: 1, refusals: [{ key: 120 }] };
  expect(await failureOf(dryRun())).toMatchObject(failed);
  expect([new Set(await stepsOf(store)), await store.collections.describe('items.migrations')]).toEqual([
    new Set(['']),
    undefined,
  ]);
  await failureOf(store.migrate(LIST));
  expect(await failureOf(dryRun())).toMatchObject(failed);
  await store.collection(items).update(120, ({ flaw: _, ...item }) => item);
  expect(await dryRun()).toMatchObject([{ state: 'checked', changed: 150 }, { state: 'checked' }]);
  const plain = ['c', 'd'].map((name) => defineMigration(name, { collection: items }));
  expect(await store.migrate(plain, { dryRun: true })).toMatchObject([
    { state: 'checked' },
    { state: 'unchecked' },
  ]);
  expect((await stepsOf(store))[120]).toBe('');
  expect(await store.migrate(LIST)).toMatchObject([{ state: 'applied' }, { state: 'applied' }]);
  expect(await dryRun()).toMatchObject([{ state: 'skipped' }, { state: 'skipped' }]);
});

test('a full quota stops a migration instead of refusing documents', async () => {
  const store = open();
  await fill(store, 3);
  await store.collections.limit('items', { bytesMax: 1 });
  await expect(store.migrate(LIST)).rejects.toMatchObject({ code: 'NO_SPACE' });
});

test("dropping a collection drops its ledger, but not an application's collection of that name", async () => {
  const store = open();
  await fill(store, 1);
  await store.migrate(LIST);
  expect([await store.collections.drop('items'), await store.collections.list()]).toEqual([true, []]);
  await fill(store, 1);
  const own = store.collection(
    defineCollection('items.migrations', { schema: z.object({ id: z.number() }), key: 'id' }),
  );
  await own.insert({ id: 1 });
  await expect(store.migrate(LIST)).rejects.toMatchObject({ code: 'DEFINITION_CONFLICT' });
  expect([await store.collections.drop('items'), await own.count()]).toEqual([true, 1]);
});

test('invalid definitions, lists and options are refused', async () => {
  const long = defineCollection('x'.repeat(128), { schema, key: 'id' });
  for (const [name, options] of [
    ['a/1', { collection: items }],
    ['a', undefined],
    ['a', { collection: 'items' }],
    ['a', { collection: items, rewrite: {} }],
    ['a', { collection: items, change: () => ({}) }],
    ['a', { collection: items, up: () => ({}) }],
    ['a', { collection: long }],
  ] as const)
    expect(() => defineMigration(name, options as never)).toThrow(StoreError);
  const store = open();
  for (const [list, options] of [
    [LIST[0]],
    [[items]],
    [[{ ...LIST[0], rewrite: undefined, change: () => ({}) }]],
    [[...LIST, appending('a')]],
    [LIST, { dry: true }],
    [LIST, { dryRun: 'yes' }],
  ])
    await expect(store.migrate(list as never, options as never)).rejects.toMatchObject({
      code: 'BAD_REQUEST',
    });
  expect([await store.collections.drop(long.name), await store.collections.list()]).toEqual([false, []]);
});

const deriving = (index: string) =>
  defineCollection('items', {
    schema,
    key: 'id',
    derive: ({ slot }) => (slot === 0 ? {} : { negated: -slot }),
    derived: ['negated'],
    indexes: { [index]: { on: ['negated'] } },
  });

test('ready() refuses an index on a derived field until a migration has stored that field', async () => {
  const store = open();
  await fill(store, 3);
  const entries = async () =>
    (await store.collections.describe('items'))?.indexes.map((index) => index.entries);
  await expect(store.collection(deriving('first')).ready()).rejects.toMatchObject({
    code: 'BAD_REQUEST',
    key: 1,
    message: expect.stringMatching(/negated, so the index first/),
  });
  expect(await entries()).toEqual([3, 0]);
  await store.migrate([defineMigration('derive', { collection: deriving('first') })]);
  await store.collection(deriving('second')).ready();
  expect(await entries()).toEqual([3, 2, 2]);
});
