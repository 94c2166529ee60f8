import { expect, test } from 'vitest';
import { until } from '../../support/until.ts';
import { EtcdFixture } from './etcd-fixture.ts';

const base64 = (text: string): string => Buffer.from(text).toString('base64');
const textOf = (value: string): string => Buffer.from(value, 'base64').toString();

test('a lock also waits for holders whose client library acquired it without the lock service', async () => {
  const etcd = await EtcdFixture.start();
  const countLockKeys = async (): Promise<number> =>
    (await etcd.store.kv.range({ prefix: 'job/' })).entries.length;
  // The Go libraries write such a key themselves.
  const lease = await etcd.store.leases.grant({ ttlMs: 60_000 });
  const held = `job/${lease.id.toString(16)}`;
  await etcd.store.kv.put(held, '', { lease: lease.id });
  const steps: string[] = [];
  const second = etcd.json('/v3/lock/lock', { name: base64('job') }).then(({ body }) => {
    steps.push('second');
    return body as { key: string; header: { revision: string } };
  });
  await expect.poll(countLockKeys).toBe(2);
  steps.push('released');
  const lastWrite = await etcd.store.kv.put('guarded', 'by the first holder');
  await etcd.store.kv.delete(held);
  const { key, header } = await second;
  // Clients use this revision as a fencing token.
  expect(Number(header.revision)).toBeGreaterThan(lastWrite.revision);
  expect(steps).toEqual(['released', 'second']);
  expect(textOf(key)).toMatch(/^job\/[0-9a-f]+$/);

  const leaving = new AbortController();
  const third = fetch(new URL('/v3/lock/lock', etcd.server.url), {
    method: 'POST',
    body: JSON.stringify({ name: base64('job') }),
    signal: leaving.signal,
  });
  await expect.poll(countLockKeys).toBe(2);
  leaving.abort();
  await expect(third).rejects.toThrow('aborted');
  await expect.poll(countLockKeys).toBe(1);
  await etcd.json('/v3/lock/unlock', { key });
  expect(await countLockKeys()).toBe(0);
  expect(etcd.bugs).toEqual([]);
});

test('an election has one leader at a time, which observers follow', async () => {
  const etcd = await EtcdFixture.start();
  const name = base64('chair');
  const elect = async (value: string): Promise<object> =>
    (await etcd.json('/v3/election/campaign', { name, value: base64(value) })).body.leader;
  expect((await etcd.json('/v3/election/leader', { name })).body.message).toBe('election: no leader');
  const seen: string[] = [];
  const leaving = new AbortController();
  const watched = fetch(new URL('/v3/election/observe', etcd.server.url), {
    method: 'POST',
    body: JSON.stringify({ name }),
    signal: leaving.signal,
  });
  const reading = (async () => {
    for await (const chunk of (await watched).body!)
      for (const line of Buffer.from(chunk).toString().trim().split('\n'))
        seen.push(textOf(JSON.parse(line).result.kv.value));
  })().catch(() => undefined);

  const ann = await elect('ann');
  await until('observers have the first value', () => seen.length === 1);
  const second = elect('bob');
  await etcd.json('/v3/election/proclaim', { leader: ann, value: base64('ann again') });
  await until('observers have both values', () => seen.length === 2);
  await etcd.json('/v3/election/resign', { leader: ann });
  const bob = await second;
  await until('observers have the next leader', () => seen.length === 3);
  expect(seen).toEqual(['ann', 'ann again', 'bob']);
  const late = await etcd.json('/v3/election/proclaim', { leader: ann, value: base64('ann') });
  expect(late.body.message).toBe('election: not leader');
  await etcd.json('/v3/election/resign', { leader: bob });
  leaving.abort();
  await reading;
  expect(etcd.bugs).toEqual([]);
});
