/** Leases and TTLs on real nodes. Each test cites bug reports from users of another store. */

import { expect, test } from 'vitest';
import { type Client, connect } from '../../../src/client/client.ts';
import { until } from '../../support/until.ts';
import { InProcessCluster } from '../in-process-cluster.ts';

function clientOf(cluster: InProcessCluster): Client {
  return connect(
    cluster.members.map(({ address }) => address),
    { timeoutMs: 60_000 },
  );
}

/** Returns a key's remaining TTL, in ms. */
async function leftMs(client: Client, key: string): Promise<number> {
  return (await client.kv.timeToLive(key))?.leftMs ?? 0;
}

// etcd#2508 and #2660: keys were deleted early after an election. etcd#9395: each election reset their TTL.
test('a leader change neither shortens nor resets a TTL', async () => {
  await using cluster = await InProcessCluster.start(3);
  await using client = clientOf(cluster);
  const ttlMs = 3_600_000;
  const lease = await client.leases.grant({ ttlMs });
  const startMs = performance.now();
  await client.kv.put('timed', '1', { ttlMs });
  await client.kv.put('leased', '1', { lease });
  await until('some time has passed', async () => (await leftMs(client, 'timed')) < ttlMs - 200 || undefined);
  const before = await leftMs(client, 'timed');
  await cluster.stop(await cluster.leader());
  const after = await leftMs(client, 'timed');
  expect(after).toBeLessThanOrEqual(before);
  expect(after).toBeGreaterThan(ttlMs - (performance.now() - startMs) * 1.2 - 100);
  expect(await leftMs(client, 'leased')).toBeLessThan(ttlMs - 200);
  expect(lease.signal.aborted).toBe(false);
});

// etcd#9935 and #10686: a lease never expired if its TTL ran out while the cluster could not commit.
test('keys that expire during an outage are deleted after it', async () => {
  await using cluster = await InProcessCluster.start(3);
  await using client = clientOf(cluster);
  const { revision } = await client.kv.put('first', '');
  const events = client.watch({ prefix: '', fromRevision: revision + 1 });
  // Sent together, so that the lease cannot expire before its key is written.
  const [lease] = await Promise.all([
    client.leases.grant({ ttlMs: 1_000, id: 7n }),
    client.kv.put('leased', '1', { lease: 7n }),
    client.kv.put('timed', '1', { ttlMs: 1_000 }),
  ]);
  for (const id of [1, 2]) await cluster.stop(id);
  await until('the client has given up its lease', () => lease.signal.aborted || undefined);
  for (const id of [1, 2]) await cluster.startNode(id);
  const ended = new Set<string>();
  for await (const { key, expired } of events) {
    if (expired) ended.add(key);
    if (ended.size === 2) break;
  }
  expect(await client.leases.list()).toEqual([]);
});
