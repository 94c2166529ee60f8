import type { RaftConfig } from '../../core/raft/raft-config.ts';
import type { SlowNodeLimits } from '../../core/replica/health/slow-node-limits.ts';
import type { ReplicaConfig } from '../../core/replica/shared/config.ts';
import type { Random } from '../../lib/base/random.ts';

/** Kinds of faults that can be chosen for a run. */
export const FAULT_KINDS = [
  'drop',
  'duplicate',
  'delay',
  'partition',
  'crash',
  'power-cut',
  'pause',
  'stall',
  'drift',
  'clock-jump',
  'slow-disk',
  'stalled-disk',
  'full-disk',
  'lose-state',
  'rot',
  'disk-error',
  'corrupt',
  'client-crash',
  'membership',
  'transfer',
  'rolling-restart',
  'wipe',
  'slow-cpu',
] as const;

export type FaultKind = (typeof FAULT_KINDS)[number];

/**
 * Configuration of one run: which faults occur and how often, how fast disks and links are, and how much load the clients
 * generate. Swarm testing: each seed gets its own random configuration, since different mixes expose different bugs.
 */
export interface Swarm extends Pick<
  RaftConfig,
  'tickMs' | 'electionTicksMin' | 'electionTicksMax' | 'heartbeatTicks' | 'leaseIdleMs'
> {
  readonly nodes: number;
  /** Probability that some nodes start with the previous protocol version, and are upgraded when they restart. */
  readonly upgradeChance: number;
  /** Probability that a node starts with values on disk; 0 by default. */
  readonly valuesOnDiskChance?: number;
  /** Clock drift that leases tolerate, as a fraction. 0 disables leases. */
  readonly clockDriftMax: number;
  /** Whether clocks drift by more than leases tolerate. */
  readonly driftsBeyond: boolean;
  /** Maximum time in µs for which a node batches inputs before processing them. With 0, each input is processed alone. */
  readonly turnDelayUs: number;
  /** Probability that other inputs interrupt a node's work in progress. */
  readonly interruptChance: number;
  /**
   * Delay in µs until the leader notifies followers of new commits, unless another message has already done so.
   * With 0, the notification waits for the next tick.
   */
  readonly commitNoticeDelayUs: number;
  /** If set, the nodes detect slow ones, with these limits instead of the defaults. */
  readonly slowNodes?: Partial<SlowNodeLimits> | undefined;
  readonly network: NetworkSwarm;
  readonly disk: DiskSwarm;
  readonly faults: FaultSwarm;
  readonly clients: ClientSwarm;
  readonly limits: LimitSwarm;
}

export interface NetworkSwarm {
  readonly latencyMinUs: number;
  readonly latencyMaxUs: number;
  readonly dropChance: number;
  /**
   * Probability of dropping a large message (log entries or a snapshot), since large frames are lost more often.
   * With 0, `dropChance` applies.
   */
  readonly largeDropChance: number;
  readonly duplicateChance: number;
  /** Probability that a message is delayed by up to `tailMaxUs`. */
  readonly tailChance: number;
  readonly tailMaxUs: number;
  /** Probability that a message arrives truncated or with flipped bits. */
  readonly corruptChance: number;
  /** Whether messages are encoded with the real wire protocol, even if none is corrupted. */
  readonly encodes: boolean;
  /** Probability that a snapshot chunk arrives with one flipped bit. */
  readonly damageChance: number;
  /** Whether the messages of a link arrive in the order of sending. */
  readonly inOrder: boolean;
  /** If set, each pair of nodes has its own round trip of up to this time, and the latencies apply only to clients. */
  readonly roundTripMaxUs?: number | undefined;
  /** If set with `roundTripMaxUs`, each link has its own rate of one to four times this, and messages queue on it. */
  readonly bytesPerSecondMin?: number | undefined;
  /** Whether a partition resets and refuses connections, so that nodes notice it like a crash. */
  readonly resetsConnections?: boolean;
}

/** Links that neither drop, duplicate, delay, corrupt nor throttle messages. */
export const RELIABLE_NETWORK: Partial<NetworkSwarm> = {
  dropChance: 0,
  largeDropChance: 0,
  duplicateChance: 0,
  tailChance: 0,
  corruptChance: 0,
  damageChance: 0,
  bytesPerSecondMin: undefined,
};

export interface DiskSwarm {
  readonly writeMinUs: number;
  readonly writeMaxUs: number;
  readonly syncMaxUs: number;
  /** Minimum number of compacted entries that the log removes at once. */
  readonly segmentEntries: number;
  /** Probability that a crash loses none of the unsynced writes. */
  readonly keepChance: number;
  /** Whether the log is the production write-ahead log on an in-memory disk, instead of a model. */
  readonly real: boolean;
  readonly segmentBytes: number;
  /** Size of a sector, which a power failure preserves or loses atomically. */
  readonly sectorBytes: number;
  /** Whether the disk falsely acknowledges each write as durable as soon as it starts. */
  readonly lies: boolean;
}

