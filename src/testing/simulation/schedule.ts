import { readOptions } from '../../lib/base/read-options.ts';
import type { SimulatedCall } from './calls.ts';
import type { FaultAction } from './faults/actions.ts';
import { execute, builtInSubject, type RunResult } from './run.ts';
import { AMPLE_QUEUES, type Swarm } from './swarm.ts';

export interface ScheduleStep {
  /** Virtual time since the previous step. */
  readonly afterMs: number;
  readonly act:
    | FaultAction
    | { readonly kind: 'call'; readonly client: number; readonly call: SimulatedCall };
}

export interface ScheduleOptions {
  /** Seed for everything that the steps do not determine, such as latencies and election timeouts. */
  readonly seed: number;
  readonly nodes: number;
  readonly steps: readonly ScheduleStep[];
  /** Probability that a message is dropped, 0 by default. */
  readonly dropChance?: number;
  readonly duplicateChance?: number;
  /** Probability that a message is delayed, by up to ten election timeouts. */
  readonly lateChance?: number;
}

const ELECTION_MS = 400;
const CLIENTS = 3;

/**
 * Runs the steps, then a fault-free recovery phase, and checks the result. The steps describe every call and fault
 * as data, so that a property test can generate and shrink them. The same options give the same result.
 */
export function runSchedule(options: ScheduleOptions): RunResult {
  const known = {
    seed: 'number',
    nodes: 'number',
    steps: true,
    dropChance: 'number',
    duplicateChance: 'number',
    lateChance: 'number',
  } as const;
  options = readOptions(arguments, { call: 'runSchedule()', at: 0, known });
  const swarm = quietSwarm(options);
  return execute({ seed: options.seed }, swarm, { ...builtInSubject(swarm), workloads: [] }, (world) => {
    // Lets the cluster elect its first leader, so that the steps start on a working cluster.
    world.run(3 * ELECTION_MS);
    for (const { afterMs, act } of options.steps) {
      world.run(afterMs);
      if (act.kind === 'call') world.clients[act.client % CLIENTS]?.submit(act.call);
      else world.perform(act);
    }
    world.run(ELECTION_MS);
  });
}

const QUIET_LIMITS: Swarm['limits'] = {
  logEntriesMax: 10,
  logEntriesKept: 2,
  snapshotChunkBytes: 500,
  snapshotWindowChunks: 4,
  snapshotBytesPerSecond: 1_000_000,
  appendEntriesMax: 4,
  loneBytesMax: 1000,
  inflightAppendsMax: 2,
  queryWorkPerTurn: 1000,
  queriesOpenMax: 4,
  watchBytesPerTurnMax: 100_000,
  historyRevisionsMax: 10_000,
  stateWriteTicks: 2,
  stateWriteEntriesMax: 10,
  stateBytesMax: 100_000_000,
  queues: AMPLE_QUEUES,
};

/** Returns the configuration of a cluster with no faults other than the message faults in the options. */
export function quietSwarm({
  nodes,
  dropChance = 0,
  duplicateChance = 0,
  lateChance = 0,
}: Omit<ScheduleOptions, 'seed' | 'steps'>): Swarm {
  return {
    nodes,
    upgradeChance: 0.2,
    tickMs: 100,
    electionTicksMin: ELECTION_MS / 100,
    electionTicksMax: (2 * ELECTION_MS) / 100,
    heartbeatTicks: 1,
    clockDriftMax: 0.1,
    driftsBeyond: false,
    turnDelayUs: 0,
    interruptChance: 0,
    commitNoticeDelayUs: 2000,
    network: {
      latencyMinUs: 200,
      latencyMaxUs: 2000,
      dropChance,
      largeDropChance: 0,
      duplicateChance,
      tailChance: lateChance,
      damageChance: 0,
      tailMaxUs: 10 * ELECTION_MS * 1000,
      corruptChance: 0,
      encodes: false,
      inOrder: false,
    },
    disk: {
      writeMinUs: 200,
      writeMaxUs: 5000,
      syncMaxUs: 20_000,
      segmentEntries: 1,
      keepChance: 0.2,
      real: false,
      segmentBytes: 65_536,
      sectorBytes: 512,
      lies: false,
    },
    faults: { enabled: [], everyMs: 1000, lastsMaxMs: 1000, leaderBias: 0 },
    clients: {
      clients: CLIENTS,
      operationsPerSecond: 1,
      keys: 3,
      readShare: 0.5,
      watches: 2,
      timeoutMs: 1000,
      sessionTtlMs: 3_600_000,
      valueBytesMax: 20,
      surplus: undefined,
    },
    limits: QUIET_LIMITS,
  };
}
