import type { RaftConfig } from '../../raft/raft-config.ts';

/** Every limit of a replica. */
export interface ReplicaConfig {
  readonly raft: RaftConfig;
  /** The latest protocol version that this node supports. */
  readonly protocol: number;
  /** Memory that the process may use, in bytes; undefined if it is not known. */
  readonly memoryBytes?: number | undefined;
  /** This node's share of its host's memory, in bytes. It lowers only the memory that the node reports. */
  readonly hostShareBytes?: number | undefined;
  /**
   * Whether the store's size limit is derived from the members' memory. Until the memory of all members is known,
   * `stateBytesMax` is the limit.
   */
  readonly fitsMemory?: boolean;
  /** Whether this node's storage offloads the values of documents from memory. */
  readonly valuesOnDisk?: boolean;
  /** Whether the log gets this node's wall clock as it is, since a test sets that clock. See `ClusterClock`. */
  readonly trustsWallClock?: boolean;
  /**
   * Apply batching: a follower or learner with no reads or watches waits to apply committed entries until it has this
   * many or about `committedBytesMax`, or until `heartbeatTicks` have passed. In large batches, applying takes half the
   * time per entry.
   */
  readonly applyEntriesMin: number;
  /** At most this many commands wait for their entry to be applied. */
  readonly pendingCommandsMax: number;
  /**
   * A transaction of more bytes enters the log in chunks of this size, and the commands of other clients commit in between.
   * This applies only if other clients have written within a minute. After 500 ms or half of the call's timeout, the rest
   * enters at once.
   */
  readonly txnChunkBytes: number;
  /** At most this many queries wait for their read index. */
  readonly pendingQueriesMax: number;
  /**
   * Work budget for new queries per turn (one batch of inputs). Queries that continue from earlier turns have a separate
   * budget of the same size. Reading a record costs 2 units, and each KiB that is read or sent costs 1.
   */
  readonly queryWorkPerTurn: number;
  /** At most this many long queries run at the same time. */
  readonly queriesOpenMax: number;
  /** A long query is aborted after this many ticks. */
  readonly queryTicksMax: number;
  /** A long query is aborted once the old record versions retained for its snapshot exceed this many bytes. */
  readonly queryHeldBytesMax: number;
  /**
   * Time limit in ms for one call of a custom state machine's function, such as a command or a query. All steps of a
   * generator query together may take ten times as long. For 10 s after an overrun, requests of that kind get a tenth of
   * the limit. If the node got less than half the limit in CPU time, the request fails with the retryable TOO_BUSY.
   */
  readonly machineTimeMs: number;
  /**
   * Maximum batches of custom commands per second that the leader first runs as a dry run, to keep endless commands out
   * of the log. Each costs about 0.1 ms of CPU time. A batch counts once for every four commands.
   */
  readonly machineDryRunsPerSecond: number;
  /** Maximum number of open watches on one node. */
  readonly watchesMax: number;
  /**
   * Approximate bytes of events per turn (one batch of inputs) for a watch that is up to date. One revision may exceed it.
   * All lagging watches share a budget of this size, which grows with the writes of the turn.
   */
  readonly watchBytesPerTurnMax: number;
  /**
   * Size limit of the store, in bytes. Above it, the event history for watches is compacted. If the records exceed the
   * limit even without that history, commands that may grow the state are rejected. See `SpaceReclaimer`.
   */
  readonly stateBytesMax: number;
  /**
   * Budget of the HTTP API's idempotency records, in bytes; 0 for a third of `stateBytesMax`. Beyond it, requests with a
   * new `Idempotency-Key` are refused.
   */
  readonly idempotencyBytesMax: number;
  /** Size limit of the documents that a node with values on disk has offloaded, in bytes. The lowest of all voters applies. */
  readonly diskValueBytesMax: number;
  /**
   * A request that reads a single value on disk blocks for it, up to this many queries and as many commands per turn.
   * All other reads are prefetched.
   */
  readonly blockingReadsMax: number;
  /**
   * Minimum interval in ticks between audits, in which all nodes compare state hashes. An audit runs only if entries
   * were applied since the last one, and less often if hashing a large state takes long.
   */
  readonly auditTicks: number;
  /** About this many records are hashed per tick during an audit. A large record counts as several. */
  readonly auditRecordsPerTick: number;
  /** Changes of the state are stored after this many ticks at the latest. */
  readonly stateWriteTicks: number;
  /** State changes are stored once this many entries or revisions were applied, so that a restart replays at most about that many. */
  readonly stateWriteEntriesMax: number;
  /** The log is compacted when it contains more than this many entries. */
  readonly logEntriesMax: number;
  /** The log is compacted when its entries contain more than this many bytes, or than `logBytesMax` if that is less. */
  readonly logCompactionBytes: number;
  /** Upper limit for `logCompactionBytes`. The log may grow to four times this size for a lagging follower. */
  readonly logBytesMax: number;
  /** Compaction retains up to this many entries for slow followers. */
  readonly logEntriesKept: number;
  /** Number of changed records that triggers a state write (approximate). Limits how long one write delays commands. */
  readonly stateWriteChangesMax: number;
  /** Size in bytes of state changes that triggers a state write (approximate). Limits how long one write delays commands. */
  readonly stateWriteBytesMax: number;
  /** Maximum number of records per state machine in the cache of decoded values; fewer if they are large. All records are also held encoded. */
  readonly stateOpenRecordsMax: number;
  /** Size of one snapshot chunk, in bytes of records. A chunk with a single large record may exceed this size. */
  readonly snapshotChunkBytes: number;
  /**
   * Snapshot send window: maximum number of chunks that are in flight to one follower or waiting for that follower's
   * disk. The window is 4 × this value unless commits are slow.
   */
  readonly snapshotWindowChunks: number;
  /**
   * Snapshot rate limit, in bytes of records per second, shared by all snapshots that a leader sends. The actual limit
   * is this value / 4 while commits are slow, and this value × 8 while no client is waiting for a commit.
   */
  readonly snapshotBytesPerSecond: number;
  /**
   * Maximum bytes of snapshot records that a leader sends per turn (one batch of inputs), so that client and peer
   * requests are handled in between. The limit is 8 × this value while no client is waiting for a commit.
   */
  readonly snapshotBytesPerTurn: number;
  /** An unacknowledged snapshot chunk is resent after this many ticks. */
  readonly snapshotRetryTicks: number;
}

