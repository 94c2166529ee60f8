import type { ClusterObservation, ClusterState } from '../src/client/cluster/cluster-state.ts';
import { evaluateCluster } from '../src/client/cluster/evaluate-cluster.ts';
import { StoreError } from '../src/lib/base/errors.ts';
import type { NodeId } from '../src/lib/base/flavor.ts';
import type { ProcessState } from '../src/lib/platform/process-identity.ts';
import type { NodeStatus } from '../src/wire/client-frames.ts';

/** State of a node's process, and the status that the node itself reports. */
export interface NodeReport {
  readonly id: NodeId;
  /** `host:port` at which other nodes and clients reach the node. */
  readonly address: string;
  readonly process: ProcessState | 'elsewhere';
  /** Process id; undefined if the node has no process. */
  readonly pid: number | undefined;
  /** Status that the node reports; undefined if it does not respond. */
  readonly status: NodeStatus | undefined;
  /** The node's role in the leader's member list; undefined if no leader was queried. */
  readonly member?: 'voter' | 'learner' | 'removed';
}

/**
 * Evaluates the state of a local cluster from the reports on its nodes.
 *
 * @param options - pass `isLocal: false` if the reports may include stopped nodes that are no longer members
 */
export function evaluateLocalCluster(
  reports: readonly NodeReport[],
  { isLocal = true }: Pick<ClusterObservation, 'isLocal'> = {},
): ClusterState {
  const members = reports
    .filter(({ member }) => member !== 'removed')
    .map(({ id, address, member }) => {
      return { id, address, role: member === 'learner' ? 'learner' : 'voter' } as const;
    });
  const unreachable = new StoreError('UNREACHABLE', 'the node does not respond');
  return evaluateCluster({
    reports: reports.map(({ address: endpoint, status }) =>
      status === undefined ? { endpoint, error: unreachable } : { endpoint, status },
    ),
    members,
    isLocal,
  });
}

/** Returns the leader that a majority of the voters follows. */
export function reportedLeader(reports: readonly NodeReport[]): NodeId | undefined {
  return evaluateLocalCluster(reports).leader?.id;
}
