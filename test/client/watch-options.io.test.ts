import { expect, test } from 'vitest';
import type { KvEvent } from '../../src/client/kv/key-value.ts';
import { memoryStore } from '../../src/testing/memory/memory-store.ts';
import { clientOf, LEADERLESS, setUp, take } from './fixture.ts';

const formatEvent = ({ kind, key, revision }: KvEvent): string => `${kind} ${key} ${revision}`;

test('a watch can select a range of keys, and only puts or only deletions', async () => {
  await using store = memoryStore();
  const range = store.watch({ from: 'b', to: 'd', fromRevision: 2 });
  const behind = store.watch({ from: 'c', fromRevision: 2 });
  const deletions = store.watch({ prefix: '', only: 'delete', fromRevision: 2 });
  for (const key of ['a', 'b', 'c', 'd']) await store.kv.put(key, '');
  await store.kv.delete('c');
  expect((await take(range, 3)).map(formatEvent)).toEqual(['put b 3', 'put c 4', 'delete c 6']);
  expect((await take(behind, 3)).map(formatEvent)).toEqual(['put c 4', 'put d 5', 'delete c 6']);
  expect((await take(deletions, 1)).map(formatEvent)).toEqual(['delete c 6']);
});

test('events contain the previous record if the watch requests it', async () => {
  await using store = memoryStore();
  const watch = store.watch({ prefix: '', previous: true, fromRevision: 2 });
  await store.kv.put('a', '1');
  await store.kv.put('a', '2');
  await store.kv.delete('a');
  await store.kv.put('a', '3');
  const events = await take(watch, 4);
  expect(events.map(({ previous }) => previous?.text())).toEqual([undefined, '1', '2', undefined]);
  expect(events[2]?.previous).toMatchObject({ modRevision: 3, version: 2 });
  const [plain] = await take(store.watch({ key: 'a', fromRevision: 3 }), 1);
  expect(plain?.previous).toBeUndefined();
});

test('a watch that starts with the current state misses no event and repeats none', async () => {
  await using store = memoryStore();
  for (let key = 0; key < 30; key++) await store.kv.put(`k${key % 20}`, String(key));
  const watch = store.watch({ prefix: 'k', withState: true });
  const view = new Map<string, string | undefined>();
  const note = (events: readonly KvEvent[]): void => {
    for (const event of events) view.set(event.key, event.text());
  };
  note(await take(watch, 5));
  await store.kv.put('k1', 'new');
  await store.kv.delete('k9');
  await store.kv.put('l', 'other');
  note(await take(watch, 17));
  const now = new Map<string, string | undefined>([['k9', undefined]]);
  for await (const entry of store.kv.scan({ prefix: 'k' })) now.set(entry.key, entry.text());
  expect(view).toEqual(now);
  await watch.return?.();
  expect(await watch.next()).toMatchObject({ done: true });
  const one = store.watch({ key: 'k1', withState: true });
  expect((await take(one, 1)).map(({ key }) => key)).toEqual(['k1']);
});

test('a watch that starts with the current state has no timeout', async () => {
  const { cluster, client } = await setUp(1, { timeoutMs: 50 });
  cluster.leader = undefined;
  const first = client.watch({ prefix: '', withState: true }).next();
  await expect(client.kv.get('later')).rejects.toMatchObject(LEADERLESS);
  cluster.leader = 1;
  await clientOf(cluster.endpoints).kv.put('a', '1');
  expect((await first).value).toMatchObject({ kind: 'put', key: 'a' });
  cluster.leader = undefined;
  const last = client.watch({ prefix: '', withState: true }).next();
  await client.close();
  expect(await last).toEqual({ done: true, value: undefined });
});

test('a watch from a compacted revision fails, and the error names the compacted revision', async () => {
  await using store = memoryStore();
  await store.kv.put('a', '1');
  const { revision } = await store.kv.delete('a');
  const due = store.watch({ prefix: '', fromRevision: revision });
  await store.past.compact(revision - 1);
  expect((await take(due, 1)).map(formatEvent)).toEqual([`delete a ${revision}`]);
  expect((await take(store.watch({ prefix: '', fromRevision: revision }), 1)).map(formatEvent)).toEqual([
    `delete a ${revision}`,
  ]);
  await store.past.compact(revision);
  const error = { code: 'REVISION_COMPACTED', compactedRevision: revision };
  await expect(store.watch({ prefix: '', fromRevision: revision }).next()).rejects.toMatchObject(error);
  await expect(store.kv.get('a', { revision: 1 })).rejects.toMatchObject(error);
  await expect(store.past.compact(revision)).rejects.toMatchObject({ code: 'REVISION_COMPACTED' });
  await expect(store.past.compact(revision + 9)).rejects.toMatchObject({ code: 'REVISION_FUTURE' });
});

test('events can be read in whole revisions, until an error ends the watch', async () => {
  await using store = memoryStore();
  const watch = store.watch({ prefix: '', fromRevision: 2 });
  for (const key of ['a', 'b', 'c']) await store.kv.put(key, '');
  await store.kv.deleteRange({ all: true });
  const seen: string[] = [];
  let revision = 0;
  while (revision < 5) {
    const taken = await watch.take();
    seen.push(...(taken?.events.map(formatEvent) ?? []));
    revision = taken?.revision ?? Infinity;
  }
  expect(seen).toEqual(['put a 2', 'put b 3', 'put c 4', 'delete a 5', 'delete b 5', 'delete c 5']);
  const waiting = watch.take();
  await watch.return();
  expect(await waiting).toBeUndefined();
  const aborted = store.watch({ prefix: '', signal: AbortSignal.abort() });
  await expect(aborted.take()).rejects.toMatchObject({ code: 'ABORTED' });
});

test('a watch can report the latest revision, but never before it has delivered its events', async () => {
  const { client } = await setUp(1);
  await using watch = client.watch({ prefix: 'mine/', progress: true });
  const { revision } = await client.kv.put('mine/a', '1');
  const first = await watch.take();
  expect(first).toMatchObject({ revision, events: [{ key: 'mine/a' }] });
  const other = await client.kv.put('other', '1');
  expect(await watch.take()).toEqual({ revision: other.revision, events: [] });
});

test('progress reported before the first read of a watch is not lost', async () => {
  await using store = memoryStore();
  await store.kv.put('a', '1');
  const { revision } = await store.kv.put('b', '1');
  await using watch = store.watch({ key: 'a', fromRevision: revision, progress: true });
  expect(await watch.take()).toEqual({ revision, events: [] });
});
