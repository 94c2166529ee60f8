import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { until } from '../../support/until.ts';
import { linksOf, proxiedCluster } from '../proxied-cluster.ts';

const NO_TIMEOUT = { electionTicksMin: 1_000_000, electionTicksMax: 2_000_000 };

test('resets cause no election, and refused connections cause one without an election timeout', async () => {
  const { cluster, network, start } = await proxiedCluster(3, { handshakeMs: 60_000 });
  // Only node 1 has a timeout. Once node 2 leads, an election needs node 3 to notice the failure.
  await Promise.all([start(1, { tickMs: 50 }), start(2, NO_TIMEOUT), start(3, NO_TIMEOUT)]);
  await using client = connect(cluster.address(1), { timeoutMs: 60_000 });
  await client.kv.put('a', 'first');
  await client.leader.transfer(2);
  const { term } = cluster.nodes.get(2)!.status();

  for (let round = 0; round < 3; round++) {
    cluster.events.length = 0;
    const count = network.reset(linksOf(2));
    await until('all links are up again', () => cluster.logged('peer up').length >= count);
    await client.kv.put('a', 'after a reset');
  }
  expect(cluster.nodes.get(2)!.status()).toMatchObject({ role: 'leader', term });

  network.inject([...linksOf(2), ['client', 2]], { cut: true });
  await client.kv.put('a', 'after the failover');
  expect(cluster.nodes.get(3)!.status().term).toBeGreaterThan(term);
});
