import { expect, test } from 'vitest';
import { medianInterval } from '../../bench/measure/statistics.ts';
import { evaluateBenchmark } from '../../bench/report/benchmark-result.ts';
import { ratioTable } from '../../bench/report/ratio-table.ts';

// The ranks are those of the sign test's table for 5 %, two-sided.
test.each([
  [5, undefined],
  [6, { low: 1, high: 6 }],
  [12, { low: 3, high: 10 }],
  [20, { low: 6, high: 15 }],
  [100, { low: 40, high: 61 }],
])('the confidence interval for the median of 1 to %d is %j', (count, interval) => {
  expect(medianInterval(Array.from({ length: count }, (_, at) => count - at))).toEqual(interval);
});

test('ratios are formed within each round, so the speed of the host does not widen their interval', () => {
  const benchmark = { name: 'stores', asks: '', bars: [], begin: () => Promise.resolve([]) };
  const rounds = [1.2, 1.1, 1.3, 1.2, 1.2, 1.2].map((gain, at) => ({
    kvorum: { puts: gain * 100 * (at + 1), gets: 5 },
    old: { puts: 100 * (at + 1) },
  }));
  const table = ratioTable(evaluateBenchmark(benchmark, ['kvorum', 'old'], rounds));
  expect(table).toContain('| puts | 390    | 300 | 1.20 (1.10 to 1.30) |');
  expect(table).toMatch(/\| gets \| 5 +\| +\| +\|/);
});
