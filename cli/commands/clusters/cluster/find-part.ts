import { ClusterError } from '../../../../cluster/cluster-error.ts';
import { dirFlag } from '../../../../cluster/dir-flag.ts';
import type { LocalCluster } from '../../../../cluster/local-cluster.ts';
import type { LocalPart } from '../../../../cluster/local-part.ts';
import { MemberReports } from '../../../../cluster/member-reports.ts';
import { reportedLeader } from '../../../../cluster/node-report.ts';
import type { NodeId } from '../../../../src/lib/base/flavor.ts';
import { nodesNamed } from '../../../input/node-name.ts';

/**
 * Finds the process identified by a name such as `leader`, `2`, `n2`, `127.0.0.1:7402`, `consul` or `shop-1`.
 *
 * @param parts - the processes that the command accepts
 * @throws ClusterError `no-leader` if there is currently no leader, `bad-request` for any other unknown name
 */
export async function findPart(
  cluster: LocalCluster,
  word: string,
  parts: readonly LocalPart[] = cluster.parts,
): Promise<LocalPart> {
  const name = word === 'leader' ? String(await findLeader(cluster)) : word;
  const known = parts.map((part) => ({ id: part.id, address: part.address(), part }));
  const [found, ...others] = nodesNamed(name, known);
  if (found !== undefined && others.length === 0) return found.part;
  const problem = found === undefined ? `there is no node '${word}'` : `'${word}' matches more than one node`;
  const names = parts.map(({ id }) => id).join(', ');
  throw new ClusterError('bad-request', `${problem}; use leader or one of ${names}`);
}

/** Resolves a name to a node id, like {@link findPart}. Throws ClusterError `no-leader` if no node is running. */
export async function findMember(cluster: LocalCluster, word: string): Promise<NodeId> {
  requireRunning(cluster);
  const nodes = cluster.parts.filter(({ kind }) => kind === 'node');
  return Number((await findPart(cluster, word, nodes)).id);
}

/** Finds a process, like {@link findPart}. Throws ClusterError `not-running` if it has exited. */
export async function findRunningPart(cluster: LocalCluster, word: string): Promise<LocalPart> {
  const found = await findPart(cluster, word);
  if (found.process.state !== 'stopped') return found;
  throw notRunningError(cluster, found);
}

/** Creates the error for a process that has exited. The message includes the command that restarts it. */
export function notRunningError(cluster: LocalCluster, { id, process: { title } }: LocalPart): ClusterError {
  if (cluster.living.length === 0) return new ClusterError('not-running', notRunningMessage(cluster));
  const restart = `npx kvorum cluster restart ${id}${dirFlag({ dir: cluster.directory.path })}`;
  return new ClusterError('not-running', `${title} is not running; \`${restart}\` starts it`);
}

/** Throws ClusterError `no-leader`, with the command that starts the cluster, if no node is running. */
export function requireRunning(cluster: LocalCluster): void {
  if (cluster.living.length === 0) throw new ClusterError('no-leader', notRunningMessage(cluster));
}

/** Returns a message saying that no node of the cluster is running, and how to start the cluster. */
export function notRunningMessage({ directory: { path } }: LocalCluster): string {
  return `the cluster in ${path} is not running; \`npx kvorum cluster start${dirFlag({ dir: path })}\` starts it`;
}

async function findLeader(cluster: LocalCluster): Promise<NodeId> {
  requireRunning(cluster);
  const leader = reportedLeader(await new MemberReports(cluster).read());
  if (leader !== undefined) return leader;
  const message = 'the cluster has no leader now; wait for an election, or name a node by its id';
  throw new ClusterError('no-leader', message);
}
