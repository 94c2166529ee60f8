import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import type { ChangeBatch } from '../../../src/client/collection/live/change-feed.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { cases } from '../../support/cases.ts';
import { fill, open, ticket, tickets } from './fixture.ts';

const schema = z.object({ id: z.number(), at: z.date() });
const defined = ['a', 'ab', 'other'].map((name) => defineCollection(name, { schema, key: 'id' }));
const write = fc.record({ collection: fc.nat(2), id: fc.nat(3), at: fc.option(fc.nat(99)) });
const step = fc.oneof({ weight: 9, arbitrary: fc.array(write, { minLength: 1, maxLength: 4 }) }, fc.nat(2));

function apply(copy: Map<string, unknown>, { reset, changes }: ChangeBatch): void {
  if (reset) copy.clear();
  for (const { collection, kind, key, document } of changes)
    if (kind === 'put') copy.set(`${collection}/${key}`, document);
    else if (kind === 'delete') copy.delete(`${collection}/${key}`);
    else for (const name of copy.keys()) if (name.startsWith(`${collection}/`)) copy.delete(name);
}

test('after each batch, a copy equals the named collections at its revision, also if the feed restarts', async () => {
  await fc.assert(
    fc.property(
      fc.array(step, { maxLength: 8 }),
      fc.array(step, { maxLength: 20 }),
      fc.nat(5),
      async (before, after, restartAt) => {
        await using store = memoryStore({ time: 'virtual' });
        const model = new Map<string, unknown>();
        const states = new Map<number, Map<string, unknown>>();
        const run = async (each: (typeof before)[number]): Promise<number> => {
          if (typeof each === 'number') {
            await store.collections.drop(defined[each]!.name);
            for (const name of model.keys())
              if (name.startsWith(`${defined[each]!.name}/`)) model.delete(name);
          }
          const operations = (typeof each === 'number' ? [] : each).map(({ collection, id, at }) => {
            const { op, name } = store.collection(defined[collection]!);
            const document = { id, at: new Date(at ?? 0) };
            if (at === null) model.delete(`${name}/${id}`);
            else if (name !== 'other') model.set(`${name}/${id}`, document);
            return at === null ? op.delete(id) : op.upsert(document, { replace: true });
          });
          // The first write would publish the shape in a revision of its own.
          for (const { collection } of typeof each === 'number' ? [] : each)
            await store.collection(defined[collection]!).ready();
          const { revision } = await store
            .txn()
            .do(...operations)
            .commit();
          states.set(revision, new Map(model));
          return revision;
        };
        await run([]);
        for (const each of before) await run(each);
        let feed = store.collections.changes(['ab', 'a', 'a']);
        const copy = new Map<string, unknown>();
        let batch: ChangeBatch = (await feed.next()).value;
        expect(batch.reset).toBe(true);
        for (const each of after) await run(each);
        const end = await run([{ collection: 0, id: 9, at: 1 }]);
        for (let count = 0; ; count++) {
          apply(copy, batch);
          expect(copy).toEqual(states.get(batch.revision));
          if (batch.revision === end) break;
          if (count === restartAt) {
            await feed.return?.();
            feed = store.collections.changes(['a', 'ab'], {
              afterRevision: batch.revision,
              clusterId: batch.clusterId,
            });
          }
          const { revision } = batch;
          batch = (await feed.next()).value;
          expect([batch.reset, batch.revision > revision, batch.changes.length > 0]).toEqual([
            false,
            true,
            true,
          ]);
        }
        await feed.return?.();
      },
    ),
    { numRuns: cases(150) },
  );
});

