import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import type { ShardScope } from '../../../../src/client/lock/shards/owned-shards.ts';
import type { ShardOptions } from '../../../../src/client/lock/shards/shards.ts';
import { type MemoryStore, memoryStore } from '../../../../src/testing/memory/memory-store.ts';
import { captureWarnings } from '../../../support/capture-output.ts';

const COUNT = 6;
const TTL_MS = 60_000;

function newStore(): MemoryStore {
  const store = memoryStore({ time: 'virtual' });
  onTestFinished(() => store.close());
  return store;
}

/** Starts a member on a client of its own. By default, its function runs until its signal aborts. */
async function start(
  store: MemoryStore,
  id: string,
  options: ShardOptions & { readonly count?: number; readonly work?: (scope: ShardScope) => unknown } = {},
) {
  const { count = COUNT, work = ({ signal }) => once(signal, 'abort'), ...rest } = options;
  const client = store.connect();
  const stop = new AbortController();
  const scopes: ShardScope[] = [];
  const errors: unknown[] = [];
  const onError = (error: unknown, { shard }: { readonly shard: number }) => errors.push({ shard, error });
  const state: { end?: unknown } = {};
  const run = (scope: ShardScope): unknown => (scopes.push(scope), work(scope));
  void client.locks
    .shards('tenants', count)
    .run(run, { id, ttlMs: TTL_MS, signal: stop.signal, onError, ...rest })
    .then(
      () => (state.end = 'left'),
      (error: unknown) => (state.end = error),
    );
  await store.settled();
  const working = () => scopes.filter(({ signal }) => !signal.aborted).map(({ shard }) => shard);
  return { client, stop, scopes, errors, state, working };
}

/** Returns the owners of the shards as one text, with `-` for none. */
async function ownersOf(store: MemoryStore, count = COUNT): Promise<string> {
  await store.settled();
  const owners = await store.locks.shards('tenants', count).owners();
  return Array.from({ length: count }, (_, at) => owners.find(({ shard }) => shard === at)?.id ?? '-').join(
    '',
  );
}

test('members divide the shards evenly, and a leaving member hands its shards over', async () => {
  const store = newStore();
  const a = await start(store, 'a');
  expect(await ownersOf(store)).toBe('aaaaaa');
  const b = await start(store, 'b');
  const c = await start(store, 'c');
  expect(await ownersOf(store)).toBe('aacbbc');
  expect([a.working(), b.working(), c.working()]).toEqual([
    [0, 1],
    [3, 4],
    [2, 5],
  ]);
  expect(await store.leases.list()).toHaveLength(3);
  a.stop.abort();
  expect(await ownersOf(store)).toBe('bccbbc');
  await b.client.close();
  expect(await ownersOf(store)).toBe('cccccc');
  expect([a.state.end, b.state.end, c.state.end]).toEqual(['left', 'left', undefined]);
  expect(await store.leases.list()).toHaveLength(1);
  expect([a.errors, b.errors, c.errors].flat()).toEqual([]);
});

test('a member without a shard stays, and takes over after a crash', async () => {
  const store = newStore();
  const a = await start(store, 'a', { count: 1 });
  await start(store, 'b', { count: 1 });
  store.advance(100 * TTL_MS);
  a.client.crash();
  store.advance(TTL_MS - 1);
  expect(await ownersOf(store, 1)).toBe('a');
  store.advance(1);
  expect(await ownersOf(store, 1)).toBe('b');
  expect([a.working(), a.errors]).toEqual([[], []]);
});

test('the writes of a paused owner are rejected, and it joins again when it resumes', async () => {
  const store = newStore();
  const a = await start(store, 'a');
  const b = await start(store, 'b');
  const { fence, token, shard } = a.scopes[0]!;
  a.client.pause();
  const write = a.client.kv.put('cursor', 'stale', { fence }).catch((error: unknown) => error);
  store.advance(TTL_MS);
  expect(await ownersOf(store)).toBe('bbbbbb');
  expect(b.scopes.find((scope) => scope.shard === shard)?.token).toBeGreaterThan(token);
  a.client.resume();
  expect(await write).toMatchObject({ code: 'LOCK_GONE' });
  expect(await ownersOf(store)).toBe('bbbaaa');
  expect([a.working(), a.errors]).toEqual([[3, 4, 5], []]);
});

