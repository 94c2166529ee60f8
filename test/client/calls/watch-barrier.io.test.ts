import { expect, test } from 'vitest';
import { until } from '../../support/until.ts';
import { clientOf, setUp } from '../fixture.ts';
import type { ScriptedCluster } from '../scripted-cluster.ts';

function refuseWatches(cluster: ScriptedCluster, key = 'a'): void {
  cluster.fault = (frame) => (frame.kind === 'watch' && frame.key === key ? 'TOO_BUSY' : undefined);
}

function countFrames(cluster: ScriptedCluster, kind: string): number {
  return cluster.seen.filter(({ frame }) => frame.kind === kind).length;
}

test('after a refusal of a watch, later writes and reads wait until it has started', async () => {
  const { cluster, client } = await setUp();
  refuseWatches(cluster);
  const watch = client.watch({ key: 'a' });
  const calls = [client.kv.put('a', 'first'), client.kv.get('a'), client.kv.get('a', { from: 1 })];
  await until('three refusals', () => countFrames(cluster, 'watch') >= 3);
  expect(countFrames(cluster, 'command') + countFrames(cluster, 'query')).toBe(0);
  cluster.fault = () => undefined;
  await Promise.all(calls);
  expect((await watch.next()).value?.text()).toBe('first');
});

test('a call that waits for a watch keeps its deadline, and is not sent afterwards', async () => {
  const { cluster, client } = await setUp();
  refuseWatches(cluster);
  const watch = client.watch({ key: 'a' });
  await client.ready();
  const late = client.kv.put('a', '', { timeoutMs: 50 });
  await expect(late).rejects.toMatchObject({ code: 'TIMEOUT', outcome: 'not-applied' });
  const waiting = client.kv.put('a', '');
  await watch.return();
  await waiting;
  expect(cluster.version('a')).toBe(1);
});

test('renewals and stale reads pass the calls that wait for a watch', async () => {
  const { cluster, client } = await setUp();
  const lease = await client.leases.grant({ ttlMs: 600_000 });
  const { id } = await client.registry.registerOnce({ service: 's', address: '127.0.0.1', port: 1 });
  await client.queue('q').send('work');
  const [message] = await client.queue('q').receive();
  refuseWatches(cluster);
  const watch = client.watch({ key: 'a' });
  const waiting = client.kv.put('a', '');
  expect(await client.leases.keepAlive(lease.id)).toBe(600_000);
  expect(await client.registry.heartbeat('s', id)).toMatchObject({ known: true });
  expect(await message?.extend(600_000)).toBe(true);
  expect(await client.kv.get('a', { consistency: 'stale' })).toBeUndefined();
  expect(await client.kv.get('a', { consistency: 'stale', from: 'any' })).toBeUndefined();
  await Promise.all([watch.return(), waiting]);
});

test('a call waits neither for a later watch, nor for one that has a start revision or is never iterated', async () => {
  const { cluster, client } = await setUp();
  refuseWatches(cluster);
  client.watch({ key: 'b' });
  client.watch({ key: 'a', fromRevision: 1 });
  client.watch({ key: 'a', withState: true });
  const written = client.kv.put('b', '');
  client.watch({ key: 'a' });
  await written;
  expect(cluster.version('b')).toBe(1);
});

test('a watch that is denied, or too large to send, fails and holds up no call', async () => {
  const { cluster, client } = await setUp();
  cluster.fault = ({ kind }) => (kind === 'watch' ? 'DENIED' : undefined);
  const denied = client.watch({ key: 'a' });
  const large = client.watch({ key: 'a'.repeat(20_000_000) });
  await client.kv.put('a', '');
  await expect(denied.next()).rejects.toMatchObject({ code: 'DENIED' });
  await expect(large.next()).rejects.toMatchObject({ code: 'FRAME_TOO_LARGE' });
});

test('calls behind a watch keep their order, and need no more of the queue than without it', async () => {
  const { cluster, client } = await setUp(1, { queueMax: 2 });
  await client.kv.put('a', '');
  client.watch({ key: 'a' });
  await Promise.all(Array.from({ length: 20 }, (_, at) => client.kv.put('a', String(at))));
  expect((await clientOf(cluster.endpoints).kv.get('a'))?.text()).toBe('19');
});

test("a heartbeat does not pass its instance's status at the barrier", async () => {
  const { registry } = (await setUp(1)).client;
  await registry.registerOnce({ service: 'api', id: 'a', address: '10.0.0.1', port: 80, ttlMs: 600_000 });
  await using _ = registry.watch();
  await Promise.all([registry.heartbeat('api', 'a', { status: 'critical' }), registry.heartbeat('api', 'a')]);
  expect(await registry.lookup('api')).toMatchObject([{ status: 'passing' }]);
});
