import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { complete } from '../../../src/core/machine/framework/steps.ts';
import { createKv } from '../../../src/core/machine/store/kv/kv.ts';
import { RecordTree } from '../../../src/core/records/record-tree.ts';
import type { DataViewer } from '../../../src/node/costs/data-viewer.ts';
import { measureUsage } from '../../../src/node/costs/measure-usage.ts';
import { Store } from '../../core/machine/store.ts';

const VIEWER = { user: 'root', mayAudit: true, mayRead: () => true };
const anyKey = fc.string({ unit: fc.constantFrom('a', 'b', '/', ':', '\xff'), minLength: 1, maxLength: 6 });

function treeOf(keys: Iterable<string>): RecordTree {
  const tree = new RecordTree();
  for (const key of keys) tree.space('kv').put(key, key);
  return tree;
}

test('a row counts exactly the keys with its prefix, and the rows add up to all keys below the given one', () => {
  const property = fc.property(
    fc.uniqueArray(anyKey, { maxLength: 60 }),
    fc.constantFrom('', 'a', 'a/', 'b:'),
    (keys, prefix) => {
      const below = keys.filter((key) => key.startsWith(prefix));
      const { rows, bytes } = complete(measureUsage(treeOf(keys), { prefix, machines: [] }, VIEWER));
      expect([bytes, rows.reduce((sum, { count = 0 }) => sum + count, 0)]).toEqual([
        treeOf(below).bytes,
        below.length,
      ]);
      for (const { name, count } of rows.filter((row) => row.name?.includes('\\') === false))
        expect(count).toBe(below.filter((key) => key.startsWith(name!)).length);
    },
  );
  return fc.assert(property);
});

test('many keys take many steps, and many prefixes give few rows', () => {
  const tree = treeOf(
    Array.from({ length: 20_000 }, (_, at) => `user${at}/${at === 7 ? 'long'.repeat(9) : 'a'}`),
  );
  const steps = measureUsage(tree, { prefix: undefined, machines: [] }, VIEWER);
  let count = 0;
  let step = steps.next();
  for (; step.done !== true; step = steps.next()) count++;
  const { rows, bytes } = step.value;
  expect(count).toBeGreaterThanOrEqual(20);
  expect([bytes, rows.length, rows[0]?.count, rows[1]?.name]).toEqual([tree.bytes, 101, 19_900, 'user7/']);
});

test('the history shows the prefixes whose values were replaced or deleted, to those who may see them', () => {
  const store = new Store([createKv()]).upgrade();
  const put = (key: string, bytes: number) =>
    store.run('kv', { kind: 'put', key, value: new Uint8Array(bytes) });
  for (let at = 0; at < 4; at++) put('blobs/a', 50_000);
  put('deleted/a', 70_000);
  store.run('kv', { kind: 'delete', key: 'deleted/a' });
  for (let at = 0; at < 2_500; at++) put(`user${at}/a`, 1);
  const historyOf = (viewer: DataViewer) => {
    const { rows, bytes } = complete(measureUsage(store.tree, { prefix: undefined, machines: [] }, viewer));
    expect(bytes).toBe(store.tree.bytes);
    return rows.filter(({ kind, name }) => kind === 'history' && name !== undefined);
  };
  const largest = historyOf(VIEWER).slice(0, 2);
  expect(largest.map(({ name, count, bytes }) => [name, count, Math.round(bytes / 10_000)])).toEqual([
    ['blobs/', 4, 15],
    ['deleted/', 2, 7],
  ]);
  expect(historyOf({ user: 'ann', mayAudit: false, mayRead: (name) => name === 'deleted/' })).toEqual([
    largest[1],
  ]);
});

test('writes during a measurement do not count as other changes, and a long history takes few steps', () => {
  const store = new Store([createKv()]).upgrade();
  const put = (bytes: number) => store.run('kv', { kind: 'put', key: 'hot/a', value: new Uint8Array(bytes) });
  for (let at = 0; at < 5_000; at++) put(200);
  const steps = measureUsage(store.tree, { prefix: undefined, machines: [] }, VIEWER);
  let count = 0;
  let step = steps.next();
  for (; step.done !== true; step = steps.next(), count++) put(200_000);
  const [largest, rest] = step.value.rows.filter(({ kind }) => kind === 'history');
  expect(largest?.name).toBe('hot/');
  expect(rest?.bytes ?? 0).toBeLessThan(200_000);
  expect(count).toBeLessThan(20);
});
