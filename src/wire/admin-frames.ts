/** Admin requests on `/client` and their responses: listing members, changing membership, and transferring leadership. */

import type { MemberChange } from '../core/raft/configuration.ts';
import type { NodeId } from '../lib/base/flavor.ts';
import type { MemberAddress, RequestId } from './client-frames.ts';

/** Lists the members. Any node responds, with a `members` frame; only the leader knows the other members' progress. */
export interface MemberListFrame {
  readonly kind: 'member-list';
  readonly request: RequestId;
}

/** Applies several membership changes atomically. A `result` frame is sent in response once they have taken effect. */
export interface MemberChangeFrame {
  readonly kind: 'member-change';
  readonly request: RequestId;
  readonly changes: readonly MemberChange[];
}

/**
 * A dry run of `member-change`, which needs only read permission. The response is the error that the change would get, or a
 * `result` frame if it would succeed, perhaps after a wait.
 */
export interface MemberCheckFrame extends Omit<MemberChangeFrame, 'kind'> {
  readonly kind: 'member-check';
}

/**
 * Requests a member slot (a node id in the cluster) as a learner. The response is a `placed` frame. Repeating the
 * request with the same `incarnation`, which identifies the node's data directory, returns the same slot. An empty
 * `incarnation` reserves a slot for the node that later joins from `address`.
 */
export interface JoinFrame {
  readonly kind: 'join';
  readonly request: RequestId;
  /** `host:port` at which the other members reach the node. */
  readonly address: string;
  readonly incarnation: string;
  /** The member that the joining node will later replace. If both have the same address, the replacement is immediate. */
  readonly replaces: NodeId | undefined;
}

/** Transfers leadership. The response is a `result` frame with the new leader's id, sent once that leader is elected. */
export interface LeaderTransferFrame {
  readonly kind: 'leader-transfer';
  readonly request: RequestId;
  /** The voter that should become leader. Undefined: the most up-to-date voter. */
  readonly to: NodeId | undefined;
}

/** Skips a log entry that exceeds the time limit of custom state machines. The `result` frame names the skipped call. */
export interface SkipEntryFrame {
  readonly kind: 'skip-entry';
  readonly request: RequestId;
  readonly index: number;
  /** Whether to skip the entry even if a member cannot confirm that it has not applied it. */
  readonly force: boolean;
}

export type AdminFrame =
  | MemberListFrame
  | MemberChangeFrame
  | MemberCheckFrame
  | JoinFrame
  | LeaderTransferFrame
  | SkipEntryFrame;

/** Replication progress of a member, as the leader sees it. */
export interface MemberProgress {
  readonly state: 'probe' | 'replicate' | 'snapshot';
  readonly matchIndex: number;
  /** Whether the member responded within the current or the previous election timeout. */
  readonly recentlyActive: boolean;
  /**
   * Number of the leader's entries that the member has not applied. Without a report, as when it is down, those that it has
   * not stored. This is only an upper bound while `matchIndex` is 0, because the member has not responded to this leader yet.
   */
  readonly entriesBehind: number;
  /** Whether the member has caught up, so that it can be promoted or take over. */
  readonly caughtUp?: boolean;
  /** Approximate size of the data that the member lacks: log entries, or the state if it needs a snapshot. */
  readonly bytesBehind: number;
  /** Percentage of the snapshot that has arrived; undefined while no snapshot is being sent. */
  readonly snapshotPercent: number | undefined;
}

export interface MemberReport extends MemberAddress {
  /** Id of the member's data directory. Empty while the member's slot is reserved but its node has not joined. */
  readonly incarnation: string;
  /** During joint consensus, `incoming` members vote only in the new configuration, and `outgoing` ones only in the old. */
  readonly role: 'voter' | 'learner' | 'incoming' | 'outgoing';
  /** Replication progress of the member. Undefined unless the responding node is the leader. */
  readonly progress: MemberProgress | undefined;
}

/** A client of a node, as listed by `GET /clients`. */
export interface ConnectedClient {
  /** The client's `name` option. */
  readonly name: string;
  readonly user: string;
  readonly address: string;
}

export interface MembersFrame {
  readonly kind: 'members';
  readonly request: RequestId;
  /** Id of the responding node. Only the leader knows the other members' progress. */
  readonly nodeId: NodeId;
  readonly term: number;
  readonly leader: NodeId | undefined;
  /** True if no membership change is in progress, meaning that the latest configuration is committed. */
  readonly settled: boolean;
  readonly members: readonly MemberReport[];
}

/** The member slot assigned to a node: its cluster, its id and the members. */
export interface MemberSlot {
  readonly clusterId: string;
  readonly id: NodeId;
  readonly members: readonly MemberReport[];
}

/** Response to a `join` frame, with the assigned member slot. */
export interface PlacedFrame {
  readonly kind: 'placed';
  readonly request: RequestId;
  readonly clusterId: string;
  /** The id of the new member. */
  readonly nodeId: NodeId;
  readonly members: readonly MemberReport[];
}

/** Sent to every client when the members or the leader have changed. */
export interface ClusterFrame {
  readonly kind: 'cluster';
  readonly members: readonly MemberAddress[];
  readonly leader: NodeId | undefined;
  /** Set if readers should prefer another node. */
  readonly isSlow?: boolean | undefined;
  /** See `WelcomeFrame.voters`. */
  readonly voters?: readonly NodeId[] | undefined;
}