test('a shard moves when its function has ended, or stopMs after its signal has aborted', async () => {
  const store = newStore();
  const ends = Array.from({ length: COUNT }, () => Promise.withResolvers<void>());
  const a = await start(store, 'a', { stopMs: 30_000, work: ({ shard }) => ends[shard]!.promise });
  await start(store, 'b');
  expect(a.working()).toEqual([0, 1, 2]);
  expect(await ownersOf(store)).toBe('aaaaaa');
  const owners = await store.locks.shards('tenants', COUNT).owners();
  expect(owners.map(({ movingTo }) => movingTo ?? '-').join('')).toBe('---bbb');
  await a.client.kv.put('cursor', 'last', { fence: a.scopes[3]!.fence });
  ends[3]!.resolve();
  store.advance(29_999);
  expect(await ownersOf(store)).toBe('aaabaa');
  store.advance(1);
  expect(await ownersOf(store)).toBe('aaabbb');
  expect(a.errors).toMatchObject([4, 5].map((shard) => ({ shard, error: { code: 'TIMEOUT' } })));
  await expect(a.client.kv.put('cursor', '', { fence: a.scopes[4]!.fence })).rejects.toMatchObject({
    code: 'LOCK_GONE',
  });
  a.stop.abort();
  ends[0]!.resolve();
  expect(await ownersOf(store)).toBe('baabbb');
  for (const end of ends) end.resolve();
});

test('a failing shard is reported and retried, and its member keeps all its shards', async () => {
  const store = newStore();
  let failures = 3;
  const failure = new Error('the database is down');
  const work = ({ shard, signal }: ShardScope): unknown => {
    if (shard === 2 && failures-- > 0) throw failure;
    return once(signal, 'abort');
  };
  const a = await start(store, 'a', { work });
  for (let retry = 0; retry < 3; retry++) {
    expect(await ownersOf(store)).toBe('aaaaaa');
    store.advance(30_000);
    await store.settled();
  }
  expect(a.errors).toEqual(Array.from({ length: 3 }, () => ({ shard: 2, error: failure })));
  expect(a.working()).toEqual([0, 1, 3, 4, 5, 2]);
});

test('without onError, shards that fail for one cause give one warning', async () => {
  const warnings = captureWarnings();
  const store = newStore();
  void store.locks.shards('tenants', COUNT).run(() => Promise.reject(new Error('no route')));
  await store.settled();
  expect(warnings).toHaveLength(1);
  expect(String(warnings[0])).toContain('shard 0 of "tenants" failed: no route');
});

test('a function that returns early is called again, and its shard stays', async () => {
  const store = newStore();
  const a = await start(store, 'a', { count: 1, work: () => undefined });
  store.advance(1_000);
  expect(await ownersOf(store, 1)).toBe('a');
  expect(a.scopes.length).toBeGreaterThan(1);
  expect([a.working(), a.errors]).toEqual([[], []]);
});

test('another count is refused, also after all members have left', async () => {
  const store = newStore();
  const refusal = { code: 'CONFIG_INVALID', message: expect.stringContaining('have the count 6, not 7') };
  const a = await start(store, 'a');
  expect((await start(store, 'b', { count: 7 })).state.end).toMatchObject(refusal);
  await expect(store.locks.shards('tenants', 7).owners()).rejects.toMatchObject(refusal);
  expect(a.scopes).toHaveLength(COUNT);
  await a.client.close();
  expect((await start(store, 'b', { count: 7 })).state.end).toMatchObject(refusal);
  await store.kv.delete('shards/tenants/assignment');
  await start(store, 'b', { count: 7 });
  expect(await ownersOf(store, 7)).toBe('bbbbbbb');
});

