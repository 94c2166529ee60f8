import { cumulativeBuckets } from './duration-histogram.ts';
import { countAbove, type LatencyBuckets, increaseSince, latencyQuantile } from './latency-buckets.ts';
import {
  type MetricsRowKind,
  type MetricName,
  type MetricsRow,
  type RecentMetrics,
  type MetricsRowSample,
  SLOW_MS,
} from './recent-metrics.ts';

/** Sampling interval in ms. The time between two samples is called a span. */
export const SPAN_MS = 30_000;
/** Number of spans (sampling intervals) that are retained: one hour. */
export const SPANS_MAX = 120;
const HOUR_MS = SPANS_MAX * SPAN_MS;

/** Maximum number of metrics rows of each kind, such as `service` or `route`. */
const ROWS_MAX = 500;

/** Minimum length in ms at which the unfinished sampling interval is reported. A few requests would skew a shorter one. */
const LENGTH_MIN_MS = 1_000;

/** A reading of two monotonic clocks, in ms. Changing the system date affects neither. */
export interface SampleTime {
  /** Clock that keeps running while the host is suspended. */
  readonly atMs: number;
  /** Clock that stops while the host is suspended, if the system has such a clock. */
  readonly awakeMs: number;
}

type Series = readonly (number | null)[];
type Values = ReadonlyMap<MetricName, number>;

interface Row {
  readonly sample: Pick<MetricsRowSample, 'kind' | 'labels'>;
  /** For each metric, a ring buffer with one value per sampling interval. Unknown values are NaN. */
  readonly lines: Map<MetricName, Float64Array>;
  /** The row's previous sample, from which the next differences are computed. Undefined before the first sample. */
  before: MetricsRowSample | undefined;
  /** Sequence number of the last sampling interval in which this row had a sample. */
  seen: number;
}

/**
 * Retains a process's metrics of the last hour in fixed-size ring buffers. It samples cumulative counters and stores
 * their differences, so no request has to be counted twice.
 */
export class MetricsHistory {
  readonly #rows = new Map<string, Row>();
  readonly #ends = new Float64Array(SPANS_MAX);
  readonly #lengths = new Float64Array(SPANS_MAX);
  /** Number of completed sampling intervals since the start. */
  #count = 0;
  #last: SampleTime;
  #leftOut = 0;

  /** @param start - time at which the counters were 0 */
  constructor(start: SampleTime) {
    this.#last = start;
  }

