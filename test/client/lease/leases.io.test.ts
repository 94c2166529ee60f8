import { expect, test } from 'vitest';
import type { Lease } from '../../../src/client/lease/lease.ts';
import { KEEP_ALIVES_MAX } from '../../../src/core/machine/store/keys/lease-requests.ts';
import { StoppedClock } from '../../support/stopped-clock.ts';
import { until } from '../../support/until.ts';
import { clientOf, LEADERLESS, setUp, take } from '../fixture.ts';
import type { ScriptedCluster } from '../scripted-cluster.ts';

/** TTL of the leases on a stopped clock. It is short because their timers are real. */
const TTL_MS = 150;

/** Returns the bodies of the lease commands of this kind that the nodes have received. */
function sent(cluster: ScriptedCluster, kind: string): readonly { readonly ids?: readonly string[] }[] {
  return cluster.seen.flatMap(({ frame }) =>
    frame.kind === 'command' &&
    frame.machine === 'kvorum-lease' &&
    (frame.body as { readonly kind: string }).kind === kind
      ? [frame.body as { readonly ids?: readonly string[] }]
      : [],
  );
}

/** Advances the clock until the lease is due, and waits for its renewal. */
async function untilRenewed(clock: StoppedClock, lease: Lease): Promise<void> {
  clock.advance(TTL_MS / 3);
  await until('a renewal', () => lease.renewedMs === clock.nowMs);
}

test('a key is deleted when its TTL expires, and the event gives the reason', async () => {
  const { cluster, client } = await setUp(1);
  const events = client.watch({ key: 'a' });
  await client.kv.put('a', '1', { ttlMs: 1_000 });
  expect(await client.kv.get('a')).toMatchObject({ expires: true, lease: undefined });
  expect(await client.kv.timeToLive('a')).toEqual({ leftMs: 1_000, lease: undefined });
  cluster.timeMs = 600;
  await client.kv.put('a', '2', { keepTtl: true });
  expect(await client.kv.timeToLive('a')).toEqual({ leftMs: 400, lease: undefined });
  expect(await client.kv.touch('a', { ttlMs: 900 })).toBe(true);
  cluster.timeMs = 1_500;
  await client.kv.put('b', '');
  expect(await client.kv.get('a')).toBeUndefined();
  expect(await client.kv.touch('a', { ttlMs: 900 })).toBe(false);
  expect(await client.kv.timeToLive('a')).toBeUndefined();
  const received = await take(events, 3);
  expect(received.map(({ kind, expired }) => [kind, expired])).toEqual([
    ['put', false],
    ['put', false],
    ['delete', true],
  ]);
});

test("a put clears a key's TTL, and a conditional put can set it", async () => {
  const { client } = await setUp(1);
  const { revision } = await client.kv.put('a', '1', { ttlMs: 1_000 });
  await client.kv.compareAndSet('a', { modRevision: revision }, '2', { ttlMs: 2_000 });
  expect(await client.kv.timeToLive('a')).toEqual({ leftMs: 2_000, lease: undefined });
  await client.kv.put('a', '3');
  expect(await client.kv.timeToLive('a')).toEqual({ leftMs: undefined, lease: undefined });
  expect(await client.kv.get('a')).toMatchObject({ expires: false, lease: undefined });
});

test('a lease keeps its keys until it is revoked', async () => {
  const { client } = await setUp(1);
  const lease = await client.leases.grant({ ttlMs: 60_000 });
  expect(lease.id > 0n).toBe(true);
  await client.kv.put('a', '1', { lease });
  await client.kv.put('ä', '1', { lease: lease.id });
  expect((await client.kv.get('a'))?.lease).toBe(lease.id);
  expect(await client.kv.timeToLive('a')).toEqual({ leftMs: 60_000, lease: lease.id });
  expect(await lease.keys()).toEqual(['a', 'ä']);
  expect(await lease.timeToLive()).toEqual({ ttlMs: 60_000, leftMs: 60_000 });
  expect(await client.leases.list()).toMatchObject([{ id: lease.id, ttlMs: 60_000, keys: 2 }]);
  expect(lease.signal.aborted).toBe(false);
  await lease.revoke();
  expect(lease.signal.reason).toMatchObject({ code: 'LEASE_GONE' });
  expect(await client.kv.count({ prefix: '' })).toBe(0);
  expect(await lease.timeToLive()).toBeUndefined();
  expect(await client.leases.revoke(lease.id)).toEqual({ existed: false, keys: 0 });
  expect(await client.leases.keepAlive(lease.id)).toBeUndefined();
  await expect(client.kv.put('a', '1', { lease })).rejects.toMatchObject({
    code: 'LEASE_GONE',
    outcome: 'not-applied',
  });
});

