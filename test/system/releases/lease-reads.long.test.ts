/** Lease reads in clusters that mix this build with the last release. */

import { expect, test } from 'vitest';
import { builtCommit } from '../../../bench/targets/built-commit.ts';
import * as current from '../../../src/index.ts';
import { linksOf, proxiedCluster } from '../../node/proxied-cluster.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { RawClient } from '../processes/raw-client.ts';
import { RELEASES } from './releases.ts';

const LEASE_READ = {
  kind: 'query',
  machine: 'kv',
  body: { kind: 'get', key: 'a' },
  consistency: 'lease',
} as const;

test.each(['old new new', 'old old new', 'new old old', 'new new old', 'new new new'])(
  'of the nodes %s, the first serves no stale lease read under resets and partitions',
  async (releases) => {
    const previous = (await import((await builtCommit(RELEASES.at(-1)!.commit)).library)) as typeof current;
    const { cluster, network, listen } = await proxiedCluster(3);
    const { members, nodes } = cluster;
    for (const [at, release] of releases.split(' ').entries()) {
      const { startNode, nodeConfig } = release === 'old' ? previous : current;
      // Longer ticks make a lease outlast a premature failover, even on a slow host.
      const settings = { id: at + 1, clusterId: 'mixed', tickMs: 30, members, listen: listen[at]! };
      nodes.set(at + 1, await startNode(nodeConfig({ ...settings, directory: temporaryDirectory() })));
    }
    await using writer = current.connect(cluster.address(2), { timeoutMs: 60_000 });
    let { revision } = await writer.kv.put('a', 'first');
    const reader = await RawClient.connect(listen[0]!);
    let requests = 0;
    /** Returns whether node 1 has served a lease read, which must include the last write. */
    const serves = async (): Promise<boolean> => {
      const request = ++requests;
      reader.send({ ...LEASE_READ, request });
      const response = await until('a response', () => reader.responseTo(request));
      if (response.kind === 'result') expect(response.revision).toBeGreaterThanOrEqual(revision);
      return response.kind === 'result';
    };

    for (const fault of [{ cut: true }, { stalled: true }]) {
      await until('node 1 leads', () =>
        writer.leader.transfer(1).then(
          () => true,
          () => false,
        ),
      );
      await until('a lease read', serves);
      network.reset(linksOf(1));
      ({ revision } = await writer.kv.put('a', 'after the reset'));
      await until('a lease read', serves);

      const heals = [network.inject(linksOf(1), fault), network.inject([['client', 1]], { cut: true })];
      ({ revision } = await writer.kv.put('a', 'in the majority'));
      expect(await serves()).toBe(false);
      for (const heal of heals) heal();
    }
    reader.close();
  },
);
