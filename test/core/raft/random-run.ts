/** Runs of a few nodes under random faults, for property tests of the Raft core alone. */

import * as fc from 'fast-check';
import { expect } from 'vitest';
import type { RaftConfig } from '../../../src/core/raft/raft-config.ts';
import type { Raft } from '../../../src/core/raft/raft.ts';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { Cluster } from '../../../src/testing/simulation/scenario/cluster.ts';
import { FaultInjector, type FaultRates } from './fault-injector.ts';
import { SafetyChecker } from './safety-checker.ts';

const STEPS = 3_000;

type Arbitraries<T> = { readonly [Name in keyof T]: fc.Arbitrary<number> };

/** Fault rates to sample from. A situation that one mix never causes is soon caused by another. */
export const FAULT_RATES: Arbitraries<Required<Omit<FaultRates, 'change' | 'transfer'>>> = {
  loss: fc.constantFrom(0, 0.05, 0.3),
  repeat: fc.constantFrom(0, 0.1, 0.4),
  reorder: fc.constantFrom(0, 0.3, 1),
  crash: fc.constantFrom(0, 0.002, 0.01, 0.03),
  partition: fc.constantFrom(0, 0.002, 0.01),
  propose: fc.constantFrom(0.005, 0.05, 0.3),
  rot: fc.constantFrom(0, 0, 0.02, 0.2),
};

/** Limits of the Raft core to sample from. */
export const LIMITS: Arbitraries<
  Pick<RaftConfig, 'inflightAppendsMax' | 'appendEntriesMax' | 'loneBytesMax'>
> = {
  inflightAppendsMax: fc.constantFrom(1, 4),
  appendEntriesMax: fc.constantFrom(1, 3, 100),
  loneBytesMax: fc.constantFrom(0, 100),
};

/** Parameters of one random run. */
export interface Run {
  readonly seed: number;
  readonly size: number;
  readonly weather: FaultRates;
  readonly limits: Partial<RaftConfig>;
}

/** Injects random faults, then heals them all. The cluster must then elect a leader and commit one more entry. */
export function runWithFaults({ seed, size, weather, limits }: Run): {
  readonly cluster: Cluster;
  readonly witness: SafetyChecker;
  readonly leader: Raft;
} {
  const random = new SeededRandom(seed);
  const holdsCommitNotice = (limits.loneBytesMax ?? 0) > 0;
  const cluster = new Cluster(size, () => random.fork(), { ...limits, holdsCommitNotice });
  const witness = new SafetyChecker(cluster);
  const storm = new FaultInjector(cluster, random, weather, witness);
  for (let n = 0; n < STEPS; n++) {
    storm.step();
    witness.check();
  }
  storm.heal();
  const leader = cluster.members.find((member) => member.raft.role === 'leader')?.raft;
  expect(leader?.propose([new Uint8Array(1)]).kind).toBe('accepted');
  storm.heal();
  witness.check();
  return { cluster, witness, leader: leader! };
}
