import { expect, test } from 'vitest';
import { kindOfBody } from '../../../src/client/calls/call.ts';
import { StoppedClock } from '../../support/stopped-clock.ts';
import { setUp } from '../fixture.ts';
import type { Fault, ScriptedCluster } from '../scripted-cluster.ts';

const TTL_MS = 3_000;

/** Runs each action when the first request of its kind arrives. */
function onFirst(cluster: ScriptedCluster, actions: Record<string, () => Fault | void>): void {
  const left = new Map(Object.entries(actions));
  cluster.fault = (frame) => {
    const kind = kindOfBody('body' in frame ? frame.body : undefined) ?? '';
    const action = left.get(kind);
    left.delete(kind);
    return action?.() ?? undefined;
  };
}

test('a lease whose grant took longer than its TTL is valid when it is handed out', async () => {
  using clock = StoppedClock.ofClients();
  const { cluster, client } = await setUp(1);
  onFirst(cluster, { grant: () => clock.advance(TTL_MS) });
  expect((await client.leases.grant({ ttlMs: TTL_MS })).signal.aborted).toBe(false);
});

test('a lease that expired before its grant arrived is granted again', async () => {
  using clock = StoppedClock.ofClients();
  const { cluster, client } = await setUp(1);
  onFirst(cluster, {
    grant: () => clock.advance(TTL_MS),
    'keep-alive': () => void (cluster.timeMs += 2 * TTL_MS),
  });
  const lease = await client.leases.grant({ ttlMs: TTL_MS, id: 7n });
  expect(lease.signal.aborted).toBe(false);
  expect(await lease.timeToLive()).toEqual({ ttlMs: TTL_MS, leftMs: TTL_MS });
});

test('if the first renewal fails, a valid lease is handed out, and a lost one has an unknown outcome', async () => {
  using clock = StoppedClock.ofClients();
  const { cluster, client } = await setUp(1);
  onFirst(cluster, { grant: () => clock.advance(TTL_MS), 'keep-alive': () => 'DENIED' });
  await expect(client.leases.grant({ ttlMs: TTL_MS })).rejects.toMatchObject({ outcome: 'unknown' });
  onFirst(cluster, { grant: () => clock.advance(TTL_MS / 2), 'keep-alive': () => 'DENIED' });
  expect((await client.leases.grant({ ttlMs: TTL_MS })).signal.aborted).toBe(false);
});

test('with a TTL below the response time, a grant still resolves, and tryLock times out', async () => {
  using clock = StoppedClock.ofClients();
  const { cluster, client } = await setUp(1);
  cluster.fault = () => {
    clock.advance(10);
    return undefined;
  };
  expect((await client.leases.grant({ ttlMs: 5 })).signal.aborted).toBe(true);
  await expect(client.locks.mutex('m').tryLock({ ttlMs: 5 })).rejects.toMatchObject({ code: 'TIMEOUT' });
});

test.each(['grant', 'acquire'])(
  'tryLock returns a held lock although its %s outlasts the TTL',
  async (kind) => {
    using clock = StoppedClock.ofClients();
    const { cluster, client } = await setUp(1);
    onFirst(cluster, { [kind]: () => clock.advance(TTL_MS) });
    expect((await client.locks.mutex('m').tryLock({ ttlMs: TTL_MS }))?.signal.aborted).toBe(false);
  },
);

test('tryLock takes a new lease if the first one ends while its session opens', async () => {
  using clock = StoppedClock.ofClients();
  const { cluster, client } = await setUp(1);
  onFirst(cluster, {
    requests: () => {
      clock.advance(100);
      return 'ignore';
    },
  });
  expect((await client.locks.mutex('m').tryLock({ ttlMs: 100 }))?.signal.aborted).toBe(false);
});

test('a TTL counts from the first attempt of the grant, not from its wait in the queue or its retry', async () => {
  using clock = StoppedClock.ofClients();
  const { cluster, client } = await setUp(1, { inFlightMax: 1 });
  const startMs = clock.nowMs;
  onFirst(cluster, {
    put: () => clock.advance(500),
    grant: () => {
      clock.advance(100);
      return 'cut-after';
    },
  });
  const [, lease] = await Promise.all([client.kv.put('key', ''), client.leases.grant({ ttlMs: 60_000 })]);
  expect(lease.renewedMs - startMs).toBe(500);
});
