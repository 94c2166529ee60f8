import { expect, test } from 'vitest';
import { readPurgeIndex } from '../../../../../src/core/machine/store/history/erasure-records.ts';
import { MVCC } from '../../../../../src/core/machine/store/history/mvcc-requests.ts';
import { RANGE_BYTES_MAX } from '../../../../../src/core/machine/store/keys/kv-limits.ts';
import { createKv } from '../../../../../src/core/machine/store/kv/kv.ts';
import { builtInMachines } from '../../../../../src/node/built-in-machines.ts';
import type { Untyped } from '../../../../support/untyped.ts';
import { Store } from '../../store.ts';

function storeOf(sizes: Readonly<Record<string, number>>): Store {
  const store = new Store([createKv({ valueBytesMax: 2 * RANGE_BYTES_MAX })]).upgrade();
  for (const [key, bytes] of Object.entries(sizes))
    store.run('kv', { kind: 'put', key, value: new Uint8Array(bytes) });
  return store;
}

test.for([
  [-2, 2],
  [-1, 1],
  [0, 1],
] as const)(
  'with a first value of the page size %i, a range and a list return %i keys',
  ([difference, count]) => {
    const store = storeOf({ a: RANGE_BYTES_MAX + difference, b: 0 });
    const { entries, more }: Untyped = store.ask('kv', { kind: 'range', prefix: '' });
    const list: Untyped = store.ask('kv', { kind: 'list', prefix: '', delimiter: '/' });
    expect([entries.length, more, list.items.length, list.more]).toEqual([
      count,
      count < 2,
      count,
      count < 2,
    ]);
  },
);

test('a list continues after any key or level, also one outside its prefix', () => {
  const keys = ['/a', 'a', 'b', 'b/', 'b//c', 'b/c', 'b/d/e', 'b/d/f', 'b/g', 'c'];
  const store = storeOf(Object.fromEntries(keys.map((key) => [key, 0])));
  for (const prefix of ['', 'b/']) {
    const levelOf = (key: string): string => prefix + key.slice(prefix.length).replace(/\/.*/, '/');
    const levels = [...new Set(keys.filter((key) => key.startsWith(prefix)).map(levelOf))];
    for (const after of keys) {
      const { items }: Untyped = store.ask('kv', { kind: 'list', prefix, delimiter: '/', after });
      expect(items.map((item: Untyped) => item.key ?? item)).toEqual(levels.filter((level) => level > after));
    }
  }
});

test('a cluster of the first version stores whole events, which nodes of that release must compute alike', () => {
  const store = new Store([createKv()]);
  for (const kind of ['put', 'put', 'delete'])
    store.run('kv', { kind, key: 'a', ...(kind === 'put' && { value: Uint8Array.of(7) }) });
  const stored = JSON.stringify([...store.tree.space('history').range('', undefined)]);
  expect(stored).toContain('["put","a",{"value":{"0":7},"createRevision":1,"modRevision":2,"version":2}]');
  expect(stored).toContain('["delete","a",{"createRevision":1,"modRevision":3,"version":2}]');
});

test.for([
  [-1, false],
  [0, true],
] as const)(
  'a compaction %i revisions from a deletion of personal data requests a purge: %s',
  ([offset, isPurged]) => {
    const personal = { ...createKv(), lastPersonalDeletion: () => 3 };
    const store = new Store(
      builtInMachines().map((machine) => (machine.name === 'kv' ? personal : machine)),
    ).upgrade();
    for (const key of 'abcde') store.run('kv', { kind: 'put', key, value: new Uint8Array() });
    const purgeAfter = (revision: number): number => {
      store.run(MVCC, { kind: 'compact', revision });
      return readPurgeIndex(store.tree.space(MVCC));
    };
    expect(purgeAfter(99)).toBe(0);
    const index = purgeAfter(3 + offset);
    expect(index).toBe(isPurged ? store.index : 0);
    // The deletion is purged once, by the compaction that passes it.
    expect(purgeAfter(5) === index).toBe(isPurged);
  },
);
