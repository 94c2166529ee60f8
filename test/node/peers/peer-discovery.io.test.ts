import { expect, onTestFinished, test } from 'vitest';
import { PeerDiscovery } from '../../../src/node/peers/peer-discovery.ts';
import { Roster } from '../../../src/node/peers/roster.ts';
import { until } from '../../support/until.ts';
import { InProcessCluster } from '../in-process-cluster.ts';

/** Starts peer discovery for node 1 at its former address, as node 2 of a cluster. */
function discoverAt(
  address: string,
  clusterId: string,
): { rounds: number; updates: number; readonly roster: Roster } {
  const identity = {
    clusterId,
    nodeId: 2,
    address: 'h:2',
    incarnation: 'i2',
    joined: undefined,
    removed: false,
  };
  const peers = new Map([[1, 'i1']]);
  const seen = {
    rounds: 0,
    updates: 0,
    roster: new Roster({ ...identity, peers }, 'h:2', [{ id: 1, address }]),
  };
  const search = new PeerDiscovery({
    clusterId,
    roster: seen.roster,
    up: () => {
      seen.rounds++;
      return [];
    },
    intervalMs: 20,
    timeoutMs: 10_000,
    onAddressFound: () => seen.updates++,
  });
  search.start();
  onTestFinished(() => search.stop());
  return seen;
}

test('a node accepts peer addresses only from its own cluster', async () => {
  await using cluster = await InProcessCluster.start(1);
  await cluster.leader();
  const former = cluster.address(1).replace('127.0.0.1', 'localhost');
  const [own, foreign] = [discoverAt(former, 'test'), discoverAt(former, 'another')];
  await until('the own cluster is believed', () => own.updates > 0);
  const { rounds } = foreign;
  await until('the other one asks again and again', () => foreign.rounds > rounds + 5);
  expect(own.roster.peers).toEqual([{ id: 1, addresses: [former, cluster.address(1)] }]);
  expect(foreign.roster.peers).toEqual([{ id: 1, addresses: [former] }]);
  expect(foreign.updates).toBe(0);
});