test('a feed refuses what it cannot continue, reports expiry, and ends with its signal or its client', async () => {
  const store = open();
  const { revision } = await store.collection(tickets).upsert(ticket(1), { ttlMs: 1_000 });
  const start = (options: object) => store.collections.changes(['tickets'], options);
  await expect(start({ afterRevision: revision, clusterId: 'another' }).next()).rejects.toMatchObject({
    code: 'REVISION_COMPACTED',
  });
  await expect(store.collections.changes(['no name']).next()).rejects.toMatchObject({ code: 'BAD_REQUEST' });
  for (const options of [{ afterRevision: '1' }, { afterRevision: 1n }, { fromRevision: 1 }])
    expect(() => start(options)).toThrow(/[Rr]evision/);
  for (const names of [[], 'tickets', [tickets]])
    expect(() => store.collections.changes(names as never)).toThrow(/a list/);
  const stop = new AbortController();
  const [feed, other] = [start({ afterRevision: revision, signal: stop.signal }), start({})];
  await other.next();
  store.advance(5_000);
  expect((await feed.next()).value.changes).toEqual([{ collection: 'tickets', kind: 'delete', key: 't1' }]);
  await other.next();
  const [aborted, closed] = [feed.next(), other.next()];
  stop.abort();
  await expect(aborted).rejects.toMatchObject({ code: 'ABORTED' });
  await store.close();
  expect(await closed).toMatchObject({ done: true });
});

test('a scan of a snapshot is of one revision, while documents move between its pages', async () => {
  const store = open();
  const t = store.collection(tickets);
  await fill(t, 3_000);
  const all = async (options: object): Promise<{ id: string; createdAt: Date }[]> => {
    const found = [];
    for await (const document of t.scan('byStatus', { equal: ['open'], snapshot: true, ...options }))
      found.push(document);
    return found;
  };
  const scans = Promise.all([
    all({}),
    all({ reverse: true, filter: ({ id }: { id: string }) => id !== 't1500' }),
  ]);
  for (let at = 0; at < 50; at++) {
    const [early, late] = [
      ticket(at, { createdAt: new Date(4e6 + at) }),
      ticket(2_999 - at, { createdAt: new Date(-1 - at) }),
    ];
    await store.txn().do(t.op.upsert(early), t.op.upsert(late)).commit();
  }
  const [forward, backward] = await scans;
  expect([forward.length, backward.length]).toEqual([3_000, 2_999]);
  for (const found of [forward, backward.toReversed()]) {
    const times = found.map(({ createdAt }) => createdAt.getTime());
    expect(times).toEqual(times.toSorted((one, other) => one - other));
    expect(times.filter((time) => time < 0).length).toBeGreaterThan(0);
    expect(times.filter((time) => time >= 4e6)).toHaveLength(times.filter((time) => time < 0).length);
  }
  for (const options of [{ cursor: 'x' }, { limit: 5 }, { consistency: 'stale' }])
    await expect(all(options)).rejects.toMatchObject({ code: 'BAD_REQUEST' });
});

test('feeds, live queries and watches with state outlast the history while their first item is handled', async () => {
  const store = open();
  const t = store.collection(tickets);
  await t.insert(ticket(1));
  await Promise.all(Array.from({ length: 2_500 }, (_, at) => store.kv.put(`k${at}`, '')));
  const feeds = [
    store.collections.changes(['tickets']),
    t.watch('byStatus', { equal: ['open'] }).batches(),
    t.watch('byStatus', { equal: ['open'], limit: 5 }).batches(),
  ];
  await using watch = store.watch({ prefix: 'k', withState: true });
  for (const each of [...feeds, watch]) await each.next();
  await t.insert(ticket(2));
  await store.kv.put('k-new', '');
  await store.past.compact((await store.kv.put('other', '')).revision);
  for (const feed of feeds) expect((await feed.next()).value.changes).toMatchObject([{ key: 't2' }]);
  for (let at = 1; at < 2_500; at++) await watch.next();
  expect((await watch.next()).value.key).toBe('k-new');
});

test('with progress, the checkpoint of a quiet collection advances', async () => {
  const store = open();
  await using feed = store.collections.changes(['tickets'], { progress: true });
  await feed.next();
  const { revision } = await store.kv.put('other', '');
  expect((await feed.next()).value).toMatchObject({ revision, reset: false, changes: [] });
});

test('a snapshot whose held revision is no number times out, instead of blocking the event loop', async () => {
  const store = open();
  for (const id of [1, 2]) await store.collection(tickets).insert(ticket(id));
  const held = { names: [], revision: '1' as never };
  const read = store.collections.readSnapshot(['tickets'], async () => {}, { timeoutMs: 100 }, held);
  await expect(read).rejects.toMatchObject({ code: 'TIMEOUT' });
});
