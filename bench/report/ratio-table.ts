import { median, medianInterval } from '../measure/statistics.ts';
import type { BenchmarkResult } from './benchmark-result.ts';
import { formatNumber } from './format-number.ts';
import { markdownTable } from './markdown.ts';

const LEGEND =
  "A ratio is Kvorum's value divided by the other store's in the same round: the median, and its 95 % confidence interval.";

/** Formats every measurement of a benchmark, with Kvorum's ratio to each other subject. */
export function ratioTable({ medians, rounds }: BenchmarkResult): string {
  const others = Object.keys(medians).filter((name) => name !== 'kvorum');
  const rows = Object.entries(medians['kvorum'] ?? {}).map(([metric, own]) => [
    metric,
    formatNumber(own),
    ...others.flatMap((name) => {
      const value = medians[name]?.[metric];
      if (value === undefined) return ['', ''];
      const ratios = rounds.map(
        (round) => (round['kvorum']?.[metric] ?? NaN) / (round[name]?.[metric] ?? NaN),
      );
      return [formatNumber(value), formatRatios(ratios)];
    }),
  ]);
  const head = ['', 'kvorum', ...others.flatMap((name) => [name, 'ratio'])];
  return `${markdownTable([head, ...rows])}\n\n${LEGEND}`;
}

function formatRatios(ratios: readonly number[]): string {
  const { low, high } = medianInterval(ratios) ?? {};
  const interval = low === high ? '' : ` (${low?.toFixed(2)} to ${high?.toFixed(2)})`;
  return median(ratios).toFixed(2) + interval;
}