// etcd#22123: after a failure, a second call did nothing and reported success.
test('a failed revocation can be retried', async () => {
  const { cluster, client } = await setUp(1);
  const lease = await client.leases.grant({ ttlMs: 60_000 });
  await client.kv.put('a', '1', { lease });
  cluster.leader = undefined;
  await expect(lease.revoke({ timeoutMs: 20 })).rejects.toMatchObject(LEADERLESS);
  cluster.leader = 1;
  await lease.revoke();
  expect(await client.kv.get('a')).toBeUndefined();
  const { length } = sent(cluster, 'revoke');
  await lease.revoke();
  expect(sent(cluster, 'revoke')).toHaveLength(length);
});

test('lease ids are signed 64-bit integers, and an id in use is rejected', async () => {
  const { client } = await setUp(1);
  const ids = [1n, 2n ** 63n - 1n, -1n, -(2n ** 63n)];
  for (const id of ids) expect((await client.leases.grant({ ttlMs: 9_000, id })).id).toBe(id);
  expect((await client.leases.list()).map(({ id }) => id)).toEqual([1n, 2n ** 63n - 1n, -(2n ** 63n), -1n]);
  await expect(client.leases.grant({ ttlMs: 9_000, id: 1n })).rejects.toMatchObject({ code: 'LEASE_EXISTS' });
  for (const id of [0n, 2n ** 63n, 1 as unknown as bigint])
    await expect(client.leases.grant({ ttlMs: 9_000, id })).rejects.toMatchObject({ code: 'BAD_REQUEST' });
});

test('an invalid TTL is rejected, and nothing is written', async () => {
  const { client } = await setUp(1);
  const wrong = [0, -1, 1.5, Number.NaN, Infinity, 9_000_000_000_001];
  for (const ttlMs of wrong) {
    await expect(client.kv.put('a', '1', { ttlMs })).rejects.toMatchObject({ code: 'BAD_REQUEST' });
    await expect(client.kv.touch('a', { ttlMs })).rejects.toMatchObject({ code: 'BAD_REQUEST' });
    await expect(client.leases.grant({ ttlMs })).rejects.toMatchObject({ code: 'BAD_REQUEST' });
  }
  const both = client.kv.put('a', '1', { ttlMs: 5, keepTtl: true });
  await expect(both).rejects.toMatchObject({ code: 'BAD_REQUEST' });
  expect(await client.kv.get('a')).toBeUndefined();
  const hundredYearsMs = 100 * 365 * 24 * 3_600_000;
  await client.kv.put('a', '1', { ttlMs: hundredYearsMs });
  expect(await client.kv.timeToLive('a')).toMatchObject({ leftMs: hundredYearsMs });
  expect((await client.leases.grant({ ttlMs: hundredYearsMs })).signal.aborted).toBe(false);
});

test('one command renews all leases of a client', async () => {
  using clock = StoppedClock.ofClients();
  const { cluster, client } = await setUp(1);
  const grants = Array.from({ length: 300 }, () => client.leases.grant({ ttlMs: TTL_MS }));
  const leases = await Promise.all(grants);
  for (let round = 0; round < 2; round++) await untilRenewed(clock, leases[0]!);
  const [first, second] = sent(cluster, 'keep-alive');
  expect(first?.ids).toHaveLength(leases.length);
  expect(second?.ids).toHaveLength(leases.length);
  expect(leases.some(({ signal }) => signal.aborted)).toBe(false);
  expect(leases.length).toBeLessThan(KEEP_ALIVES_MAX);
});

