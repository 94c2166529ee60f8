import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { LIMITS, FAULT_RATES, runWithFaults } from './random-run.ts';

/** Random runs, each with its own fault rates and limits. */
const runs = fc.record({
  seed: fc.nat(),
  size: fc.integer({ min: 1, max: 5 }),
  weather: fc.record(FAULT_RATES),
  limits: fc.record({ ...LIMITS, committedBytesMax: fc.constantFrom(1, 1_000) }),
});

test('under random faults there is one leader per term and one history, and the cluster then makes progress', async () => {
  await fc.assert(
    fc.property(runs, (run) => {
      const { cluster, witness, leader } = runWithFaults(run);
      const last = leader.lastIndex;
      for (const { raft } of cluster.members) {
        const { commitIndex, appliedIndex, stableIndex } = raft.inspect();
        expect([commitIndex, appliedIndex, stableIndex]).toEqual([last, last, last]);
        expect(raft.leader).toBe(leader.leader);
        expect(raft.hasReady).toBe(false);
      }
      expect(witness.appliedMax).toBe(last);
    }),
    { numRuns: 100 },
  );
});