export interface FaultSwarm {
  readonly enabled: readonly FaultKind[];
  /** Mean time between two faults of any kind. */
  readonly everyMs: number;
  /** Maximum duration of a fault. */
  readonly lastsMaxMs: number;
  /** Probability that a fault hits the leader. */
  readonly leaderBias: number;
}

export interface ClientSwarm {
  readonly clients: number;
  /** Operations per second of all clients together. */
  readonly operationsPerSecond: number;
  readonly keys: number;
  readonly readShare: number;
  /** If set, lease reads occur only in bursts of this length, with twice as long between them; with 0, never. */
  readonly leaseBurstMs?: number | undefined;
  readonly watches: number;
  readonly timeoutMs: number;
  /** Session TTL in ms: a client loses its session after this time without a command. */
  readonly sessionTtlMs: number;
  /** Maximum size of a value. */
  readonly valueBytesMax: number;
  /** Overload phase of the run. Undefined in runs without one. */
  readonly surplus: SurplusSwarm | undefined;
}

/** An overload phase: more calls than the nodes accept, during part of the run. They arrive in bursts, or one by one. */
export interface SurplusSwarm {
  /** Time until the first burst. */
  readonly afterMs: number;
  readonly bursts: number;
  readonly everyMs: number;
  /** Calls in one burst, by all clients together. */
  readonly burstCalls: number;
}

export interface LimitSwarm extends Pick<
  ReplicaConfig,
  | 'logEntriesMax'
  | 'logEntriesKept'
  | 'snapshotChunkBytes'
  | 'snapshotWindowChunks'
  | 'snapshotBytesPerSecond'
  | 'queryWorkPerTurn'
  | 'queriesOpenMax'
  | 'watchBytesPerTurnMax'
  | 'stateWriteTicks'
  | 'stateWriteEntriesMax'
  | 'stateBytesMax'
> {
  readonly appendEntriesMax: number;
  readonly inflightAppendsMax: number;
  readonly loneBytesMax: number;
  /** Number of past revisions that watches can start from. */
  readonly historyRevisionsMax: number;
  readonly queues: QueueSwarm;
}

/** Limits of the queues that fill only under overload. */
export interface QueueSwarm {
  readonly pendingCommandsMax: number;
  readonly uncommittedBytesMax: number;
  readonly pendingQueriesMax: number;
  readonly pendingReadsMax: number;
  readonly queryTicksMax: number;
}

/** Queue limits that are so high that no run reaches them. */
export const AMPLE_QUEUES: QueueSwarm = {
  pendingCommandsMax: 1000,
  uncommittedBytesMax: 100_000,
  pendingQueriesMax: 1000,
  pendingReadsMax: 1000,
  queryTicksMax: 20,
};

/** Number of calls in an overload phase, about twice as many as in an ordinary run. */
const OVERLOAD_CALLS = 300;

export interface SwarmOptions {
  /** Number of nodes. Undefined: drawn from 1 to 7. */
  readonly nodes: number | undefined;
  readonly faults: readonly FaultKind[];
}

/** Randomly draws the configuration of a run. */
export function drawSwarm(random: Random, { nodes, faults }: SwarmOptions): Swarm {
  const electionTicksMin = random.integer(4, 8);
  const tickMs = random.pick([100, 200, 400]);
  const enabled = drawFaults(random, faults);
  const electionMs = electionTicksMin * tickMs;
  const clients = drawClients(random, electionMs);
  // Large values take much space in the history and are sent in chunks, so such runs get a lower load and less history.
  const isLarge = clients.valueBytesMax > 10_000;
  return {
    // The rarest bugs need five nodes. Some need an even number of nodes.
    nodes: nodes ?? random.pick([1, 2, 3, 3, 4, 4, 5, 5, 5, 5, 5, 6, 7]),
    upgradeChance: 0.2,
    valuesOnDiskChance: 0.7,
    tickMs,
    electionTicksMin,
    electionTicksMax: electionTicksMin * 2,
    heartbeatTicks: random.pick([1, 1, 2]),
    clockDriftMax: random.pick([0, 0.1, 0.2, 0.3, 0.4]),
    driftsBeyond: random.chance(0.3),
    turnDelayUs: random.pick([0, 0, 200, 2000]),
    interruptChance: random.pick([0, 0.5]),
    commitNoticeDelayUs: random.pick([0, 2000]),
    network: drawNetwork(random, enabled, electionMs),
    disk: {
      writeMinUs: 100,
      writeMaxUs: Math.min(random.pick([500, 2000, 20_000, 100_000]), electionMs * 100),
      syncMaxUs: random.pick([2000, 50_000, 500_000]),
      segmentEntries: random.pick([1, 1, 4, 16]),
      keepChance: random.pick([0, 0.3, 0.9]),
      // Most runs use the model, because the production write-ahead log is slower to simulate.
      real: random.chance(enabled.includes('rot') ? 0.2 : 0.05),
      segmentBytes: random.pick([4096, 8192, 65_536]),
      sectorBytes: random.pick([512, 4096]),
      lies: false,
    },
    faults: {
      enabled,
      everyMs: electionMs * random.pick([1, 2, 5, 10]),
      lastsMaxMs: electionMs * random.pick([1, 2, 5, 10, 20]),
      leaderBias: random.pick([0, 0.3, 0.7]),
    },
    clients: isLarge
      ? { ...clients, operationsPerSecond: Math.min(1, clients.operationsPerSecond) }
      : clients,
    limits: {
      // The log may grow to four times this length for followers that still need it.
      logEntriesMax: random.pick([3, 6, 12, 50]),
      logEntriesKept: random.pick([0, 2, 5, 10]),
      snapshotChunkBytes: Math.max(random.pick([100, 200, 1000, 100_000]), clients.valueBytesMax / 10),
      snapshotWindowChunks: random.pick([1, 2, 8]),
      snapshotBytesPerSecond: random.pick([1_000_000, 100_000_000]),
      appendEntriesMax: random.pick([1, 2, 8, 64]),
      inflightAppendsMax: random.pick([1, 2, 8]),
      loneBytesMax: random.pick([0, 200, 1000]),
      queryWorkPerTurn: random.pick([1, 4, 1000]),
      queriesOpenMax: random.pick([1, 4]),
      watchBytesPerTurnMax: random.pick([1000, 100_000]),
      historyRevisionsMax: isLarge ? 40 : random.pick([40, 200, 10_000]),
      stateWriteTicks: random.pick([1, 5, 50]),
      stateWriteEntriesMax: random.pick([1, 20, 1000]),
      // Some runs get a small storage limit, and most of these runs reach it within seconds.
      stateBytesMax: random.chance(0.15) ? random.integer(1000, 20_000) : 100_000_000,
      queues: clients.surplus === undefined ? AMPLE_QUEUES : drawQueues(random),
    },
  };
}

