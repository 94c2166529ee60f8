import { once } from 'node:events';
import { expect, test } from 'vitest';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';

const YEAR_MS = 365 * 86_400_000;
const INSTANCE = { service: 'api', address: '10.0.0.1', port: 80 };

test('advance renews what running clients hold, but not what the store itself holds', async () => {
  await using store = memoryStore({ time: 'virtual' });
  for (const [id, client] of Object.entries({ own: store, other: store.connect() })) {
    await client.kv.put(id, '', { lease: await client.leases.grant({ ttlMs: 60_000 }) });
    await client.locks.mutex(id).lock({ ttlMs: 60_000 });
    await client.registry.register({ ...INSTANCE, id });
  }
  store.advance(YEAR_MS);
  expect((await store.kv.range({ prefix: '' })).entries).toMatchObject([{ key: 'other' }]);
  expect(await store.locks.list()).toMatchObject([{ name: 'other' }]);
  expect(await store.registry.lookup('api')).toMatchObject([{ id: 'other', status: 'passing' }]);
});

test('a paused client sends and sees nothing, and then continues in order', async () => {
  await using store = memoryStore({ time: 'virtual' });
  const client = store.connect();
  const mirror = client.mirror('', { decode: (entry) => entry.text() });
  await mirror.ready;
  client.pause();
  const writes = [client.kv.put('a', '1'), client.kv.put('a', '2')];
  await store.kv.put('b', '');
  await store.settled();
  expect([mirror.size, await store.kv.get('a')]).toEqual([0, undefined]);
  client.resume();
  await Promise.all([...writes, client.kv.put('a', '3')]);
  await store.settled();
  expect(Object.fromEntries(mirror)).toEqual({ a: '3', b: '' });
});

test('a crash fails the waiting calls, stops the workers, and leaves a running job to its visibility timeout', async () => {
  await using store = memoryStore({ time: 'virtual' });
  const job = defineJob('mail');
  const client = store.connect();
  const signals: AbortSignal[] = [];
  const working = client.job(job).work((_, { signal }) => (signals.push(signal), new Promise(() => {})));
  await store.job(job).send({});
  await store.settled();
  client.pause();
  const write = client.kv.put('late', '');
  client.crash();
  await expect(write).rejects.toMatchObject({ code: 'CLOSED' });
  await working.done;
  await client.close();
  expect([signals[0]?.aborted, await store.kv.get('late')]).toEqual([true, undefined]);
  const attempts: number[] = [];
  void store
    .connect()
    .job(job)
    .work((_, { attempt }) => void attempts.push(attempt));
  await store.settled();
  expect(attempts).toEqual([]);
  store.advance(60_000);
  await store.settled();
  expect(attempts).toHaveLength(1);
});

test('closing a further client leaves the store open, and closing the store ends its clients', async () => {
  const store = memoryStore();
  const [paused, other] = [store.connect(), store.connect()];
  void paused.locks.shards('tenants', 2).run(({ signal }) => once(signal, 'abort'));
  await store.settled();
  paused.pause();
  await paused.close();
  expect(await other.locks.list()).toEqual([]);
  const lease = await other.leases.grant({ ttlMs: 60_000 });
  await store.close();
  expect(lease.signal.aborted).toBe(true);
  await expect(other.kv.get('a')).rejects.toMatchObject({ code: 'CLOSED' });
  expect(() => store.connect()).toThrow('the store is closed');
});

test('a mirror of a service follows its instances, also through an upgrade of the store', async () => {
  await using store = memoryStore({ time: 'virtual' });
  const [reader, crashing] = [store.connect(), store.connect()];
  await crashing.registry.register({ ...INSTANCE, id: 'a' });
  const all = reader.registry.mirror('api');
  const passing = reader.registry.mirror('api', { passingOnly: true });
  const changes: string[] = [];
  all.onChange(({ key, value }) => changes.push(`${key} ${value?.status}`));
  await all.ready;
  await store.upgrade([]);
  await reader.registry.register({ ...INSTANCE, id: 'b' });
  await reader.registry.register({ ...INSTANCE, service: 'api-2', id: 'c' });
  crashing.crash();
  store.advance(15_000);
  await store.settled();
  expect([[...all.keys()], [...passing.keys()]]).toEqual([['a', 'b'], ['b']]);
  store.advance(60_000);
  await store.settled();
  expect(changes).toEqual(['a passing', 'b passing', 'a critical', 'a undefined']);
});

test('a mirror of a service reads every page of its instances', async () => {
  await using store = memoryStore({ time: 'virtual' });
  await Promise.all(Array.from({ length: 1_001 }, () => store.registry.registerOnce(INSTANCE)));
  const mirror = store.registry.mirror('api');
  await mirror.ready;
  expect(mirror.size).toBe(1_001);
});
