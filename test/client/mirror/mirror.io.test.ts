import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import type { MirrorChange } from '../../../src/client/mirror/mirror.ts';
import { MirroredKeys } from '../../../src/client/mirror/mirrored-keys.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { until } from '../../support/until.ts';
import { setUp } from '../fixture.ts';

test('a mirror has all keys when it is ready, and follows every change', async () => {
  await using store = memoryStore();
  await store.kv.put('n/a', '1');
  await store.kv.put('other', '1');
  await using mirror = store.mirror('n/', { decode: (entry) => Number(entry.text()) });
  const changes: MirrorChange<number>[] = [];
  mirror.onChange((change) => changes.push(change));
  expect([mirror.size, mirror.revision]).toEqual([0, 0]);
  await mirror.ready;
  expect([...mirror]).toEqual([['n/a', 1]]);
  await store.kv.put('n/b', '2');
  await store.kv.put('n/a', '3');
  const { revision } = await store.kv.delete('n/b');
  await until('the deletion', () => mirror.revision === revision);
  expect([...mirror]).toEqual([['n/a', 3]]);
  expect(changes.map(({ kind, key, value, previous }) => [kind, key, value, previous])).toEqual([
    ['put', 'n/a', 1, undefined],
    ['put', 'n/b', 2, undefined],
    ['put', 'n/a', 3, 1],
    ['delete', 'n/b', undefined, 2],
  ]);
  const other = await store.kv.put('other', '2');
  await until('a revision without a change of its keys', () => mirror.revision === other.revision);
});

test('a mirror applies all changes of one revision atomically', async () => {
  await using store = memoryStore();
  for (const key of ['a', 'b', 'c']) await store.kv.put(`n/${key}`, '');
  await using mirror = store.mirror('n/');
  await mirror.ready;
  const sizes: number[] = [];
  mirror.onChange(() => sizes.push(mirror.size));
  await store.kv.deleteRange({ prefix: 'n/' });
  await until('the deletions', () => sizes.length === 3);
  expect(sizes).toEqual([0, 0, 0]);
});

test('a mirror that loses its watch rereads the keys, and reports only the differences', async () => {
  const { cluster, client } = await setUp(1);
  const node = cluster.node(1);
  for (const key of ['a', 'b', 'c']) await client.kv.put(key, '1');
  await using mirror = client.mirror('');
  await mirror.ready;
  await until('the watch', () => node.watches === 1);
  const changes: string[] = [];
  mirror.onChange(({ kind, key }) => changes.push(`${kind} ${key}`));
  node.dropsNextEvents = true;
  await client.kv.put('b', '2');
  node.dropsNextEvents = true;
  await client.kv.delete('a');
  node.endWatches('REVISION_COMPACTED');
  await until('both changes', () => changes.length === 2);
  expect(changes).toEqual(['delete a', 'put b']);
  expect([...mirror].map(([key, entry]) => `${key} ${entry.text()}`)).toEqual(['b 2', 'c 1']);
  await client.kv.put('d', '1');
  await until('the next change', () => mirror.has('d'));
});

test('a mirror keeps the last valid value of an undecodable key, and follows the other keys', async () => {
  await using store = memoryStore();
  await store.kv.put('a', '1');
  await using mirror = store.mirror('', { decode: (entry) => JSON.parse(entry.text()) as unknown });
  const errors: string[] = [];
  mirror.onFault(({ key, error, revision }) => errors.push(`${key} ${revision} ${(error as Error).name}`));
  const changes: unknown[] = [];
  mirror.onChange(({ kind, key, value, previous }) => changes.push([kind, key, value, previous]));
  await mirror.ready;
  await store.kv.put('new', '{');
  const bad = await store.kv.put('a', '{');
  await store.kv.put('b', '2');
  await until('the good value', () => mirror.get('b') === 2);
  expect([...mirror]).toEqual([
    ['a', 1],
    ['b', 2],
  ]);
  expect(errors).toEqual([`new ${bad.revision - 1} SyntaxError`, `a ${bad.revision} SyntaxError`]);
  await store.kv.put('a', '3');
  await store.kv.put('new', '4');
  await until('the repaired values', () => mirror.get('new') === 4);
  expect(changes).toEqual([
    ['put', 'a', 1, undefined],
    ['put', 'b', 2, undefined],
    ['put', 'a', 3, 1],
    ['put', 'new', 4, undefined],
  ]);
});

test('a mirror without an error listener warns once about an undecodable value', async () => {
  const { cluster, client } = await setUp(1);
  const warnings = captureWarnings();
  for (const key of ['good', 'bad', 'worse']) await client.kv.put(key, '1');
  await using mirror = client.mirror('', { decode: (entry) => JSON.parse(entry.text()) as unknown });
  await mirror.ready;
  await until('the watch', () => cluster.node(1).watches === 1);
  await client.kv.put('bad', '{');
  await until('a warning', () => warnings.length === 1);
  expect(warnings[0]?.message).toMatch(/^a mirror cannot decode the value of "bad": SyntaxError: /);
  cluster.node(1).endWatches('REVISION_COMPACTED');
  await until('the next watch', () => cluster.node(1).watches === 1);
  await client.kv.put('good', '2');
  await until('the good value', () => mirror.get('good') === 2);
  expect([...mirror.values()]).toEqual([1, 2, 1]);
  await client.kv.delete('bad');
  await until('the deletion', () => !mirror.has('bad'));
  expect(warnings).toHaveLength(1);
});