test('a repeated ID waits one TTL of its holder, and is refused only if that holder is alive', async () => {
  const store = newStore();
  const first = await start(store, 'a');
  const twin = await start(store, 'a', { ttlMs: 20_000 });
  store.advance(TTL_MS);
  await store.settled();
  expect(twin.state.end).toBeUndefined();
  store.advance(1);
  await store.settled();
  expect(twin.state.end).toMatchObject({
    code: 'CONFIG_INVALID',
    message: expect.stringContaining('has the id "a"'),
  });
  expect([twin.scopes.length, first.scopes.length]).toEqual([0, COUNT]);
  first.client.crash();
  const successor = await start(store, 'a');
  store.advance(TTL_MS + 1);
  await store.settled();
  expect([successor.state.end, successor.working().length]).toEqual([undefined, COUNT]);
});

test('a drained instance gives up its shards until it passes again, and leaves when it deregisters', async () => {
  const store = newStore();
  await start(store, 'a');
  const service = await store.connect().registry.register({ service: 'api', id: 'b', address: 'b', port: 1 });
  await store.registry.heartbeat('api', 'b', { status: 'draining' });
  const b = await start(store, 'b', { service });
  expect([await ownersOf(store), b.scopes]).toEqual(['aaaaaa', []]);
  await store.registry.heartbeat('api', 'b', { status: 'passing' });
  expect(await ownersOf(store)).toBe('aaabbb');
  await store.registry.heartbeat('api', 'b', { status: 'draining' });
  expect(await ownersOf(store)).toBe('aaaaaa');
  await store.registry.heartbeat('api', 'b', { status: 'passing' });
  expect(await ownersOf(store)).toBe('aaabbb');
  await service.close();
  expect([await ownersOf(store), b.state.end]).toEqual(['aaaaaa', 'left']);
});

test('members recover from a broken lock, a revoked lease and deleted keys', async () => {
  const store = newStore();
  const a = await start(store, 'a');
  await start(store, 'b');
  await store.locks.break('shards/tenants/1');
  expect([await ownersOf(store), a.working()]).toEqual(['aaabbb', [0, 2, 1]]);
  await store.leases.revoke((await store.kv.get('shards/tenants/members/a'))!.lease!);
  expect((await ownersOf(store)).split('').sort().join('')).toBe('aaabbb');
  await store.kv.deletePrefix('shards/');
  expect((await ownersOf(store)).split('').sort().join('')).toBe('aaabbb');
  expect(a.errors).toEqual([]);
});

test('names with slashes do not share keys', async () => {
  const store = newStore();
  for (const name of ['a', 'a/members', 'a%2Fmembers'])
    void store.locks.shards(name, 2).run(({ signal }) => once(signal, 'abort'), { id: name });
  await store.settled();
  for (const name of ['a', 'a/members', 'a%2Fmembers'])
    expect(await store.locks.shards(name, 2).owners()).toMatchObject([{ id: name }, { id: name }]);
});

test('the shard of a key is fixed by its SHA-256, and wrong arguments are refused', async () => {
  const { locks } = newStore();
  const shards = locks.shards('tenants', 4_096);
  // SHA-256 of "abc" begins with ba7816bf.
  expect([shards.of('abc'), shards.of(Buffer.from('abc'))]).toEqual([0x6_bf, 0x6_bf]);
  expect([shards.of(17), shards.of(17n)]).toEqual([shards.of('17'), shards.of('17')]);
  for (const key of [undefined, null, Number.NaN, {}])
    expect(() => shards.of(key as never)).toThrow(/the key/);
  for (const count of [0, 1.5, 4_097, '4', undefined])
    expect(() => locks.shards('tenants', count as never)).toThrow(/from 1 to 4096/);
  for (const options of [{ id: '' }, { id: undefined }, { ttlMs: 0 }, { stopMs: -1 }, { service: 'api' }])
    await expect(shards.run(() => undefined, options as never)).rejects.toMatchObject({
      code: 'BAD_REQUEST',
    });
});

test('a function that ends on its signal is never late, and a crashed member reports nothing', async () => {
  const store = newStore();
  const leaving = await start(store, 'a');
  const crashing = await start(store, 'b', { work: () => new Promise(() => undefined) });
  leaving.stop.abort();
  crashing.client.crash();
  store.advance(TTL_MS);
  await store.settled();
  expect([leaving.state.end, crashing.state.end]).toEqual(['left', 'left']);
  expect([leaving.errors, crashing.errors]).toEqual([[], []]);
});