test('concurrent manual renewals share one command', async () => {
  const { cluster, client } = await setUp(1);
  const ids = Array.from({ length: 20 }, (_, at) => BigInt(at + 1));
  for (const id of ids.slice(1)) await client.leases.grant({ ttlMs: 60_000, id });
  const wrong = client.leases.keepAlive(2n ** 64n);
  const renewed = Promise.all(ids.map((id) => client.leases.keepAlive(id)));
  await expect(wrong).rejects.toMatchObject({ code: 'BAD_REQUEST' });
  expect(await renewed).toEqual([undefined, ...ids.slice(1).map(() => 60_000)]);
  expect(sent(cluster, 'keep-alive')).toHaveLength(1);
});

test('a lease that another client revoked is lost, and never renewed again', async () => {
  using clock = StoppedClock.ofClients();
  const { cluster, client } = await setUp(1);
  const lease = await client.leases.grant({ ttlMs: TTL_MS, id: 7n });
  const other = await client.leases.grant({ ttlMs: TTL_MS });
  const { signal } = lease;
  await clientOf(cluster.endpoints).leases.revoke(lease.id);
  await untilRenewed(clock, other);
  expect(signal.reason).toMatchObject({ code: 'LEASE_GONE' });
  const renewals = sent(cluster, 'keep-alive').length;
  for (let round = 0; round < 2; round++) await untilRenewed(clock, other);
  expect(
    sent(cluster, 'keep-alive')
      .slice(renewals)
      .map(({ ids }) => ids?.length),
  ).toContain(1);
  expect(
    sent(cluster, 'keep-alive')
      .slice(renewals)
      .every(({ ids }) => ids?.length === 1),
  ).toBe(true);
  expect(other.signal.aborted).toBe(false);
  // The id may belong to another client by now.
  await clientOf(cluster.endpoints).leases.grant({ ttlMs: 9_000, id: 7n });
  await lease.revoke();
  expect(await client.leases.timeToLive(7n)).toBeDefined();
});

test('a client that gets no responses treats its lease as lost before the cluster expires it', async () => {
  using clock = StoppedClock.ofClients();
  const { cluster, client } = await setUp(1);
  const lease = await client.leases.grant({ ttlMs: TTL_MS });
  const { signal } = lease;
  await untilRenewed(clock, lease);
  const expiresMs = clock.nowMs + TTL_MS;
  cluster.fault = ({ kind }) => (kind === 'command' ? 'ignore' : undefined);
  clock.advance(TTL_MS / 3);
  await until('a renewal without a response', () => sent(cluster, 'keep-alive').length === 2);
  expect(signal.aborted).toBe(false);
  clock.advance(expiresMs - 1 - clock.nowMs);
  await until('the loss', () => signal.aborted);
  expect(signal.reason).toMatchObject({ code: 'LEASE_GONE' });
  cluster.fault = () => undefined;
});

test('leases are renewed across a failover', async () => {
  using clock = StoppedClock.ofClients();
  const { cluster, client } = await setUp(3);
  const lease = await client.leases.grant({ ttlMs: TTL_MS });
  await untilRenewed(clock, lease);
  cluster.leader = 2;
  for (let round = 0; round < 4; round++) await untilRenewed(clock, lease);
  expect(lease.signal.aborted).toBe(false);
});

test('clients send few renewals during an outage, and a closed client abandons its leases', async () => {
  const { cluster, client } = await setUp(1);
  const leases = await Promise.all(Array.from({ length: 50 }, () => client.leases.grant({ ttlMs: 1_500 })));
  cluster.fault = (frame) => (frame.kind === 'command' ? 'TOO_BUSY' : undefined);
  await until('the loss', () => leases.every(({ signal }) => signal.aborted));
  expect(sent(cluster, 'keep-alive').length).toBeLessThan(30);
  cluster.fault = () => undefined;
  const last = await client.leases.grant({ ttlMs: 60_000 });
  await client.close();
  expect(last.signal.aborted).toBe(true);
});
