import type { CounterName, MetricsRow } from '../../lib/metrics/recent-metrics.ts';
import type { HourSeries, HourSlots } from './hour-slots.ts';

/** A metric row reported by a process, and the mapping of that process's sampling intervals to shared 30 s slots. */
export interface ReportedRow {
  readonly row: MetricsRow;
  readonly slots: HourSlots;
}

/** Sums a counter over the last hour. */
export function sumInHour(rows: readonly ReportedRow[], name: CounterName): number {
  let all = 0;
  for (const { row } of rows) for (const count of row.lines[name] ?? []) all += count ?? 0;
  return all;
}

/** Returns the current rate per second of a counter. Null if unknown. */
export function rateNow(rows: readonly ReportedRow[], name: CounterName): number | null {
  return sum(rows.map(({ row, slots }) => slots.rateNow(row.lines[name])));
}

/**
 * Returns a current latency percentile. Percentiles cannot be summed, so p99 is the maximum over all rows, and p50 is
 * the mean of their medians.
 */
export function latencyNow(rows: readonly ReportedRow[], name: 'p50Ms' | 'p99Ms'): number | null {
  const times = rows.map(({ row, slots }) => slots.valueNow(row.lines[name]));
  return name === 'p50Ms' ? mean(times) : highest(times);
}

/** Returns a counter's rate per second over time, summed over all rows about one subject. */
export function rateSeries(rows: readonly ReportedRow[], name: CounterName): HourSeries {
  return combine(
    rows.map(({ row, slots }) => slots.rate(row.lines[name])),
    sum,
  );
}

/** Returns a time series of the p99 latency: for each 30 s slot, the value of the slowest process. */
export function slowestSeries(rows: readonly ReportedRow[]): HourSeries {
  return combine(
    rows.map(({ row, slots }) => slots.highest(row.lines.p99Ms)),
    highest,
  );
}

type Values = readonly (number | null)[];

/** Combines several time series into one, by applying `aggregate` to their values in each time slot. */
function combine(lines: readonly HourSeries[], aggregate: (values: Values) => number | null): HourSeries {
  const [first = []] = lines;
  if (lines.length === 1) return first;
  return first.map((_, slot) => aggregate(lines.map((line) => line[slot] ?? null)));
}

function sum(values: Values): number | null {
  const known = values.filter((value) => value !== null);
  return known.length === 0 ? null : known.reduce((all, value) => all + value, 0);
}

function mean(values: Values): number | null {
  const all = sum(values);
  return all === null ? null : all / values.filter((value) => value !== null).length;
}

function highest(values: Values): number | null {
  const known = values.filter((value) => value !== null);
  return known.length === 0 ? null : Math.max(...known);
}
