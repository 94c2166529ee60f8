import { onTestFinished } from 'vitest';
import { SeededRandom } from '../../src/lib/base/seeded-random.ts';
import { InProcessCluster } from '../node/in-process-cluster.ts';
import { FaultNetwork } from '../stress/faults/fault-network.ts';
import { freePorts } from '../support/free-ports.ts';

export const IDS: readonly number[] = [1, 2, 3];

export interface ProxiedCluster {
  readonly cluster: InProcessCluster;
  readonly network: FaultNetwork;
  readonly endpoints: readonly string[];
  /** Holds back all bytes from and to a node, as if it were paused. Returns a function that resumes it. */
  readonly pause: (id: number) => () => void;
}

/** Starts three nodes behind fault proxies, which are closed at the end of the test. */
export async function startProxiedCluster(): Promise<ProxiedCluster> {
  const cluster = await InProcessCluster.create(IDS.length);
  const network = new FaultNetwork(new SeededRandom(1));
  onTestFinished(async () => {
    await cluster[Symbol.asyncDispose]();
    await network.close();
  });
  const ports = await freePorts(IDS.length);
  for (const { id, address } of cluster.members) {
    const listen = `127.0.0.1:${ports[id - 1]}`;
    await network.add({ id, address, listen });
    await cluster.startNode(id, { listen, tickMs: 20 });
  }
  const pause = (id: number): (() => void) => {
    const peers = IDS.flatMap((other) => [[id, other] as const, [other, id] as const]);
    return network.inject([['client', id], ...peers], { stalled: true });
  };
  return { cluster, network, endpoints: IDS.map((id) => cluster.address(id)), pause };
}
