import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import type { LiveQuery } from '../../../src/client/collection/live/live-query.ts';
import { fill, open, ticket, tickets } from './fixture.ts';

const files = defineCollection('files', {
  schema: z.object({ id: z.number(), rank: z.number(), version: z.number(), body: z.string() }),
  key: 'id',
  indexes: { byRank: { on: ['rank'] } },
});

test.each([false, true])(
  'an initial result of many pages is that of one revision (reverse: %s)',
  async (reverse) => {
    const store = open();
    const t = store.collection(files);
    const ranks = new Map(Array.from({ length: 12 }, (_, id) => [id, { id, rank: id, version: 0 }]));
    // Two of these fill a page.
    const body = 'x'.repeat(400_000);
    let revision = 0;
    for (const file of ranks.values()) ({ revision } = await t.upsert({ ...file, body }));
    const history = new Map([[revision, [...ranks.values()]]]);
    await using live = t.watch('byRank', { gte: 0, reverse });
    const first = live.next();
    // Moves documents in both directions past the reader, out of the range, and into it.
    for (let version = 1; version <= 30; version++) {
      const file = { id: (version * 5) % 14, rank: ((version * 7) % 17) - 3 + version / 100, version };
      ranks.set(file.id, file);
      history.set((await t.upsert({ ...file, body: version % 2 === 0 ? body : '' })).revision, [
        ...ranks.values(),
      ]);
    }
    const resultAt = (at: number) =>
      history
        .get(at)
        ?.filter(({ rank }) => rank >= 0)
        .sort((one, other) => (reverse ? -1 : 1) * (one.rank - other.rank));
    const seen = new Map<number, object>();
    const last = await t.upsert({ id: 99, rank: 99, version: 0, body: '' });
    let readyAt = 0;
    for (let { value: change } = await first; change.key !== 99; { value: change } = await live.next()) {
      if (change.kind === 'ready') {
        readyAt = change.revision;
        expect([...seen.values()]).toEqual(resultAt(readyAt));
        continue;
      }
      expect(seen.has(change.key)).toBe(change.kind !== 'enter');
      if (change.kind === 'leave') seen.delete(change.key);
      else seen.set(change.key, { ...change.document, body: undefined });
    }
    expect(readyAt).toBeGreaterThan(revision);
    expect([...seen.values()]).toEqual(expect.arrayContaining(resultAt(last.revision - 1) ?? []));
    expect(seen.size).toBe(resultAt(last.revision - 1)?.length);
  },
);

test('an initial result of many pages completes if only other data is written meanwhile', async () => {
  const store = open();
  const t = store.collection(tickets);
  await fill(t, 1_001);
  await using live = t.watch();
  const changes = take(live, 1_002);
  for (let count = 0; count < 5; count++) await store.kv.put('other', String(count));
  expect((await changes).slice(-2)).toEqual(['enter t999', 'ready undefined']);
});

test('a live query may start before its collection exists, and sees expiry and transactions', async () => {
  const store = open();
  const t = store.collection(tickets);
  await using live = t.watch();
  expect(await take(live, 1)).toEqual(['ready undefined']);
  await store
    .txn()
    .do(t.op.insert(ticket(0), { ttlMs: 1_000 }), t.op.insert(ticket(1)), t.op.delete('t1'))
    .commit();
  store.advance(1_000);
  expect(await take(live, 4)).toEqual(['enter t0', 'enter t1', 'leave t1', 'leave t0']);
});

test('a live query works on the longest indexed value', async () => {
  const t = open().collection(tickets);
  const email = 'x'.repeat(4_090);
  await using live = t.watch('byEmail', { equal: [email] });
  await take(live, 1);
  await t.insert(ticket(0, { email }));
  expect(await take(live, 1)).toEqual(['enter t0']);
});

test('a waiting live query ends when it is closed, and fails when it is aborted or its index is dropped', async () => {
  const store = open();
  const t = store.collection(tickets);
  const abort = new AbortController();
  const lives = [t.watch(), t.watch('id', { signal: abort.signal }), t.watch('byEmail')];
  for (const live of lives) await take(live, 1);
  const ends = Promise.allSettled(lives.map((live) => live.next()));
  await lives[0]?.return?.();
  abort.abort();
  await store.collections.dropIndex('tickets', 'byEmail');
  expect(await ends).toMatchObject([
    { value: { done: true } },
    { reason: { code: 'ABORTED' } },
    { reason: { code: 'INDEX_UNKNOWN' } },
  ]);
});

async function take(live: LiveQuery<unknown>, count: number): Promise<string[]> {
  const changes: string[] = [];
  while (changes.length < count) {
    const next = await live.next();
    changes.push(next.done === true ? 'done' : `${next.value.kind} ${next.value.key}`);
  }
  return changes;
}
