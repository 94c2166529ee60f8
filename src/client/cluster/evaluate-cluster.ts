/** The only module that evaluates a cluster's health. Views, alerts and commands only display the result. */

import { errorMessage, StoreError } from '../../lib/base/errors.ts';
import type { NodeId } from '../../lib/base/flavor.ts';
import type { NodeStatus } from '../../wire/client-frames.ts';
import { ONE_CLUSTER_ADVICE } from '../connections/endpoint-survey.ts';
import { isRefusal } from '../connections/refused-client.ts';
import { distinctNodes, type NodeReport } from '../fetch-all-statuses.ts';
import type {
  ClusterObservation,
  ClusterState,
  EvaluatedNode,
  Leader,
  Member,
  NodeCondition,
} from './cluster-state.ts';

/** Determines a cluster's leader, the state of each node, and any cluster-wide error. */
export function evaluateCluster(observation: ClusterObservation): ClusterState {
  const { reports, members } = observation;
  const clusters = clustersOf(reports);
  // Nodes of a different cluster may have the same ids. The cluster with the most nodes is the one evaluated.
  const [[clusterId] = []] = [...clusters].toSorted(([, one], [, other]) => other.length - one.length);
  const statuses = new Map<NodeId, NodeStatus>();
  for (const report of reports)
    if ('status' in report && report.status.clusterId === clusterId)
      statuses.set(report.status.nodeId, report.status);
  const leader = findLeader(observation, statuses);
  const isAlive = ({ id, progress }: Member): boolean =>
    statuses.has(id) || (leader !== undefined && (id === leader.id || progress?.recentlyActive === true));
  const nodes = distinctNodes(reports).map((report): EvaluatedNode => {
    if ('error' in report) return evaluateUnresponsive(report, members, isAlive);
    const { status } = report;
    const isForeign = status.clusterId !== clusterId;
    const member = isForeign ? undefined : members?.find(({ id }) => id === status.nodeId);
    const isRemoved = !isForeign && members !== undefined && member === undefined;
    const condition = isForeign
      ? 'foreign'
      : isRemoved
        ? 'removed'
        : evaluateResponding(status, member, leader);
    const role = isRemoved ? 'removed' : member?.role === 'learner' ? 'learner' : status.role;
    return { ...report, name: `n${status.nodeId}`, condition, member, role, error: undefined };
  });
  const voters = members?.filter(({ role }) => role !== 'learner') ?? [];
  const missing = voters.filter((voter) => !isAlive(voter));
  // A node that responds to this host adds nothing to the quorum while it is partitioned from the leader.
  const idle = nodes.filter(({ condition }) => condition === 'cut-off' || condition === 'forming');
  const voting = voters.filter((voter) => isAlive(voter) && !idle.some(({ member }) => member === voter));
  return {
    leader,
    clusterId,
    nodes,
    respondingCount: nodes.filter(({ status }) => status !== undefined).length,
    members,
    isAtRisk: voting.length <= Math.floor(voters.length / 2) + 1,
    fault:
      clusters.size === 0
        ? noResponseError({ nodes })
        : clusters.size > 1
          ? mixedClustersError(clusters)
          : leader === undefined
            ? noLeaderError(voters, missing, nodes)
            : undefined,
  };
}

function evaluateResponding(
  { role, leader }: NodeStatus,
  member: Member | undefined,
  clusterLeader: Leader | undefined,
): NodeCondition {
  if (role === 'forming') return 'forming';
  // In a one-way partition, the node still follows the leader, but the leader receives none of its responses.
  const isCutOff = leader === undefined || member?.progress?.recentlyActive === false;
  return clusterLeader !== undefined && isCutOff ? 'cut-off' : 'well';
}

function evaluateUnresponsive(
  { endpoint, error: reason, nodeId }: Extract<NodeReport, { readonly error: unknown }>,
  members: ClusterObservation['members'],
  isAlive: (member: Member) => boolean,
): EvaluatedNode {
  const message = errorMessage(reason);
  const error = reason instanceof StoreError ? reason : new StoreError('UNREACHABLE', message);
  const member = members?.find(({ address }) => address === endpoint);
  const conditions: readonly (readonly [NodeCondition, boolean])[] = [
    ['refusing', isRefusal(error) || error.reason === 'provisional-denial'],
    ['unknown', members !== undefined && member === undefined],
    ['awaited', member?.incarnation === ''],
    ['out-of-reach', member !== undefined && isAlive(member)],
    ['hanging', error.code === 'TIMEOUT'],
  ];
  const [condition] = conditions.find(([, isSo]) => isSo) ?? ['silent' as const];
  const id = members === undefined ? nodeId : member?.id;
  const name = id === undefined ? undefined : `n${id}`;
  return { endpoint, name, condition, member, role: undefined, status: undefined, error };
}

