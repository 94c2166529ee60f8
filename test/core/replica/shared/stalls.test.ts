import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { readRootState } from '../../../../src/core/machine/framework/root-records.ts';
import { StallBudget } from '../../../../src/core/replica/shared/stall-budget.ts';
import { type ReplicaCluster, started } from '../replica-cluster.ts';

/** Returns by how much log time advances during `act`. */
function logMsDuring(cluster: ReplicaCluster, act: () => void): number {
  const stampMs = (): number => {
    cluster.open();
    return readRootState(cluster.leader.replica.records).timeMs;
  };
  const beforeMs = stampMs();
  act();
  return stampMs() - beforeMs;
}

test('log time skips pauses above the longest election timeout, up to a minute', () => {
  const cluster = started();
  const advances = [200, 40_000, 30_000, 5000].map((ms) => logMsDuring(cluster, () => cluster.stop(ms)));
  expect(advances).toEqual([200, 0, 10_000, 5000]);
});

test('log time stands still while commands wait for stalled state writes', () => {
  const cluster = started();
  const advances = [true, false].map((isStateStalled) => {
    cluster.give(cluster.leader, { kind: 'health', unfit: [], isStateStalled });
    return logMsDuring(cluster, () => cluster.tick(50));
  });
  expect(advances).toEqual([0, 500]);
});

test('no ten minutes skip more than one, and the budget returns afterwards', async () => {
  const stalls = fc.array(fc.record({ afterMs: fc.nat(200_000), ms: fc.nat(50_000) }), { size: 'medium' });
  await fc.assert(
    fc.property(stalls, (all) => {
      const budget = new StallBudget();
      const skips: { atMs: number; ms: number }[] = [];
      let nowMs = 0;
      for (const { afterMs, ms } of all) {
        const atMs = (nowMs += afterMs + ms);
        skips.push({ atMs, ms: budget.take(ms, atMs) });
        const recent = skips.filter((skip) => atMs - skip.atMs < 600_000);
        expect(recent.reduce((sum, skip) => sum + skip.ms, 0)).toBeLessThanOrEqual(60_000);
      }
      expect(budget.take(60_000, nowMs + 661_000)).toBe(60_000);
    }),
  );
});
