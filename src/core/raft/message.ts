import type { Index, NodeId, Term } from '../../lib/base/flavor.ts';
import type { Entry, Position } from './entry.ts';

/** Fields of every message between nodes. */
export interface Envelope {
  readonly from: NodeId;
  readonly to: NodeId;
  /** Term of the sender. A pre-vote request and a granted pre-vote instead carry the term that the candidate would enter. */
  readonly term: Term;
}

/** Candidate to voter: would you vote for me in `term`? The receiver stores nothing (pre-vote; thesis, section 9.6). */
export interface PreVoteRequest extends Envelope {
  readonly kind: 'pre-vote-request';
  /** Position of the candidate's last entry (Raft paper, section 5.4.1). */
  readonly last: Position;
}

/** Voter to candidate: a grant of the pre-vote carries the requested term, and a rejection carries the voter's own term. */
export interface PreVoteResponse extends Envelope {
  readonly kind: 'pre-vote-response';
  readonly granted: boolean;
}

/** Candidate to voter: vote for me in `term` (Raft paper, section 5.2). */
export interface VoteRequest extends Envelope {
  readonly kind: 'vote-request';
  readonly last: Position;
  /**
   * Whether the leader requested this election as a leadership transfer. If so, voters may grant their vote although
   * the leader is alive (thesis, section 4.2.3).
   */
  readonly transfer: boolean;
}

/** Voter to candidate: the response to a vote request. */
export interface VoteResponse extends Envelope {
  readonly kind: 'vote-response';
  readonly granted: boolean;
}

/**
 * Leader to follower: these entries follow `previous` (Raft paper, section 5.3). The follower rejects them if
 * it does not hold `previous`. A request without entries asks whether the logs match there.
 */
export interface AppendRequest extends Envelope {
  readonly kind: 'append-request';
  readonly previous: Position;
  readonly entries: readonly Entry[];
  readonly commitIndex: Index;
}

/** Follower to leader: the follower has the leader's log up to `matchIndex` on its disk. */
export interface AppendAccepted extends Envelope {
  readonly kind: 'append-accepted';
  readonly matchIndex: Index;
}

/** Follower to leader: the follower does not hold `previous` of the request. */
export interface AppendRejected extends Envelope {
  readonly kind: 'append-rejected';
  /** Index of `previous` in the request. */
  readonly previousIndex: Index;
  /**
   * Last position at which the logs could still match (fast log backtracking; Raft paper, end of section 5.3): the
   * follower's highest position with index <= `previousIndex` and term <= the term of the request's `previous`.
   */
  readonly hint: Position;
  /** Whether the follower needs a snapshot, because its state is lost or ends before its log starts. */
  readonly needsSnapshot: boolean;
}

/**
 * Leader to follower: I am the leader, and you may apply your entries up to `commitIndex`. `readRound` requests
 * confirmation of the leadership (ReadIndex; thesis, section 6.4).
 */
export interface HeartbeatRequest extends Envelope {
  readonly kind: 'heartbeat-request';
  /** The leader's commit index, capped at the last entry that the follower is known to hold. */
  readonly commitIndex: Index;
  /** Newest ReadIndex round. The response confirms this round and all earlier ones. 0 if no read is waiting. */
  readonly readRound: number;
  /**
   * Send time by the leader's clock, rounded down to whole ms. The response echoes it. 0 if the leader needs no lease,
   * and so asks for no promise.
   */
  readonly sentMs: number;
}

/** Follower to leader: the response to a heartbeat. It also reports the current term to an outdated sender. */
export interface HeartbeatResponse extends Envelope {
  readonly kind: 'heartbeat-response';
  readonly readRound: number;
  /** Send time of the heartbeat that this message responds to. */
  readonly sentMs: number;
  /** Time of the follower's own clock, in whole ms. The clock's origin is arbitrary. */
  readonly clockMs: number;
  /**
   * For the leader lease: time for which the follower promises not to vote, in ms of the follower's own clock (thesis,
   * section 6.4.1). 0 means no promise.
   */
  readonly promiseMs: number;
}

/**
 * Follower or learner to leader: requests a read index. A read is linearizable once the log is applied up to that
 * index (thesis, section 6.4).
 */
export interface ReadIndexRequest extends Envelope {
  readonly kind: 'read-index-request';
  /** Id of the request, chosen by its sender. The response echoes it. */
  readonly id: number;
  /** Whether the leader may respond based on its leader lease, if it holds one, instead of a round of heartbeats. */
  readonly lease: boolean;
}

/** Leader to follower or learner: the response to a ReadIndex request. */
export interface ReadIndexResponse extends Envelope {
  readonly kind: 'read-index-response';
  readonly id: number;
  /** Index up to which the log must be applied. Undefined if the responder accepts no more reads, or is not the leader. */
  readonly index: Index | undefined;
}

/** Leader to voter: you hold my whole log, so campaign at once to replace me (thesis, section 3.10). */
export interface TimeoutNow extends Envelope {
  readonly kind: 'timeout-now';
}

/** Leader to follower: apply the log up to `index` without delay, and then report (see catch-up.ts). */
export interface AppliedRequest extends Envelope {
  readonly kind: 'applied-request';
  readonly index: Index;
}