test('a mirror does not start with an invalid value, and names its key', async () => {
  await using store = memoryStore();
  await store.kv.put('n/a', '{');
  await using mirror = store.mirror('n/', { decode: (entry): unknown => JSON.parse(entry.text()) });
  await expect(mirror.ready).rejects.toThrow('the value of "n/a" is invalid: SyntaxError');
  expect(() => mirror.get('n/a')).toThrow('"n/a"');
});

test('a mirror warns and recovers after a denial, and its reads throw once it has stopped for good', async () => {
  const { cluster, client } = await setUp(1);
  const node = cluster.node(1);
  const warnings = captureWarnings();
  await using mirror = client.mirror('', { decode: (entry) => entry.text() });
  await mirror.ready;
  await until('the watch', () => node.watches === 1);
  node.endWatches('DENIED');
  await client.kv.put('a', '1');
  await until('the recovery', () => mirror.get('a') === '1' && node.watches === 1);
  expect(warnings).toMatchObject([{ code: 'KVORUM_MIRROR_STALE' }]);
  node.endWatches('BAD_REQUEST');
  const failure = (await mirror.ended) as Error;
  for (const read of [() => mirror.get('a'), () => mirror.has('a'), () => mirror.size, () => [...mirror]])
    expect(read).toThrow(failure);
});

test('a mirror rereads every key if the store was restored from an older copy', async () => {
  const { cluster, client } = await setUp(1);
  const node = cluster.node(1);
  await client.kv.put('a', '1');
  await using mirror = client.mirror('');
  await mirror.ready;
  await until('the watch', () => node.watches === 1);
  const changes: string[] = [];
  mirror.onChange(({ kind, key }) => changes.push(`${kind} ${key}`));
  node.endWatches('REVISION_FUTURE');
  await until('the key', () => changes.length === 1);
  expect(changes).toEqual(['put a']);
  await client.kv.put('b', '1');
  await until('the next change', () => mirror.has('b'));
});

test('an error thrown by a listener is uncaught, and does not stop the mirror', async () => {
  const before = process.listeners('uncaughtException');
  const errors: unknown[] = [];
  process.removeAllListeners('uncaughtException').on('uncaughtException', (error) => errors.push(error));
  onTestFinished(() => {
    process.removeAllListeners('uncaughtException');
    for (const listener of before) process.on('uncaughtException', listener);
  });
  await using store = memoryStore();
  await using mirror = store.mirror('');
  const seen: string[] = [];
  const wrong = new Error('a fault of the program');
  mirror.onChange(() => {
    throw wrong;
  });
  mirror.onChange(({ key }) => seen.push(key));
  await store.kv.put('a', '1');
  await store.kv.put('b', '1');
  await until('both changes', () => seen.length === 2 && errors.length === 2);
  expect(errors).toEqual([wrong, wrong]);
});

test('a mirror stops when its client closes', async () => {
  const store = memoryStore();
  const mirror = store.mirror('');
  const other = store.mirror('');
  await mirror.ready;
  await store.close();
  expect(await mirror.ended).toBeUndefined();
  await other.close();
});

test('replacing the keys of a mirror reports exactly the differences', async () => {
  const puts = fc.uniqueArray(
    fc.record({ key: fc.constantFrom('a', 'b', 'c', 'd'), modRevision: fc.nat(3) }),
    {
      selector: ({ key }) => key,
    },
  );
  await fc.assert(
    fc.property(puts, puts, (before, after) => {
      const mirrored = new MirroredKeys<number>();
      const named = (list: typeof before) => list.map((each) => ({ ...each, entry: each.modRevision }));
      mirrored.replace(named(before), 4);
      const changes = mirrored.replace(named(after), 8);
      const shown = new Map([...mirrored.keys].map(([key, { entry }]) => [key, entry]));
      expect(shown).toEqual(new Map(after.map(({ key, modRevision }) => [key, modRevision])));
      const unchanged = before.filter(({ key, modRevision }) =>
        after.some((each) => each.key === key && each.modRevision === modRevision),
      );
      const touched = new Set([...before, ...after].map(({ key }) => key)).size;
      expect(changes).toHaveLength(touched - unchanged.length);
      expect(mirrored.revision).toBe(8);
    }),
  );
});

test('a mirror that is closed before it is ready reports CLOSED', async () => {
  const { client } = await setUp();
  const mirror = client.mirror('a/');
  await mirror.close();
  await expect(mirror.ready).rejects.toMatchObject({ code: 'CLOSED' });
});
