import { SeededRandom } from '../../../lib/base/seeded-random.ts';
import { builtInMachines } from '../../../node/built-in-machines.ts';
import type { SaleStatistics } from '../checkers/sale.ts';
import { execute, type Failure } from '../run.ts';
import { quietSwarm } from '../schedule.ts';
import { AMPLE_QUEUES, type Swarm } from '../swarm.ts';
import { ShoppersWorkload } from './shoppers-workload.ts';
import type { Submit } from './workload.ts';

export interface SaleOptions {
  readonly seed: number;
  readonly shoppers: number;
  /** Units in stock of the product that all shoppers want. */
  readonly pieces: number;
  /** Number of times that the leader is killed. */
  readonly kills: number;
}

export interface SaleResult {
  readonly failure: Failure | undefined;
  /** Result of the sale. Undefined if the run failed before its end. */
  readonly statistics: SaleStatistics | undefined;
  /** Number of leaders that were killed. */
  readonly kills: number;
  readonly simulatedMs: number;
  readonly calls: number;
}

const NODES = 5;
const CLIENTS = 40;
/** Virtual time over which the shoppers arrive. */
const SALE_MS = 60_000;
const FINISH_TIMEOUT_MS = 60_000;
const DOWN_MS = 1_000;

/**
 * Simulates a flash sale: many shoppers compete for a few units while leaders are killed one after another. At the end, each
 * shopper must have paid for what they received, and all units must be sold if the demand suffices. The same options give the
 * same result.
 */
export function simulateSale({ seed, shoppers, pieces, kills }: SaleOptions): SaleResult {
  const workload = new ShoppersWorkload(shoppers, pieces);
  const subject = { machines: builtInMachines(), workloads: [workload], invariants: [] };
  const result = execute({ seed }, saleSwarm(), subject, (world) => {
    const random = new SeededRandom(seed);
    const submit: Submit = (call, done) => random.pick(world.clients).submit(call, done);
    workload.open(submit);
    const everyUs = (SALE_MS * 1000) / shoppers;
    const next = (): void => {
      if (world.calmed) return;
      workload.next(random, submit);
      world.events.after(random.integer(0, 2 * Math.ceil(everyUs)), next);
    };
    next();
    for (let killed = 1; killed <= kills; killed++) {
      const due = (killed * shoppers) / (kills + 1);
      world.runUntil(() => workload.came >= due && world.leader !== undefined, SALE_MS + FINISH_TIMEOUT_MS);
      world.perform({ kind: 'crash', target: 'leader', downMs: DOWN_MS });
    }
    world.runUntil(() => workload.isFinished, SALE_MS + FINISH_TIMEOUT_MS);
    workload.close();
  });
  const { failure, simulatedMs, operations, marks } = result;
  const killed = marks['leader crashed'] ?? 0;
  return { failure, statistics: workload.statistics, kills: killed, simulatedMs, calls: operations };
}

function saleSwarm(): Swarm {
  const swarm = quietSwarm({ nodes: NODES, duplicateChance: 0.05 });
  return {
    ...swarm,
    clients: { ...swarm.clients, clients: CLIENTS, watches: 0 },
    limits: {
      ...swarm.limits,
      logEntriesMax: 1000,
      logEntriesKept: 100,
      appendEntriesMax: 100,
      inflightAppendsMax: 8,
      snapshotChunkBytes: 100_000,
      stateWriteEntriesMax: 1000,
      queues: AMPLE_QUEUES,
    },
  };
}
