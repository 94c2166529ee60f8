import type { StoreError } from '../../lib/base/errors.ts';
import type { NodeId } from '../../lib/base/flavor.ts';
import type { ConnectedClient, MemberReport } from '../../wire/admin-frames.ts';
import type { NodeStatus } from '../../wire/client-frames.ts';
import type { NodeReport } from '../fetch-all-statuses.ts';

export type { ConnectedClient, NodeStatus };

/** What is known about a member. Only the leader knows the replication progress. */
export type Member = Pick<MemberReport, 'id' | 'address' | 'role'> &
  Partial<Pick<MemberReport, 'incarnation' | 'progress'>>;

/** The reports of all nodes at one point in time, and the member list. */
export interface ClusterObservation {
  readonly reports: readonly NodeReport[];
  /** Members of the cluster. Undefined if no node lists them. */
  readonly members?: readonly Member[] | undefined;
  /** Whether all nodes run on this host. If so, a node that this host cannot reach is unreachable for its peers too. */
  readonly isLocal?: boolean;
}

/**
 * State of a node, derived from all reports together:
 * - `well`: it responds, and follows the leader if there is one;
 * - `cut-off`: it responds, but cannot reach the leader;
 * - `out-of-reach`: the other nodes can reach it, but this host cannot;
 * - `silent`: it accepts no connection;
 * - `hanging`: it does not respond in time;
 * - `refusing`: it is running, but refuses to report its status to this caller;
 * - `awaited`: it has a reserved member slot, but has not joined yet;
 * - `forming`: it is not yet in the cluster;
 * - `removed`: it is no longer in the cluster;
 * - `foreign`: it belongs to a different cluster;
 * - `unknown`: nothing responds at this address, and no member has this address.
 */
export type NodeCondition =
  | 'well'
  | 'cut-off'
  | 'out-of-reach'
  | 'silent'
  | 'hanging'
  | 'refusing'
  | 'awaited'
  | 'forming'
  | 'removed'
  | 'foreign'
  | 'unknown';

export interface EvaluatedNode {
  readonly endpoint: string;
  /** See `NodeReport`. */
  readonly relayedBy?: string;
  /** Name such as `n1`; undefined if it is not known. */
  readonly name: string | undefined;
  readonly condition: NodeCondition;
  /** The node's entry in the member list. Undefined if the node is not a member, or if no node lists the members. */
  readonly member: Member | undefined;
  /** Role of the node in the cluster. Undefined if the node does not report its status. */
  readonly role: NodeStatus['role'] | 'learner' | 'removed' | undefined;
  readonly status: NodeStatus | undefined;
  /** The error that occurred while fetching the status. */
  readonly error: StoreError | undefined;
}

/** Human-readable description of each problem, to be printed after the node's name. */
export const PROBLEMS: { readonly [Condition in NodeCondition]?: string } = {
  'cut-off': 'cannot reach the leader',
  'out-of-reach': 'does not respond here, though the other nodes hear from it',
  silent: 'does not respond',
  hanging: 'does not respond',
  refusing: 'refuses to report its status',
  awaited: 'has not joined yet',
  forming: 'is forming',
  removed: 'is removed',
};

/** Whether a node is down, hangs, or is partitioned from the leader. All three cost the cluster that node's vote. */
export function hasFailed({ condition }: EvaluatedNode): boolean {
  return condition === 'silent' || condition === 'hanging' || condition === 'cut-off';
}

/** Whether the leader hears from a member, but has found that it has not caught up. */
export function isCatchingUp({ progress }: Pick<Member, 'progress'>): boolean {
  return progress?.recentlyActive === true && !(progress.caughtUp ?? progress.state === 'replicate');
}

export interface Leader {
  readonly id: NodeId;
  readonly term: number;
  /** Status of the leader. Undefined if this host cannot reach the leader although other nodes can. */
  readonly status: NodeStatus | undefined;
}

/** State of a cluster, derived from the reports of its nodes. */
export interface ClusterState {
  /** Node that a majority of the voters follows. Without one, nothing can be written. */
  readonly leader: Leader | undefined;
  /** Id of the cluster. Undefined if no node responds. */
  readonly clusterId: string | undefined;
  readonly nodes: readonly EvaluatedNode[];
  /** Number of nodes that report their status. */
  readonly respondingCount: number;
  /** Members of the cluster. Undefined if no node lists them. */
  readonly members: readonly Member[] | undefined;
  /** Whether one more voter failure would lose the quorum and stop all writes. */
  readonly isAtRisk: boolean;
  /** A cluster-wide error, or the reason why the caller cannot evaluate the cluster. Undefined if there is none. */
  readonly fault: StoreError | undefined;
}
