import { acknowledgedAt, OVERLOAD_FACTORS, OVERLOAD_BENCHMARK } from '../benchmarks/overload.ts';
import type { BenchmarkResult } from './benchmark-result.ts';
import { colourOf } from './chart-frame.ts';
import { formatNumber } from './format-number.ts';
import { type ChartLine, lineChart } from './line-chart.ts';

const TICK_INTERVAL = 0.25;

/**
 * Draws how much of the offered load each store acknowledged. Both axes are multiples of the store's capacity, so one
 * ideal line applies to all stores. Returns undefined if overload was not measured.
 */
export function overloadChart(results: readonly BenchmarkResult[]): string | undefined {
  const medians = results.find(({ name }) => name === OVERLOAD_BENCHMARK.name)?.medians ?? {};
  const stores = Object.entries(medians).flatMap(([name, measurements], at): readonly ChartLine[] => {
    const taken = measurements['taken'] ?? 0;
    if (taken === 0) return [];
    const points = OVERLOAD_FACTORS.map(
      (factor) => [factor, (measurements[acknowledgedAt(factor)] ?? 0) / taken] as const,
    );
    return [{ name: `${name}, capacity ${formatNumber(taken)}/s`, colour: colourOf(at), points }];
  });
  if (stores.length === 0) return undefined;
  const ideal = OVERLOAD_FACTORS.map((factor) => [factor, Math.min(factor, 1)] as const);
  const lines = [{ name: 'ideal', colour: '#cbd5e1', points: ideal, wide: true }, ...stores];
  const highest = Math.max(...lines.flatMap(({ points }) => points.map(([, share]) => share)));
  const ticks = Array.from(
    { length: Math.floor(highest / TICK_INTERVAL) + 2 },
    (_, at) => at * TICK_INTERVAL,
  );
  return lineChart(
    'Puts acknowledged under overload',
    { title: "offered load, as a multiple of the store's capacity", ticks: [0, ...OVERLOAD_FACTORS] },
    { title: 'acknowledged load, as the same multiple', ticks },
    lines,
  );
}
