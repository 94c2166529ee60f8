import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Client } from '../../../src/client/client.ts';
import { op } from '../../../src/client/txn/operations.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';

const CONFIG = { prefix: 'config/' };
const state = fc.dictionary(
  fc.constantFrom('config/a', 'config/b', 'config/c'),
  fc.constantFrom('1', '2', ''),
  { noNullPrototype: true },
);

async function publish(client: Client, values: Readonly<Record<string, string>>): Promise<number> {
  await client.kv.deleteRange(CONFIG);
  const puts = Object.entries(values).map(([key, value]) => op.put(key, value));
  return (
    await client
      .txn()
      .do([...puts, op.put('other', '')])
      .commit()
  ).revision;
}

async function stored(client: Client, revision: number): Promise<Record<string, string>> {
  const { entries } = await client.kv.range(CONFIG, { revision });
  return Object.fromEntries(entries.map((entry) => [entry.key, entry.text()]));
}

test('of concurrent rollbacks, each is applied whole or not at all, and a mirror sees no mixture', async () => {
  await fc.assert(
    fc.property(fc.array(state, { minLength: 2, maxLength: 4 }), async (states) => {
      await using store = memoryStore();
      await store.past.keepPrefix('config/', { revisionsMax: 100 });
      const revisions: number[] = [];
      for (const values of states) revisions.push(await publish(store, values));
      const last = revisions.at(-1)!;
      await store.past.compact(last);
      await using mirror = store.mirror('config/', { decode: (entry) => entry.text() });
      await mirror.ready;
      const seen: object[] = [];
      mirror.onChange(() => seen.push(Object.fromEntries(mirror)));
      const { differences } = await store.past.diff(CONFIG, revisions[0]!);
      const results = await Promise.all(revisions.map((revision) => store.past.rollback(CONFIG, revision)));
      expect(results[0]).toMatchObject({ kind: 'replaced', differences: { length: differences.length } });
      for (const [at, result] of results.entries())
        if (result.kind === 'replaced') expect(await stored(store, result.revision)).toEqual(states[at]);
      const { revision } = await store.kv.read('other');
      const writes = results.filter((result) => result.kind === 'replaced' && result.differences.length > 0);
      expect(revision).toBe(last + writes.length);
      for (const values of seen) expect(states).toContainEqual(values);
    }),
    { numRuns: 30 },
  );
});

test('a rollback conflicts with any put or deletion after its condition', async () => {
  await using store = memoryStore();
  for (const keys of [CONFIG, 'config/a'])
    for (const change of [() => store.kv.put('config/a', '3'), () => store.kv.delete('config/a')]) {
      const good = await publish(store, { 'config/a': '1' });
      const ifRevision = await publish(store, { 'config/a': '2' });
      const { revision } = await change();
      expect(await store.past.rollback(keys, good, { ifRevision })).toEqual({
        kind: 'conflict',
        since: ifRevision,
      });
      expect(await store.past.rollback(keys, good, { ifRevision: revision })).toMatchObject({
        revision: revision + 1,
      });
    }
});

test('a rollback refuses expiring keys, internal keys and unset arguments', async () => {
  await using store = memoryStore();
  const good = await publish(store, { 'config/a': '1' });
  await store.kv.put('config/a', '2');
  const { revision } = await store.kv.put('config/b', '', { ttlMs: 60_000 });
  await expect(store.past.rollback(CONFIG, good)).rejects.toThrow('"config/b" has or had a TTL');
  for (const keys of [{ prefix: '' }, { prefix: 'kv' }, 'kvorum/a', {}, { prefix: 'a', to: 'b' }, undefined])
    await expect(store.past.rollback(keys as never, good)).rejects.toMatchObject({ outcome: 'not-applied' });
  await expect(store.past.rollback(CONFIG, undefined as never)).rejects.toMatchObject({
    code: 'BAD_REQUEST',
  });
  expect((await store.kv.read('other')).revision).toBe(revision);
});

test('a rollback refuses a key that has the wanted value, but would expire', async () => {
  await using store = memoryStore();
  const good = await publish(store, { 'config/a': '1' });
  const { revision: expiring } = await store.kv.put('config/a', '1', { ttlMs: 60_000 });
  for (const keys of [CONFIG, 'config/a'])
    await expect(store.past.rollback(keys, good)).rejects.toThrow('"config/a" has or had a TTL');
  await store.kv.put('config/b', '');
  expect(await store.past.rollback(CONFIG, expiring)).toMatchObject({ differences: [{ key: 'config/b' }] });
});