  /** Records these samples, which completes the current sampling interval. */
  take(now: SampleTime, samples: readonly MetricsRowSample[]): void {
    const position = this.#count % SPANS_MAX;
    this.#ends[position] = Math.max(now.atMs, this.#last.atMs);
    this.#lengths[position] = Math.max(0, now.awakeMs - this.#last.awakeMs);
    for (const { lines } of this.#rows.values())
      for (const [name, line] of lines) line[position] = isCounter(name) ? 0 : Number.NaN;
    this.#leftOut = 0;
    const capacity = this.#capacityByKind();
    for (const sample of samples) {
      const row = this.#rowOf(sample, capacity);
      if (row === undefined) continue;
      for (const [name, value] of valuesOf(sample, row.before)) seriesOf(row, name)[position] = value;
      row.before = sample;
      row.seen = this.#count;
    }
    this.#last = now;
    this.#count++;
    for (const [key, { seen }] of this.#rows) if (this.#count - seen > SPANS_MAX) this.#rows.delete(key);
  }

  /** Returns the metrics of the last hour: all completed sampling intervals, and the unfinished one. */
  report(now: SampleTime, samples: readonly MetricsRowSample[]): RecentMetrics {
    const spans = Math.min(this.#count, SPANS_MAX);
    const positions = Array.from({ length: spans }, (_, at) => (this.#count - spans + at) % SPANS_MAX).filter(
      (position) => now.atMs - (this.#ends[position] ?? 0) < HOUR_MS,
    );
    const lengthMs = now.awakeMs - this.#last.awakeMs;
    const hasOpenSpan = lengthMs >= LENGTH_MIN_MS;
    const running = new Map(hasOpenSpan ? samples.map((sample) => [keyOf(sample), sample]) : []);
    const rows = Array.from(this.#rows, ([key, row]) => {
      const sample = running.get(key);
      running.delete(key);
      return reportOf(row, positions, hasOpenSpan ? valuesOf(sample, row.before) : undefined);
    });
    // A service, route or instance that first appeared in the unfinished interval has no row yet.
    for (const sample of [...running.values()].slice(0, ROWS_MAX))
      rows.push(reportOf(emptyRow(sample), positions, valuesOf(sample, undefined)));
    return {
      agesMs: [
        ...positions.map((position) => Math.max(0, Math.round(now.atMs - (this.#ends[position] ?? 0)))),
        ...(hasOpenSpan ? [0] : []),
      ],
      lengthsMs: [
        ...positions.map((position) => Math.round(this.#lengths[position] ?? 0)),
        ...(hasOpenSpan ? [Math.round(lengthMs)] : []),
      ],
      rows,
      leftOut: this.#leftOut,
    };
  }

  /** Returns the row for a sample, creating it if needed; undefined if the row limit is reached. */
  #rowOf(sample: MetricsRowSample, capacity: Map<MetricsRowKind, number>): Row | undefined {
    const key = keyOf(sample);
    const known = this.#rows.get(key);
    if (known !== undefined) return known;
    const left = capacity.get(sample.kind) ?? ROWS_MAX;
    if (left === 0) {
      this.#leftOut++;
      return undefined;
    }
    capacity.set(sample.kind, left - 1);
    const row = emptyRow(sample);
    this.#rows.set(key, row);
    return row;
  }

  #capacityByKind(): Map<MetricsRowKind, number> {
    const capacity = new Map<MetricsRowKind, number>();
    for (const { sample } of this.#rows.values())
      capacity.set(sample.kind, (capacity.get(sample.kind) ?? ROWS_MAX) - 1);
    return capacity;
  }
}

function emptyRow({ kind, labels }: MetricsRowSample): Row {
  return { sample: { kind, labels }, lines: new Map(), before: undefined, seen: 0 };
}

function keyOf({ kind, labels }: MetricsRowSample): string {
  return `${kind}\n${labels.service ?? ''}\n${labels.route ?? ''}\n${labels.instance ?? ''}`;
}

function seriesOf({ lines }: Row, name: MetricName): Float64Array {
  return lines.getOrInsertComputed(name, () =>
    new Float64Array(SPANS_MAX).fill(isCounter(name) ? 0 : Number.NaN),
  );
}

/** Whether a metric is a counter. In an interval without a sample, a counter is 0, and any other metric is unknown. */
function isCounter(name: MetricName): boolean {
  return !/(?:Ms|Bytes|Entries)$/.test(name);
}

/** Returns the metric values for the period since the sample `before`. */
function valuesOf(sample: MetricsRowSample | undefined, before: MetricsRowSample | undefined): Values {
  const values = new Map<MetricName, number>();
  if (sample === undefined) return values;
  for (const [name, value] of Object.entries(sample.counters) as [keyof typeof sample.counters, number][]) {
    const earlier = before?.counters[name] ?? 0;
    // A counter decreases only if it was reset to 0.
    values.set(name, value < earlier ? value : value - earlier);
  }
  const { times } = sample;
  // Compute latency metrics only for rows that had requests, since most rows are idle.
  if (times !== undefined && (values.get('requests') ?? 0) > 0)
    noteTimes(values, increaseSince(cumulativeBuckets(times), cumulativeBuckets(before?.times ?? [])));
  for (const [name, value] of Object.entries(sample.gauges ?? {}) as [MetricName, number | undefined][])
    if (value !== undefined) values.set(name, value);
  return values;
}

function noteTimes(values: Map<MetricName, number>, times: LatencyBuckets): void {
  values.set('slow', countAbove(times, SLOW_MS));
  for (const [name, part] of [
    ['p50Ms', 0.5],
    ['p99Ms', 0.99],
  ] as const) {
    const ms = latencyQuantile(times, part);
    if (ms !== undefined) values.set(name, Number(ms.toPrecision(3)));
  }
}

/** Builds the report of one row. Omits series that are all zero or unknown, since most rows are idle. */
function reportOf(
  { sample, lines }: Row,
  positions: readonly number[],
  running: Values | undefined,
): MetricsRow {
  const names = new Set([...lines.keys(), ...(running?.keys() ?? [])]);
  const reported = Array.from(names).flatMap((name): readonly (readonly [MetricName, Series])[] => {
    const nothing = isCounter(name) ? 0 : null;
    const line = lines.get(name);
    const values = positions.map((position) => known(line?.[position], nothing));
    const all = running === undefined ? values : [...values, known(running.get(name), nothing)];
    return all.every((value) => value === nothing) ? [] : [[name, all]];
  });
  return { ...sample, lines: Object.fromEntries(reported) };
}

function known(value: number | undefined, nothing: 0 | null): number | null {
  return value === undefined || Number.isNaN(value) ? nothing : value;
}
