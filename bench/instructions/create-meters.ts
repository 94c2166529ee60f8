import type { ReplicaOptions } from '../../src/core/replica/replica.ts';
import { CostSampler } from '../../src/node/costs/cost-sampler.ts';
import { SlowQueries } from '../../src/node/costs/slow-queries.ts';

/** The duration that each stage reports, so that the meter takes about as many samples as on a node. */
const STAGE_MS = 0.02;
/** How much slower a process runs while its instructions are counted. */
const COUNTING_SLOWDOWN = 50;

class CountedSampler extends CostSampler {
  override nowMs(): number {
    return super.nowMs() / COUNTING_SLOWDOWN;
  }
}

/** Returns what attributes a replica's time to its requests, so that the count includes that work. */
export function createMeters(): Pick<ReplicaOptions, 'stages' | 'costs'> {
  return { stages: { nowMs: () => 0, ended: () => STAGE_MS }, costs: new CountedSampler(new SlowQueries()) };
}
