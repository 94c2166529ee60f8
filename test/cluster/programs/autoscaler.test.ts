import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type ScalingDecision, Autoscaler } from '../../../cluster/programs/autoscaler.ts';

const RANGE = { min: 2, max: 8 };

interface Change extends ScalingDecision {
  readonly atS: number;
}

/** Simulates instances for a time, under a load, in CPUs, that they share evenly. Each instance can use at most one CPU. */
function follow(loadAt: (second: number) => number, seconds: number): readonly Change[] {
  const counting = new Autoscaler(RANGE);
  const changes: Change[] = [];
  let count = RANGE.min;
  for (let atS = 0; atS < seconds; atS++) {
    const each = Math.min(1, loadAt(atS) / count);
    const change = counting.next(
      atS * 1_000,
      Array.from({ length: count }, () => each),
    );
    if (change === undefined) continue;
    changes.push({ atS, ...change });
    count = change.count;
  }
  return changes;
}

test('kvorum run scales up within seconds under load, and afterwards scales down one instance at a time', () => {
  const changes = follow((second) => (second < 100 ? 3 : 0.1), 600);
  expect(changes.map(({ count }) => count)).toEqual([4, 3, 2]);
  expect(changes[0]).toEqual({ atS: 10, count: 4, reason: 'busy for 100 % of the last 10 s' });
  expect(changes[1]?.atS).toBeGreaterThan(160);
  expect(changes.at(-1)?.reason).toBe('with one fewer, they would be busy at most 5 % of the time');
});

test('the number of instances never flaps under a steady load', async () => {
  await fc.assert(
    fc.property(fc.double({ min: 0, max: 10, noNaN: true }), (load) => {
      const counts = [RANGE.min, ...follow(() => load, 1_000).map(({ count }) => count)];
      expect(counts).toEqual(counts.toSorted((one, other) => one - other));
      const last = counts.at(-1) ?? 0;
      expect(last).toBeGreaterThanOrEqual(RANGE.min);
      expect(last).toBeLessThanOrEqual(RANGE.max);
      if (last < RANGE.max) expect(load / last).toBeLessThanOrEqual(0.751);
    }),
  );
});

test('an instance is stopped only if the others can carry the load', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.double({ min: 0, max: 6, noNaN: true }), { minLength: 1, maxLength: 40 }),
      (loads) => {
        const loadAt = (second: number): number => loads[Math.floor(second / 30) % loads.length] ?? 0;
        let before = RANGE.min;
        for (const { atS, count } of follow(loadAt, 1_200)) {
          const recent = Array.from({ length: 10 }, (_, at) => loadAt(atS - at));
          if (count < before) expect(Math.max(...recent) / count).toBeLessThan(0.5);
          before = count;
        }
      },
    ),
  );
});

test('no instance is stopped in the second in which a new load begins', () => {
  const { atS } = follow((second) => (second < 100 ? 3 : 0.1), 600)[1]!;
  const changes = follow((second) => (second < 100 || second >= atS ? 3 : 0.1), atS + 1);
  expect(changes.map(({ count }) => count)).toEqual([4]);
});

function isEnough(load: number, seconds: number): boolean {
  const counting = new Autoscaler({ min: 1, max: 8 });
  for (let atS = 0; atS < seconds; atS++) counting.next(atS * 1_000, [load]);
  return counting.isEnough(seconds * 1_000);
}

test('the number of instances is sufficient after it has carried the load for a minute', () => {
  expect([isEnough(0.7, 65), isEnough(0.7, 75), isEnough(0.7, 500)]).toEqual([false, true, true]);
  expect(isEnough(0.8, 500)).toBe(false);
});
