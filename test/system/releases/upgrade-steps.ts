import { builtCommit } from '../../../bench/targets/built-commit.ts';
import type { Client } from '../../../src/client/client.ts';
import type * as kvorum from '../../../src/index.ts';
import type { NodeId } from '../../../src/lib/base/flavor.ts';
import { PROTOCOL_VERSION } from '../../../src/lib/base/version.ts';
import { until } from '../../support/until.ts';
import type { BurstLoad } from '../processes/burst-load.ts';
import type { ProcessCluster } from '../processes/process-cluster.ts';
import { RELEASES } from './releases.ts';

/** Starts all nodes with a release, and waits until they run at its version. Returns that release's library. */
export async function startRelease(cluster: ProcessCluster, commit: string): Promise<typeof kvorum> {
  const { program, library } = await builtCommit(commit);
  cluster.local.program = program;
  await cluster.local.start();
  await reach(cluster, RELEASES.find((release) => release.commit === commit)!.protocol);
  return (await import(library)) as typeof kvorum;
}

/** Stops all nodes, starts them with this release, and waits for the switch. */
export async function upgradeAllAtOnce(cluster: ProcessCluster): Promise<void> {
  await cluster.local.stop();
  cluster.local.program = undefined;
  await cluster.local.start();
  await reach(cluster, PROTOCOL_VERSION);
}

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
