import { barChart, type ChartGroup } from './bar-chart.ts';
import type { BenchmarkResult } from './benchmark-result.ts';
import { overloadChart } from './overload-chart.ts';

/** Draws the charts of a report, keyed by file name. A chart without data is omitted. */
export function charts(results: readonly BenchmarkResult[]): ReadonlyMap<string, string> {
  const rates = results.flatMap((result) => group(result, ['perSecond']));
  const times = results
    .filter(({ medians }) => medians['kvorum']?.['p99Ms'] !== undefined)
    .flatMap((result) => group(result, ['p50Ms', 'p99Ms']));
  const titles = { rates: 'Per second', times: 'p50, and p99 in a paler shade' };
  const overload = overloadChart(results);
  return new Map([
    ...(rates.length === 0 ? [] : [['per-second.svg', barChart(titles.rates, '/s', rates)] as const]),
    ...(times.length === 0 ? [] : [['latency.svg', barChart(titles.times, 'ms', times)] as const]),
    ...(overload === undefined ? [] : [['overload.svg', overload] as const]),
  ]);
}

/** Builds the group of a benchmark, with one bar for each measurement of each subject. */
function group(
  { name, medians }: BenchmarkResult,
  measurementNames: readonly string[],
): readonly ChartGroup[] {
  const bars = Object.entries(medians).flatMap(([target, each]) =>
    measurementNames.flatMap((metric, at) => {
      const value = each[metric];
      return value === undefined ? [] : [{ target, value, pale: at > 0 }];
    }),
  );
  return bars.length === 0 ? [] : [{ label: name, bars }];
}
