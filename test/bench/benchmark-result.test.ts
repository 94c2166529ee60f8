import { expect, test } from 'vitest';
import type { Threshold, Measurements } from '../../bench/benchmark.ts';
import {
  GATEWAY_BENCHMARK,
  GATEWAY_GRPC_BENCHMARK,
  GATEWAY_HTTP2_BENCHMARK,
} from '../../bench/benchmarks/gateway.ts';
import { evaluateBenchmark } from '../../bench/report/benchmark-result.ts';
import { markdown } from '../../bench/report/markdown.ts';
import { table } from '../../bench/report/table.ts';

const RATIO: Threshold = { figure: 'perSecond', over: 'etcd', wants: 'at least', bar: 2 };
const LIMIT: Threshold = { figure: 'p99Ms', wants: 'at most', bar: 10, unit: 'ms' };

function resultOf(bar: Threshold, rounds: readonly Readonly<Record<string, Measurements>>[]) {
  const question = { name: 'puts', asks: 'how many', bars: [bar], begin: () => Promise.reject(new Error()) };
  return evaluateBenchmark(question, ['kvorum', 'etcd'], rounds);
}

function rounds(...pairs: readonly (readonly [kvorum: number, etcd: number])[]) {
  return pairs.map(([kvorum, etcd]) => ({ kvorum: { perSecond: kvorum }, etcd: { perSecond: etcd } }));
}

test('a ratio is computed for each round, and the median of them is reported', () => {
  // The host was ten times slower in the second round; the third round was an outlier.
  const [result] = resultOf(RATIO, rounds([300, 100], [30, 10], [900, 100])).verdicts;
  expect(result).toMatchObject({ reached: 3, spread: { low: 3, high: 9, relative: 2 }, met: 'yes' });
});

test('a row labels its ratio unless it is the quotient of the two medians', () => {
  const differs = resultOf(RATIO, rounds([1033, 1135], [500, 1034], [1600, 1000]));
  const follows = resultOf(RATIO, rounds([300, 100], [30, 10], [900, 100]));
  for (const format of [table, markdown]) {
    expect(format([differs])).toMatch(/1,033[ |]+etcd 1,034[ |]+0\.91 × \(median of per-round ratios\)/);
    expect(format([follows])).toMatch(/300[ |]+etcd 100[ |]+3 ×[ |]+3\.\.9/);
  }
});

test.each([
  [
    { nginx: 200, haproxy: 400 },
    { over: 'haproxy', reached: 0.25 },
  ],
  [
    { nginx: 500, haproxy: 400 },
    { over: 'nginx', reached: 0.2 },
  ],
  [{ haproxy: 400 }, { over: 'haproxy', reached: 0.25 }],
  [{}, { met: 'not measured' }],
])('the gateway is compared with the fastest peer of %j', (peers, expected) => {
  const rates = Object.entries({ kvorum: 100, ...peers });
  const round = Object.fromEntries(rates.map(([name, perCpuSecond]) => [name, { perCpuSecond }]));
  for (const benchmark of [GATEWAY_BENCHMARK, GATEWAY_HTTP2_BENCHMARK, GATEWAY_GRPC_BENCHMARK])
    expect(evaluateBenchmark(benchmark, Object.keys(round), [round]).verdicts).toMatchObject([expected]);
});

test('against an upper limit, the best peer is the one with the lowest median', () => {
  const bars = [{ ...LIMIT, over: ['slow', 'fast'] }];
  const round = { kvorum: { p99Ms: 4 }, slow: { p99Ms: 8 }, fast: { p99Ms: 2 } };
  const result = evaluateBenchmark({ ...GATEWAY_BENCHMARK, bars }, Object.keys(round), [round]);
  expect(result.verdicts).toMatchObject([{ over: 'fast', reached: 2 }]);
});

test.each([
  [rounds([100, 100]), 'no'],
  [rounds([200, 100]), 'yes'],
  [rounds([400, 100]), 'yes'],
])('results %j against a threshold: %s', (each, met) => {
  expect(resultOf(RATIO, each).verdicts[0]?.met).toBe(met);
});

test.each([
  [11, 'no'],
  [10, 'yes'],
  [5, 'yes'],
])('%d ms against an upper limit: %s', (p99Ms, met) => {
  expect(resultOf(LIMIT, [{ kvorum: { p99Ms } }]).verdicts[0]?.met).toBe(met);
});

test('without a peer, a ratio is not measured, and the table says so', () => {
  const alone = resultOf(RATIO, [{ kvorum: { perSecond: 12_345 } }]);
  expect(alone.verdicts[0]).toMatchObject({ reached: undefined, met: 'not measured' });
  expect(table([alone])).toMatch(/puts +perSecond +12,345 .*not measured$/);
  expect(markdown([alone])).toMatch(/^\| puts +\| perSecond +\| 12,345 /m);
});

test('every measurement is shown with its range over all rounds', () => {
  const each = resultOf(RATIO, rounds([100, 50], [120, 50], [90, 50]));
  expect(each.spreads['kvorum']?.['perSecond']).toEqual({ low: 90, high: 120, relative: 0.3 });
  expect(markdown([each])).toMatch(/^\| perSecond \| 100 \(90\.\.120, 30 %\) \| 50 +\|$/m);
});

test.each([
  [79, 10, false],
  [80, 10, true],
  [50, 19, true],
])("%d %% of the generator's rate, %d CPU seconds per 1,000: limited by the generator: %s", (...row) => {
  const [perSecond, clientCpu, bounds] = row;
  const question = { name: 'gets', asks: 'how many', bars: [], begin: () => Promise.reject(new Error()) };
  const round = { kvorum: { perSecond, clientCpu }, generator: { perSecond: 100 } };
  const each = evaluateBenchmark(question, ['kvorum', 'generator'], [round]);
  expect(each.ceiling).toMatchObject({ perSecond: 100, reached: { kvorum: perSecond / 100 }, bounds });
  expect(markdown([each])).toContain(
    bounds ? 'The load generator limits' : 'The load generator does not limit',
  );
});

test.each([
  [0.1, false],
  [0.5, true],
])('if other processes keep %d cores busy, the report warns: %s', (othersCores, warns) => {
  const disturbed = resultOf(LIMIT, [{ kvorum: { p99Ms: 1, othersCores } }]);
  expect(markdown([disturbed]).startsWith('The host was not idle')).toBe(warns);
});
