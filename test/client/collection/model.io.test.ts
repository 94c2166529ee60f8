import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Collection } from '../../../src/client/collection/collection.ts';
import type { TransactionCollection } from '../../../src/client/collection/transaction-collection.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { type MemoryStore, memoryStore } from '../../../src/testing/memory/memory-store.ts';
import {
  anyQuery,
  anyWrite,
  type Item,
  items,
  type ItemTypes,
  Model,
  type Query,
  type Write,
} from './model.ts';

type Items = Collection<ItemTypes> | TransactionCollection<ItemTypes>;

interface World {
  readonly store: MemoryStore;
  readonly t: Collection<ItemTypes>;
  readonly model: Model;
}

/** `RUNS=1000` searches for longer. */
const runs = { numRuns: Number(process.env['RUNS'] ?? 15) };
const writes = (minLength: number, maxLength: number) =>
  fc.array(anyWrite, { minLength, maxLength, size: 'max' });
const ALL: Query = { index: 'id', range: { equal: [] }, reverse: false, limit: 100 };

test('writes, expiry, queries and counts agree with the model', async () => {
  const step = fc.tuple(anyWrite, fc.constantFrom(0, 0, 0, 1_000), anyQuery);
  await fc.assert(
    fc.property(fc.array(step, { minLength: 10, maxLength: 40, size: 'max' }), (steps) =>
      inWorld([], async (world) => {
        for (const [write, ms, query] of steps) {
          await writeBoth(world, write);
          world.store.advance(ms);
          world.model.advance(ms);
          expect(await world.t.get(write.item.id)).toEqual(world.model.get(write.item.id));
          await expectResult(world.t, world.model, query);
        }
      }),
    ),
    runs,
  );
});

test('cursors neither skip nor repeat an unchanged document, whatever is written between the pages', async () => {
  const between = fc.array(writes(0, 3), { minLength: 10, maxLength: 10 });
  await fc.assert(
    fc.property(writes(20, 30), anyQuery, between, (initial, { index, range, reverse }, batches) =>
      inWorld(initial, async (world) => {
        const before = world.model.select({ index, range, reverse });
        const seen: Item[] = [];
        let cursor: string | undefined;
        let page = 0;
        do {
          const next = await world.t.query(index, { ...range, reverse, limit: 1, cursor });
          seen.push(...next.documents);
          ({ cursor } = next);
          for (const write of batches[page++] ?? []) await writeBoth(world, write);
        } while (cursor !== undefined);
        const unchanged = before.filter((item) => world.model.get(item.id) === item);
        expect(seen.filter(({ id }) => unchanged.some((item) => item.id === id))).toEqual(unchanged);
      }),
    ),
    runs,
  );
});

test('a live query yields the result of the model, and then exactly its changes', async () => {
  const queries = fc.array(anyQuery, { minLength: 4, maxLength: 4 });
  await fc.assert(
    fc.property(writes(0, 15), queries, writes(10, 25), (initial, watched, later) =>
      inWorld(initial, async (world) => {
        const lives = watched.map(({ index, range, reverse }) => world.t.watch(index, { ...range, reverse }));
        const expectNext = async (at: number, changes: readonly object[]): Promise<void> => {
          for (const change of changes)
            expect((await lives[at]?.next())?.value).toEqual({ ...change, revision: expect.any(Number) });
        };
        for (const [at, query] of watched.entries())
          await expectNext(at, [...changesOf([], world.model.select(query)), { kind: 'ready' }]);
        for (const write of later) {
          const before = new Model(world.model);
          await writeBoth(world, write);
          for (const [at, query] of watched.entries())
            await expectNext(at, changesOf(before.select(query), world.model.select(query)));
        }
        // The drop shows that no other change was pending.
        await world.store.collections.drop('items');
        for (const live of lives)
          await expect(live.next()).rejects.toMatchObject({ code: 'COLLECTION_UNKNOWN' });
      }),
    ),
    runs,
  );
});

test('a transaction reads its own writes, and commits all of them or none', async () => {
  const steps = fc.array(fc.tuple(anyWrite, anyQuery), { minLength: 1, maxLength: 6 });
  await fc.assert(
    fc.property(writes(0, 20), steps, (initial, body) =>
      inWorld(initial, async ({ store, t, model }) => {
        const draft = new Model(model);
        let duplicate: string | undefined;
        const committed = store.transact(async (tx) => {
          for (const [write, query] of body) {
            const expected = draft.write(write);
            const result = await apply(tx.collection(items), write);
            if ('duplicate' in expected) return void (duplicate = expected.duplicate);
            expect(result).toEqual(expected.result);
            expect(await tx.collection(items).get(write.item.id)).toEqual(draft.get(write.item.id));
            await expectResult(tx.collection(items), draft, query);
          }
          return undefined;
        });
        expect(await outcomeOf(committed)).toEqual(duplicate === undefined ? {} : { duplicate });
        const after = duplicate === undefined ? draft : model;
        await expectResult(t, after, ALL);
        store.advance(1_000);
        after.advance(1_000);
        await expectResult(t, after, ALL);
      }),
    ),
    runs,
  );
});