/** Follower to leader: my state machines have applied the log up to `index`. */
export interface AppliedReport extends Envelope {
  readonly kind: 'applied-report';
  readonly index: Index;
}

/** Hash of the sender's state as of the entry at `index`. The replica handles this message; the Raft core ignores it. */
export interface StateHashMessage extends Envelope {
  readonly kind: 'state-hash';
  readonly index: Index;
  readonly hash: Uint8Array;
}

/** Names of the sender's custom state machines. The replica handles this message; the Raft core ignores it. */
export interface MachinesMessage extends Envelope {
  readonly kind: 'machines';
  readonly names: readonly string[];
  /** Whether the receiver should respond with the names of its own state machines. */
  readonly asks: boolean;
  /** What the sender runs of each of these machines. A sender may omit it until the receiver has connected. */
  readonly modules?: readonly ModuleReport[];
}

/** A node's module of a custom state machine. */
export interface ModuleReport {
  readonly name: string;
  /** 0 if the module declares no version. */
  readonly version: number;
  /** The commands and fields that the module knows; see `request-shape.ts`. */
  readonly paths: readonly string[];
}

/** The sender's memory limit. The replica handles this message; the Raft core ignores it. */
export interface MemoryMessage extends Envelope {
  readonly kind: 'memory';
  /** Memory limit of the sender, in bytes; 0 if unknown. */
  readonly bytes: number;
  /** Whether the receiver should respond with its own memory limit. */
  readonly asks: boolean;
  /** If the sender has values on disk: its `diskValueBytesMax`. */
  readonly diskBytes?: number;
}

/** A request or response about an entry that exceeds the time limit. The replica handles it; the Raft core ignores it. */
export interface OverrunMessage extends Envelope {
  readonly kind: 'overrun';
  readonly index: Index;
  /** The step of the entry that exceeds the limit. */
  readonly step: string;
  /** Index of the entry that starts the vote on skipping; 0 if there is no vote. */
  readonly hold: Index;
  /** `restarted`: the sender agrees, but may have applied the entry before its restart. */
  readonly answer: 'asks' | 'applied' | 'behind' | 'restarted' | 'agrees';
}

/** Member to leader: my disk is short of space, so compact the history. The replica handles this message. */
export interface SpaceRequest extends Envelope {
  readonly kind: 'space-request';
  /** Size in bytes to which the leader should compact the history. */
  readonly historyBytesMax: number;
}

/** The sender's wall clock. The replica handles this message. */
export interface WallClockMessage extends Envelope {
  readonly kind: 'wall-clock';
  /** Time in ms since 1970. */
  readonly wallMs: number;
}

/** Messages that are no part of Raft. They inform the leader's decisions, which then take effect through the log. */
export type MaintenanceMessage =
  | StateHashMessage
  | MachinesMessage
  | MemoryMessage
  | SpaceRequest
  | WallClockMessage;

export function isMaintenanceMessage(message: Message): message is MaintenanceMessage {
  const { kind } = message;
  return (
    kind === 'state-hash' ||
    kind === 'machines' ||
    kind === 'memory' ||
    kind === 'space-request' ||
    kind === 'wall-clock'
  );
}

/** Damaged node to the others: I lost the entries from `first` to `last`, so send me those that you have (see repair.ts). */
export interface RepairRequest extends Envelope {
  readonly kind: 'repair-request';
  readonly first: Index;
  readonly last: Index;
}

/** Entries from the requested range, ascending. Only the requesting node knows which of them it lost. */
export interface RepairResponse extends Envelope {
  readonly kind: 'repair-response';
  readonly entries: readonly Entry[];
}

/** Leader to follower: one chunk of the state as of `snapshot` (Raft paper, section 7). Chunks must arrive in order. */
export interface SnapshotRequest extends Envelope {
  readonly kind: 'snapshot-request';
  readonly snapshot: Position;
  /** Number of the chunk, from 0. */
  readonly chunk: number;
  readonly last: boolean;
  /** Contents of the chunk, opaque to Raft. */
  readonly data: Uint8Array;
}

/**
 * Follower to leader: either acknowledges all snapshot chunks before `nextChunk`, or asks the leader to resend
 * `nextChunk`. The replica encodes in `data` which of the two is meant.
 */
export interface SnapshotResponse extends Envelope {
  readonly kind: 'snapshot-response';
  readonly snapshot: Position;
  readonly nextChunk: number;
  /** Details of the response for the replica, opaque to Raft. */
  readonly data: Uint8Array;
}

/** Any message between nodes. */
export type Message =
  | PreVoteRequest
  | PreVoteResponse
  | VoteRequest
  | VoteResponse
  | AppendRequest
  | AppendAccepted
  | AppendRejected
  | HeartbeatRequest
  | HeartbeatResponse
  | ReadIndexRequest
  | ReadIndexResponse
  | TimeoutNow
  | AppliedRequest
  | AppliedReport
  | RepairRequest
  | StateHashMessage
  | MachinesMessage
  | MemoryMessage
  | OverrunMessage
  | SpaceRequest
  | WallClockMessage
  | RepairResponse
  | SnapshotRequest
  | SnapshotResponse;
