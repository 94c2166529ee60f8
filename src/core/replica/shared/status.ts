/** What a replica reports about itself. */

import type { Index, NodeId, Revision } from '../../../lib/base/flavor.ts';
import type { StateLimitCause } from '../../machine/framework/limits.ts';
import type { FailedMigration, MachineStatus } from '../../machine/root/versions/machines-requests.ts';
import type { KeyQuota } from '../../machine/store/quota/quota-requests.ts';
import type { Position } from '../../raft/entry.ts';
import type { RaftMemberStatus } from '../../raft/member-status.ts';
import type { RoleCause } from '../../raft/state.ts';

/** A node whose state differs from that of a majority, or from that of other nodes if no majority agrees. */
export interface Divergence {
  readonly node: NodeId;
  readonly index: Index;
  /** The nodes from which it differs. Set only if no majority agrees. */
  readonly others?: readonly NodeId[];
  /** The record space that differs; one of a custom state machine, if any. */
  readonly space?: string | undefined;
  /** The first key that differs in that space, once `KeySearch` has found it. */
  readonly key?: string | undefined;
}

/** Size of a state. */
export interface StateSize {
  readonly records: number;
  /** See `RecordTree.bytes`. */
  readonly bytes: number;
}

/** Progress of a snapshot. */
export interface SnapshotProgress {
  /** The last entry that the snapshot reflects. */
  readonly position: Position;
  readonly done: StateSize;
  readonly total: StateSize;
}

/** Why a node has refused a snapshot, or a chunk of one. */
export interface SnapshotRefusal {
  /** The last entry that the snapshot reflects. */
  readonly index: Index;
  readonly reason: string;
  /** Number of refusals since the node began to need a snapshot. */
  readonly count: number;
}

/** Status of a member, for operators. */
export interface MemberStatus extends RaftMemberStatus {
  /** Progress of the snapshot that the leader is sending to this member. Only on the leader. */
  readonly snapshot?: SnapshotProgress;
}

/** A follower that responds, but does not catch up with the leader. */
export interface Straggler {
  readonly node: NodeId;
  /** How far it is behind: see `whyBehind`. */
  readonly behind: string;
}

/** The part of a node's status that Raft knows. */
export interface RaftStatus {
  readonly id: NodeId;
  readonly role: 'follower' | 'pre-candidate' | 'candidate' | 'leader';
  readonly roleCause: RoleCause;
  readonly term: number;
  readonly leader: NodeId | undefined;
  readonly commitIndex: Index;
  readonly firstIndex: Index;
  readonly lastIndex: Index;
  /** Log entries up to this index may be lost; the node asks its peers for them. Undefined if the stored log is complete. */
  readonly damagedTo: Index | undefined;
  /** Bytes of data in the log's entries. */
  readonly logBytes: number;
}

/** Status of a node, for operators and for health checks. */
export interface ReplicaStatus extends RaftStatus {
  /** The latest protocol version that this node supports. */
  readonly protocol: number;
  /** Protocol version that the cluster runs at, as of the entries applied here. */
  readonly clusterVersion: number;
  readonly appliedIndex: Index;
  /** Nodes whose state differs from that of a majority. This node may be one of them. */
  readonly divergences: readonly Divergence[];
  /** See `Root.timerFailures`. */
  readonly timerFailures: readonly string[];
  readonly revision: Revision;
  readonly compactedRevision: Revision;
  readonly sessions: number;
  /** Number of items of each kind in the store, such as `leases`. */
  readonly counts: Readonly<Record<string, number>>;
  /** Quotas of keys, and how much of them is used. */
  readonly quotas: readonly KeyQuota[];
  /** The custom state machines of this node. */
  readonly machines: readonly MachineStatus[];
  /** Migrations that cannot continue. Only the leader knows them. */
  readonly failedMigrations: readonly FailedMigration[];
  /** Why this node lacks the code to apply further entries; undefined if it has the code. */
  readonly outdatedModule: string | undefined;
  readonly watches: number;
  readonly stateBytes: number;
  /**
   * Fraction of `stateBytesMax` in use, excluding the event history. Above 1, commands that may need more space are
   * rejected.
   */
  readonly stateShare: number;
  /** Number of the HTTP API's idempotency records. */
  readonly idempotencyRecords: number;
  /** Fraction of their budget that those records use. */
  readonly idempotencyShare: number;
  /** For each state machine that has a budget of its own, the fraction that is in use. */
  readonly budgetShares: ReadonlyMap<string, number>;
  /** See `BuiltInMachine.queuesOverBudget`. */
  readonly queuesOverBudget: readonly string[];
  /** Size limit of the store in bytes. `member` is the node with the least memory, if that is the cause or too little. */
  readonly stateLimit: {
    readonly bytes: number;
    readonly cause: StateLimitCause;
    readonly member: NodeId | undefined;
  };
  /** Size of the values that this node holds only on disk, and its limit; undefined unless all voters have values on disk. */
  readonly diskValues?: { readonly bytes: number; readonly bytesMax: number } | undefined;
  /** Memory that this node lacks for its records, in bytes; 0 if they fit. */
  readonly missingMemoryBytes: number;
  /** Whether this node serves commands: it leads, and has applied an entry of its own term. */
  readonly serving: boolean;
  /** Progress of the snapshot that this node is receiving; undefined if there is none. */
  readonly receiving: SnapshotProgress | undefined;
  readonly snapshotRefusal: SnapshotRefusal | undefined;
  /** See `AppliedReports.isFarBehind`. */
  readonly isFarBehind: boolean;
  /** Members of the cluster, as far as this node knows. Only the leader knows their progress. */
  readonly members: readonly MemberStatus[];
  /** Followers that do not catch up. Only the leader knows them. */
  readonly stragglers: readonly Straggler[];
}