/** Returns all of the given faults, or a random subset. */
function drawFaults(random: Random, faults: readonly FaultKind[]): readonly FaultKind[] {
  if (random.chance(0.3)) return faults;
  return faults.filter(() => random.chance(0.6));
}

function drawNetwork(random: Random, enabled: readonly FaultKind[], electionMs: number): NetworkSwarm {
  const latencyMinUs = random.pick([100, 1000, 5000]);
  const delays = enabled.includes('delay');
  const corruptChance = enabled.includes('corrupt') ? random.pick([0, 0, 0.001, 0.01]) : 0;
  return {
    latencyMinUs,
    // Without faults, a round trip and a write must fit into an election timeout. Otherwise no node could lead.
    latencyMaxUs: Math.max(
      latencyMinUs,
      Math.min(latencyMinUs * random.pick([1, 2, 5, 20]), electionMs * 100),
    ),
    dropChance: enabled.includes('drop') ? random.pick([0.01, 0.05, 0.1, 0.3]) : 0,
    largeDropChance: enabled.includes('drop') ? random.pick([0, 0, 0, 0, 0.5, 0.9]) : 0,
    duplicateChance: enabled.includes('duplicate') ? random.pick([0.01, 0.1, 0.5]) : 0,
    tailChance: delays ? random.pick([0.01, 0.05, 0.2]) : 0,
    tailMaxUs: delays ? electionMs * 1000 * random.pick([1, 3, 10]) : 0,
    corruptChance,
    encodes: corruptChance > 0 || random.chance(0.1),
    damageChance: corruptChance > 0 ? random.pick([0.01, 0.1]) : 0,
    inOrder: !delays && random.chance(0.5),
  };
}

function drawClients(random: Random, electionMs: number): ClientSwarm {
  return {
    clients: random.integer(2, 6),
    // Low rates delay a new term's first client entry, which leaves more time to overwrite an older term's entry.
    operationsPerSecond: random.pick([0.2, 0.5, 0.5, 1, 2, 5, 10]),
    keys: random.integer(1, 5),
    readShare: random.pick([0.1, 0.3, 0.6]),
    watches: random.integer(0, 3),
    timeoutMs: electionMs * random.pick([1, 3, 8]),
    sessionTtlMs: random.pick([1000, 5000, 60_000, 3_600_000]),
    // Large values are slow to simulate, and a few runs with them are enough.
    valueBytesMax: random.chance(0.02) ? 300_000 : random.pick([20, 20, 20, 2000]),
    surplus: random.chance(0.2) ? drawSurplus(random) : undefined,
  };
}

function drawSurplus(random: Random): SurplusSwarm {
  const burstCalls = random.pick([1, 20, 100]);
  return {
    afterMs: random.integer(1000, 20_000),
    bursts: OVERLOAD_CALLS / burstCalls,
    everyMs: burstCalls * random.pick([2, 10, 30]),
    burstCalls,
  };
}

/** Picks random queue limits that an overload reaches. Some stay high, so that the load also reaches later queues. */
function drawQueues(random: Random): QueueSwarm {
  return {
    pendingCommandsMax: random.pick([5, 20, AMPLE_QUEUES.pendingCommandsMax]),
    uncommittedBytesMax: random.pick([500, 2000, AMPLE_QUEUES.uncommittedBytesMax]),
    pendingQueriesMax: random.pick([3, 10, AMPLE_QUEUES.pendingQueriesMax]),
    pendingReadsMax: random.pick([2, AMPLE_QUEUES.pendingReadsMax]),
    queryTicksMax: 1,
  };
}