test('a transaction commits only if the page and the count that it has read still hold', async () => {
  await fc.assert(
    fc.property(writes(5, 20), anyQuery, anyQuery, writes(1, 4), (initial, paged, counted, concurrent) =>
      inWorld(initial, async (world) => {
        let attempts = 0;
        const read = await world.store.transact(async (tx) => {
          const { index, range, reverse, limit } = paged;
          const { documents } = await tx.collection(items).query(index, { ...range, reverse, limit });
          const count = await tx.collection(items).count(counted.index, counted.range);
          if (attempts++ === 0) for (const write of concurrent) await writeBoth(world, write);
          tx.put('done', 'yes');
          return [documents, count];
        });
        expect(read).toEqual([
          world.model.select(paged).slice(0, paged.limit),
          world.model.select(counted).length,
        ]);
        expect(attempts).toBeLessThanOrEqual(2);
      }),
    ),
    runs,
  );
});

test('the operations of a txn apply in order, and a duplicate undoes all of them', async () => {
  await fc.assert(
    fc.property(writes(0, 10), writes(1, 5), (initial, all) =>
      inWorld(initial, async ({ store, t, model }) => {
        const body = all.filter(({ kind }) => kind !== 'update');
        const draft = new Model(model);
        const expected = body.map((write) => draft.write(write));
        const operations = body.map(({ kind, item, ttlMs }) => {
          if (kind === 'delete') return t.op.delete(item.id);
          return kind === 'insert'
            ? t.op.insert(item, { ttlMs })
            : t.op.upsert(item, { ttlMs, replace: kind === 'replace' });
        });
        const outcome = await store
          .txn()
          .do(...operations)
          .commit();
        const failing = expected.findIndex((each) => 'duplicate' in each);
        if (failing >= 0) expect(outcome).toMatchObject({ kind: 'refused', part: `success[${failing}]` });
        else expect('results' in outcome && outcome.results.map((result) => ({ result }))).toEqual(expected);
        await expectResult(t, failing < 0 ? draft : model, ALL);
      }),
    ),
    runs,
  );
});

async function inWorld(initial: readonly Write[], body: (world: World) => Promise<void>): Promise<void> {
  await using store = memoryStore({ time: 'virtual' });
  const world = { store, t: store.collection(items), model: new Model() };
  await world.t.ready();
  for (const write of initial) await writeBoth(world, write);
  await body(world);
}

async function writeBoth({ t, model }: World, write: Write): Promise<void> {
  expect(await outcomeOf(apply(t, write))).toEqual(model.write(write));
}

async function apply(t: Items, { kind, item, ttlMs }: Write): Promise<unknown> {
  if (kind === 'delete') return t.delete(item.id);
  if (kind === 'insert') return t.insert(item, { ttlMs });
  if (kind === 'update') return t.update(item.id, item, { ttlMs });
  const { created } = await t.upsert(item, { ttlMs, replace: kind === 'replace' });
  return { created };
}

async function outcomeOf(call: Promise<unknown>): Promise<object> {
  try {
    return { result: await call };
  } catch (error) {
    if (error instanceof StoreError && error.code === 'DUPLICATE') return { duplicate: error.indexName };
    throw error;
  }
}

/** Reads all pages of a query, and its count. Only the last page may be short. */
async function expectResult(t: Items, model: Model, query: Query): Promise<void> {
  const { index, range, reverse, limit } = query;
  const expected = model.select(query);
  let cursor: string | undefined;
  let read = 0;
  do {
    const page = await t.query(index, { ...range, reverse, limit, cursor });
    expect(page.documents).toEqual(expected.slice(read, (read += limit)));
    ({ cursor } = page);
  } while (cursor !== undefined);
  expect(read).toBeGreaterThanOrEqual(expected.length);
  expect(await t.count(index, range)).toBe(expected.length);
}

/** The model makes a new object for each write, so identity tells which documents were written. */
function changesOf(before: readonly Item[], after: readonly Item[]): readonly object[] {
  const written = after.filter((item) => !before.includes(item));
  return [
    ...before.filter(({ id }) => !has(after, id)).map(({ id }) => ({ kind: 'leave', key: id })),
    ...written.map((document) => ({
      kind: has(before, document.id) ? 'change' : 'enter',
      key: document.id,
      document,
    })),
  ];
}

function has(list: readonly Item[], key: unknown): boolean {
  return list.some(({ id }) => id === key);
}
