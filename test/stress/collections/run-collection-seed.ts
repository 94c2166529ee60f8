import { builtInMachines } from '../../../src/node/built-in-machines.ts';
import { type RunResult, runSeed } from '../../../src/testing/simulation/run.ts';
import { AMPLE_QUEUES, type Swarm } from '../../../src/testing/simulation/swarm.ts';
import { withCollections } from '../../../src/testing/simulation/workloads/collection/drive-collections.ts';

const SECONDS = 15;
const FAULT_EVERY_MS = 2_500;
const FAULT_LASTS_MS_MAX = 4_000;
const CLIENT_TIMEOUT_MS_MAX = 1_000;
const LARGE_DROP_CHANCE_MAX = 0.5;
/** Enough for the tickets, but in most runs not for their history. */
const STATE_BYTES_MIN = 100_000;

/** Simulates one cluster whose clients use only collections, under the faults that the seed draws from all kinds. */
export function runCollectionSeed(seed: number): RunResult {
  return runSeed({ seed, seconds: SECONDS }, () =>
    withCollections({ machines: builtInMachines(), workloads: [], invariants: [], adapt }),
  );
}

/**
 * Fits faults and timeouts to a short run, and leaves out what mostly prevents backfills: old releases, tiny stores
 * and overload. The simulator's ordinary runs combine these with collections.
 */
function adapt(swarm: Swarm): Swarm {
  const { faults, network, clients, limits } = swarm;
  return {
    ...swarm,
    upgradeChance: 0,
    faults: {
      ...faults,
      everyMs: FAULT_EVERY_MS,
      lastsMaxMs: Math.min(faults.lastsMaxMs, FAULT_LASTS_MS_MAX),
    },
    network: { ...network, largeDropChance: Math.min(network.largeDropChance, LARGE_DROP_CHANCE_MAX) },
    clients: {
      ...clients,
      operationsPerSecond: Math.min(clients.operationsPerSecond, 1),
      timeoutMs: Math.min(clients.timeoutMs, CLIENT_TIMEOUT_MS_MAX),
      surplus: undefined,
    },
    limits: {
      ...limits,
      stateBytesMax: Math.max(limits.stateBytesMax, STATE_BYTES_MIN),
      queues: AMPLE_QUEUES,
    },
  };
}