/** Returns the endpoints of the responding nodes, by cluster id. */
function clustersOf(reports: readonly NodeReport[]): ReadonlyMap<string, readonly string[]> {
  const clusters = new Map<string, string[]>();
  for (const report of reports) {
    if ('error' in report) continue;
    const { clusterId } = report.status;
    clusters.set(clusterId, [...(clusters.get(clusterId) ?? []), report.endpoint]);
  }
  return clusters;
}

/** Explains why no node has reported its status. A refusal takes precedence, since that node is reachable. */
export function noResponseError({ nodes }: Pick<ClusterState, 'nodes'>): StoreError {
  const refusal = nodes.find(
    ({ condition, error }) => condition === 'refusing' || error?.code === 'CLUSTER_MISMATCH',
  );
  const message =
    nodes.length === 1 ? 'the node does not respond' : `none of the ${nodes.length} nodes responds`;
  return refusal?.error ?? new StoreError('UNREACHABLE', message, { reason: 'no-status' });
}

function mixedClustersError(clusters: ReadonlyMap<string, readonly string[]>): StoreError {
  const descriptions = Array.from(clusters, ([id, endpoints]) => `${endpoints.join(', ')} to ${id}`);
  const message = `the nodes belong to different clusters: ${descriptions.join('; ')}`;
  return new StoreError('CLUSTER_MISMATCH', message, { advice: ONE_CLUSTER_ADVICE });
}

/** Creates the NO_LEADER error. Its advice mentions `kvorum recover`, which can lose writes, only if the quorum is lost. */
function noLeaderError(
  voters: readonly Member[],
  missing: readonly Member[],
  nodes: readonly EvaluatedNode[],
): StoreError {
  // A node that refuses this client is running, and may be part of a quorum.
  const { endpoint, error } = nodes.find(({ condition }) => condition === 'refusing') ?? {};
  if (error !== undefined) {
    const message = `no leader is known, and ${endpoint} cannot be asked: ${error.message}`;
    return new StoreError('NO_LEADER', message, { advice: error.advice });
  }
  const names = missing.map(({ id, address }) => `n${id} at ${address}`).join(', ');
  const advice =
    missing.length * 2 < voters.length || voters.length === 0
      ? 'Wait for an election; if this persists, check the links between the nodes.'
      : `No quorum is reachable from here. Start the missing nodes: ${names}. Only if their disks are permanently lost, see \`npx kvorum recover --help\`.`;
  return new StoreError('NO_LEADER', 'the cluster has no leader', { advice });
}

/**
 * Finds the leader of the newest term that any node reports; undefined unless a majority of the voters may be following
 * it. A deposed leader that has not noticed its successor is ignored, since its term is older. The leader, or some of
 * its followers, may be unreachable from this host.
 *
 * @param statuses - statuses of this cluster's responding nodes
 */
function findLeader(
  { reports, members, isLocal = false }: ClusterObservation,
  statuses: ReadonlyMap<NodeId, NodeStatus>,
): Leader | undefined {
  const isMember = (id: NodeId): boolean => members?.some((member) => member.id === id) ?? true;
  const [newest] = [...statuses.values()]
    .filter(({ nodeId, leader }) => leader !== undefined && isMember(nodeId))
    .toSorted((one, other) => other.term - one.term);
  if (newest?.leader === undefined) return undefined;
  const { leader: id, term } = newest;
  const mayFollow = (voter: Pick<Member, 'id'>): boolean => {
    const voterStatus = statuses.get(voter.id);
    // Assumes that unreachable remote nodes follow the leader, which would step down without a quorum (check quorum).
    return voterStatus === undefined ? !isLocal : voterStatus.leader === id && voterStatus.term === term;
  };
  const unresponsive = reports
    .filter((report) => 'error' in report)
    .map(() => ({ id: 0, role: 'voter' }) as const);
  const known = members ?? [
    ...Array.from(statuses.keys(), (each) => ({ id: each, role: 'voter' }) as const),
    ...unresponsive,
  ];
  // During a membership change (joint consensus), a leader needs a majority of both the old and the new members.
  const isFollowed = (['incoming', 'outgoing'] as const).every((leftOut) => {
    const voters = known.filter(({ role }) => role !== 'learner' && role !== leftOut);
    return 2 * voters.filter(mayFollow).length > voters.length;
  });
  const status = statuses.get(id);
  return isFollowed && (!isLocal || status !== undefined) ? { id, term, status } : undefined;
}
