import { expect, test } from 'vitest';
import { RANGE_BYTES_MAX } from '../../../../../src/core/machine/store/keys/kv-limits.ts';
import { createKv } from '../../../../../src/core/machine/store/kv/kv.ts';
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