test('get reads every put that the history lists, and a refusal names the oldest revision', async () => {
  await using store = memoryStore();
  const { revision: good } = await store.kv.put('a', 'good');
  const { revision: oldest } = await store.kv.put('other', '');
  await store.past.compact(oldest);
  await store.kv.put('a', 'bad');
  for await (const change of store.past.history('a'))
    expect((await store.kv.get('a', { revision: change.revision }))?.text()).toBe(change.text());
  expect(await store.past.oldestRevision('a')).toBe(oldest);
  await expect(store.kv.get('a', { revision: good - 1 })).rejects.toMatchObject({
    code: 'REVISION_COMPACTED',
    advice: expect.stringContaining(`revision ${oldest} or later`),
  });
});

test('the revisions of a kept prefix are listed page by page, with their times', async () => {
  await using store = memoryStore({ time: 'virtual' });
  await expect(store.past.revisions('ä/').next()).rejects.toThrow('is not kept');
  await store.past.keepPrefix('ä/', { revisionsMax: 10 });
  const expected: object[] = [];
  for (const key of ['ä/x/1', 'ä/y', 'ä/x/2']) {
    store.advance(1000);
    const { revision } = await store.kv.put(key, '');
    const changes = [{ kind: 'put', key }];
    if (key !== 'ä/y')
      expected.unshift({ revision, wallMs: store.now().getTime(), user: 'anonymous', changes, count: 1 });
  }
  const listed: object[] = [];
  for await (const each of store.past.revisions('ä/x/', { pageSize: 1 })) listed.push(each);
  expect(listed).toEqual(expected);
  expect(await store.past.prefixes()).toMatchObject([
    { prefix: 'ä/', revisions: 3, floor: await store.past.keptFloor('ä/') },
  ]);
});

test('a rollback records its target or its message, also under a fence', async () => {
  await using store = memoryStore();
  await store.past.keepPrefix('config/', { revisionsMax: 10 });
  const one = await publish(store, { 'config/a': '1' });
  const two = await publish(store, { 'config/a': '2' });
  const newest = async () => (await store.past.history('config/a').next()).value?.author;
  await store.past.rollback(CONFIG, one);
  expect(await newest()).toMatchObject({ user: 'anonymous', message: `Roll back to revision ${one}` });
  await using held = await store.locks.mutex('deploy').lock();
  await store.past.rollback(CONFIG, two, { message: '😀'.repeat(500), fence: held.fence });
  expect((await newest())?.message).toBe('😀'.repeat(500));
  for (const message of ['', 'x'.repeat(501)])
    await expect(store.past.rollback(CONFIG, one, { message })).rejects.toThrow('1 to 500 characters');
});

test.each([
  ['size', { revisionsMax: 100, bytesMax: 2 ** 20 }],
  ['count', { revisionsMax: 1 }],
])(
  'a rollback in parts keeps its target beyond the limit of the %s, until another change',
  async (_, limits) => {
    await using store = memoryStore();
    await store.past.keepPrefix('config/', limits);
    const keys = ['config/a', 'config/b', 'config/c'];
    const good = await publish(store, Object.fromEntries(keys.map((key) => [key, 'x'.repeat(500_000)])));
    await store.past.compact(await publish(store, {}));
    for (const key of keys) await store.past.rollback(key, good);
    expect([await store.kv.count(CONFIG), await store.past.keptFloor('config/')]).toEqual([3, good]);
    await store.kv.put('config/d', '');
    expect(await store.past.keptFloor('config/')).toBeGreaterThan(good);
  },
);

test('a rollback does not revive a key that has expired, or whose lease was revoked', async () => {
  await using store = memoryStore({ time: 'virtual' });
  const lease = await store.leases.grant({ ttlMs: 600_000 });
  await store.kv.put('config/ttl', '', { ttlMs: 1_000 });
  const { revision } = await store.kv.put('config/lease', '', { lease });
  store.advance(1_000);
  await lease.revoke();
  expect((await store.kv.get('config/lease', { revision }))?.lease).toBe(lease.id);
  for (const key of ['config/ttl', 'config/lease'])
    await expect(store.past.rollback(key, revision)).rejects.toThrow('has or had a TTL');
});
