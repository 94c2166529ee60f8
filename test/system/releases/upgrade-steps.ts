import type { Client } from '../../../src/client/client.ts';
import type { NodeId } from '../../../src/lib/base/flavor.ts';
import { until } from '../../support/until.ts';
import type { BurstLoad } from '../processes/burst-load.ts';
import type { ProcessCluster } from '../processes/process-cluster.ts';

/** Restarts a node with the given executable, and waits until it has caught up. */
export async function change(
  cluster: ProcessCluster,
  id: NodeId,
  program: string | undefined,
): Promise<void> {
  cluster.local.program = program;
  await cluster.local.restart(id);
  const { commitIndex } = await cluster.statusWhere(await cluster.leader(), 'leads', () => true);
  await cluster.statusWhere(id, 'is back', ({ appliedIndex }) => appliedIndex >= commitIndex);
}

/** Waits until every node has reached this cluster version. */
export async function reach(cluster: ProcessCluster, version: number): Promise<void> {
  for (const id of cluster.local.ids)
    await cluster.statusWhere(id, 'goes over', ({ clusterVersion }) => clusterVersion === version);
}

export async function transferTo(cluster: ProcessCluster, client: Client, leader: NodeId): Promise<void> {
  await until(`node ${leader} leads`, async () => {
    await client.leader.transfer(leader).catch(() => undefined);
    return (await cluster.leader()) === leader;
  });
}

export async function moreBatches(bursts: BurstLoad): Promise<void> {
  const { batched } = bursts;
  await until('batches', () => bursts.batched > batched + 10 || bursts.failures.length > 0);
}
