import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { until } from '../../support/until.ts';
import { linksOf, proxiedCluster } from '../proxied-cluster.ts';

/** One value takes almost three seconds on such a link. */
const SLOW = { bytesPerSecond: 500_000 };
const VALUE = new Uint8Array(1_400_000);

test('puts and gets succeed over a link that needs seconds for them', async () => {
  const { cluster, network, start } = await proxiedCluster(1, { receiptMs: 250 });
  await start(1);
  const lost: string[] = [];
  const client = connect(cluster.address(1), {
    timeoutMs: 120_000,
    pingIntervalMs: 250,
    silenceMaxMs: 2_000,
    onConnection: (event) => {
      if (event.kind === 'disconnected') lost.push(event.reason);
    },
  });
  onTestFinished(() => client.close());
  await client.kv.put('a', 'ready');
  network.inject([['client', 1]], SLOW);
  const keys = ['a', 'b'];
  await Promise.all(keys.map((key) => client.kv.put(key, VALUE)));
  const found = await Promise.all(keys.map((key) => client.kv.get(key)));
  expect(found.map((entry) => entry?.value.length)).toEqual(keys.map(() => VALUE.length));
  expect(lost).toEqual([]);
});

test('a follower catches up over a slow link without losing its connection', async () => {
  const { cluster, network, start } = await proxiedCluster(3, { pingMs: 500, missedPingsMax: 3 });
  await Promise.all([1, 2, 3].map((id) => start(id)));
  const leader = await cluster.leader();
  const late = (leader % 3) + 1;
  await cluster.stop(late);
  const client = connect(cluster.address(leader), { timeoutMs: 60_000 });
  onTestFinished(() => client.close());
  for (let at = 0; at < 3; at++) await client.kv.put(`k${at}`, VALUE);
  network.inject([[leader, late]], SLOW);
  cluster.events.length = 0;
  await start(late);
  const { lastIndex } = cluster.nodes.get(leader)!.status();
  await until('the follower has everything', () => {
    return cluster.nodes.get(late)!.status().appliedIndex >= lastIndex || undefined;
  });
  expect(cluster.logged('peer down')).toEqual([]);
});

test('a value that takes longer than an election timeout to replicate causes no election', async () => {
  const { cluster, network, start } = await proxiedCluster(3);
  await Promise.all(
    [1, 2, 3].map((id) => start(id, { tickMs: 50, electionTicksMin: 40, electionTicksMax: 50 })),
  );
  const leader = await cluster.leader();
  const { term } = cluster.nodes.get(leader)!.status();
  await using client = connect(cluster.address(leader), { timeoutMs: 60_000 });
  network.inject(linksOf(leader), { bytesPerSecond: 300_000, delayMs: 25 });
  await client.kv.put('large', VALUE);
  expect(cluster.nodes.get(leader)!.status()).toMatchObject({ role: 'leader', term });
});

test('a leader is replaced if only its own links are too slow for a value', async () => {
  const { cluster, network, start } = await proxiedCluster(3);
  await Promise.all([1, 2, 3].map((id) => start(id)));
  const leader = await cluster.leader();
  await using client = connect(cluster.address(leader), { timeoutMs: 60_000 });
  network.inject(linksOf(leader), { bytesPerSecond: 10_000 });
  await client.kv.put('large', VALUE);
  expect(await cluster.leader()).not.toBe(leader);
});