/** Limits of a replica, excluding those of its Raft core. */
export type ReplicaLimits = Omit<
  ReplicaConfig,
  'raft' | 'protocol' | 'memoryBytes' | 'hostShareBytes' | 'fitsMemory' | 'valuesOnDisk' | 'trustsWallClock'
>;

const KIB = 1024;
const MIB = 1024 * KIB;

export const REPLICA_LIMITS: ReplicaLimits = {
  applyEntriesMin: 4_096,
  pendingCommandsMax: 65_536,
  txnChunkBytes: 128 * KIB,
  pendingQueriesMax: 65_536,
  queryWorkPerTurn: 1_024,
  queriesOpenMax: 32,
  queryTicksMax: 1_500,
  queryHeldBytesMax: 64 * MIB,
  machineTimeMs: 1_000,
  machineDryRunsPerSecond: 100,
  watchesMax: 262_144,
  watchBytesPerTurnMax: MIB,
  stateBytesMax: 1_024 * MIB,
  idempotencyBytesMax: 0,
  diskValueBytesMax: 64 * 1_024 * MIB,
  blockingReadsMax: 32,
  auditTicks: 3_000,
  auditRecordsPerTick: 512,
  stateWriteTicks: 1_500,
  stateWriteEntriesMax: 131_072,
  logEntriesMax: 120_000,
  logCompactionBytes: 32 * MIB,
  logBytesMax: 128 * MIB,
  logEntriesKept: 10_000,
  stateWriteChangesMax: 32_768,
  stateWriteBytesMax: 256 * MIB,
  stateOpenRecordsMax: 16_384,
  snapshotChunkBytes: 128 * KIB,
  snapshotWindowChunks: 8,
  snapshotBytesPerSecond: 32 * MIB,
  snapshotBytesPerTurn: 128 * KIB,
  snapshotRetryTicks: 50,
};
