import { expect, test } from 'vitest';
import type { KeyValue } from '../../../src/client/kv/key-value.ts';
import type { KvFilter } from '../../../src/core/machine/store/keys/kv-types.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';

interface Entry {
  readonly key: string;
  readonly createRevision: number;
  readonly modRevision: number;
}

/** Puts, and deletes with a minus. */
const WRITES = ['c', 'a/1', 'a', 'a//', 'c', 'b/1', '-a/1', 'a/2', 'a/1', '-b/1', 'a'];
const FILTERS = ['createRevisionMin', 'createRevisionMax', 'modRevisionMin', 'modRevisionMax'];

const entryOf = ({ key, createRevision, modRevision }: KeyValue): Entry => ({
  key,
  createRevision,
  modRevision,
});

function matches({ createRevision, modRevision }: Entry, filter: KvFilter): boolean {
  const { createRevisionMin = 0, createRevisionMax = Infinity } = filter;
  const { modRevisionMin = 0, modRevisionMax = Infinity } = filter;
  const isCreated = createRevision >= createRevisionMin && createRevision <= createRevisionMax;
  return isCreated && modRevision >= modRevisionMin && modRevision <= modRevisionMax;
}

test('gets, lists, ranges, counts and scans agree with a model, at each revision and with each filter', async () => {
  await using client = memoryStore({ time: 'virtual' });
  const { kv } = client;
  const states = new Map<number | undefined, readonly Entry[]>();
  let entries: readonly Entry[] = [];
  for (const write of WRITES) {
    const key = write.replace('-', '');
    const { revision } = key === write ? await kv.put(key, key) : await kv.delete(key);
    const createRevision = entries.find((entry) => entry.key === key)?.createRevision ?? revision;
    const added = key === write ? [{ key, createRevision, modRevision: revision }] : [];
    entries = [...entries.filter((entry) => entry.key !== key), ...added];
    states.set(
      revision,
      entries.toSorted((one, other) => (one.key < other.key ? -1 : 1)),
    );
  }
  const revisions = [...states.keys()];
  states.set(undefined, states.get(revisions.at(-1))!);
  const filters = FILTERS.flatMap((name) => [revisions[2], revisions[4]].map((bound) => ({ [name]: bound })));
  for (const [revision, all] of states) {
    const at = revision === undefined ? {} : { revision };
    const found = await kv.get('a/1', at);
    expect(found && entryOf(found)).toEqual(all.find(({ key }) => key === 'a/1'));
    const levels = await Array.fromAsync(kv.list('', { ...at, pageSize: 1 }));
    expect(levels.map(({ key }) => key)).toEqual([
      ...new Set(all.map(({ key }) => key.replace(/\/.*/, '/'))),
    ]);
    for (const filter of [{}, ...filters]) {
      const options = { ...at, ...filter };
      const chosen = all.filter((entry) => matches(entry, filter));
      const page = await kv.range({ prefix: '' }, { ...options, limit: 2 });
      expect([page.entries.map(entryOf), page.next !== undefined]).toEqual([
        chosen.slice(0, 2),
        chosen.length > 2,
      ]);
      expect(await kv.count({ prefix: '' }, options)).toBe(chosen.length);
      const scanned = await Array.fromAsync(
        kv.scan({ prefix: '' }, { ...options, reverse: true, pageSize: 2 }),
      );
      expect(scanned.map(entryOf)).toEqual(chosen.toReversed());
    }
  }
});

test.for([true, false])('with snapshot %s, later pages show a change only without it', async (snapshot) => {
  await using client = memoryStore({ time: 'virtual' });
  const { kv } = client;
  for (const pages of [
    kv.scan({ prefix: '' }, { snapshot, pageSize: 1 }),
    kv.list('', { snapshot, pageSize: 1 }),
  ]) {
    for (const key of ['a', 'b', 'c']) await kv.put(key, '');
    await pages.next();
    await kv.delete('c');
    expect((await Array.fromAsync<{ key: string }>(pages)).map(({ key }) => key)).toEqual(
      snapshot ? ['b', 'c'] : ['b'],
    );
  }
});

test('after a compaction, a get finds the oldest known put at its own revision, and no other', async () => {
  await using client = memoryStore({ time: 'virtual' });
  const { kv } = client;
  const put = async (key: string, value: string): Promise<number> => (await kv.put(key, value)).revision;
  const revisions = [await put('a', 'lost'), await put('a', 'known'), await put('b', ''), await put('b', '')];
  await client.past.compact(revisions[3]!);
  await put('a', 'new');
  const reads = revisions.map((revision) =>
    kv.get('a', { revision }).then(
      (entry) => entry?.text(),
      ({ code }) => code,
    ),
  );
  expect(await Promise.all(reads)).toEqual(['REVISION_COMPACTED', 'known', 'REVISION_COMPACTED', 'known']);
});
