import { onTestFinished } from 'vitest';
import { SeededRandom } from '../../src/lib/base/seeded-random.ts';
import type { NodeLimits, NodeSettings } from '../../src/node/config.ts';
import { FaultNetwork, type Link } from '../stress/faults/fault-network.ts';
import { freePorts } from '../support/free-ports.ts';
import { InProcessCluster } from './in-process-cluster.ts';

export interface ProxiedCluster {
  readonly cluster: InProcessCluster;
  readonly network: FaultNetwork;
  /** The nodes' own addresses, which no fault affects. */
  readonly listen: readonly string[];
  readonly start: (id: number, settings?: Partial<NodeSettings>) => Promise<unknown>;
}

/** Creates a cluster whose nodes and clients communicate through fault proxies. It stops after the test. */
export async function proxiedCluster(
  count: number,
  limits: Partial<NodeLimits> = {},
): Promise<ProxiedCluster> {
  const cluster = await InProcessCluster.create(count, limits);
  const network = new FaultNetwork(new SeededRandom(1));
  const ports = await freePorts(count);
  const listen = ports.map((port) => `127.0.0.1:${port}`);
  for (const { id, address } of cluster.members)
    await network.add({ id, address, listen: listen[id - 1] ?? '' });
  onTestFinished(async () => {
    await cluster[Symbol.asyncDispose]();
    await network.close();
  });
  return {
    cluster,
    network,
    listen,
    start: (id, settings) => cluster.startNode(id, { listen: listen[id - 1]!, ...settings }),
  };
}

/** The links from and to one of three nodes. */
export function linksOf(id: number): readonly Link[] {
  return [1, 2, 3]
    .filter((other) => other !== id)
    .flatMap((other): Link[] => [
      [id, other],
      [other, id],
    ]);
}
