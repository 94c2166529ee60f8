import { DurationHistogram } from '../../../lib/metrics/duration-histogram.ts';
import type { DurationSample } from '../../../lib/metrics/metrics-text.ts';
import type { RequestRecord } from '../proxy/request-record.ts';

/**
 * Cardinality limit: the maximum number of labelled rows per table. Labels come from the configuration and the registry, but
 * must still not exhaust memory. Further requests are counted in rows named `other`, one per status class.
 */
const ROWS_MAX = 10_000;
const OTHER = 'other';

/** Status of a rate-limited request (RFC 6585, section 4). */
const TOO_MANY_REQUESTS = 429;

/** Metrics of all requests that have the same labels. */
export interface TrafficRow {
  readonly labels: Readonly<Record<string, string>>;
  readonly durations: DurationHistogram;
}

/** Request metrics by route, service and status, and by instance. */
export class Traffic {
  readonly #byRoute = new TrafficTable((route, service) => ({ route, service }));
  readonly #byInstance = new TrafficTable((service, instance) => ({ service, instance }));
  readonly #retries = new Map<string, number>();
  readonly #limited = new Map<string, number>();

  note({ route, service, instance, endedMs: durationMs, tries }: RequestRecord, status: number): void {
    this.#byRoute.durationsOf(route, service, status).observe(durationMs);
    if (tries > 1) this.#retries.set(service, (this.#retries.get(service) ?? 0) + tries - 1);
    if (status === TOO_MANY_REQUESTS && (this.#limited.size < ROWS_MAX || this.#limited.has(route)))
      this.#limited.set(route, (this.#limited.get(route) ?? 0) + 1);
    if (instance !== '') this.noteInstance(service, instance, status, durationMs);
  }

  /** Counts a request in the per-instance metrics only, such as a request mirrored to a test service. */
  noteInstance(service: string, instance: string, status: number, durationMs: number): void {
    this.#byInstance.durationsOf(service, instance, status).observe(durationMs);
  }

  get routes(): readonly DurationSample[] {
    return this.#byRoute.rows;
  }

  get instances(): readonly TrafficRow[] {
    return this.#byInstance.rows;
  }

  /** Number of retries, by service. */
  get retries(): ReadonlyMap<string, number> {
    return this.#retries;
  }

  /** Number of rate-limited requests, by route. */
  get limited(): ReadonlyMap<string, number> {
    return this.#limited;
  }

  /** Discards the metrics of instances that no longer exist. */
  retainInstances(isKnown: (service: string, instance: string) => boolean): void {
    this.#byInstance.retain(isKnown);
  }
}

/** Rows with two names and a status class as labels. Nested maps find a row without building a key for each request. */
class TrafficTable {
  readonly #labelsOf: (first: string, second: string) => TrafficRow['labels'];
  /** The rows of each pair of names, indexed by status class. */
  readonly #index = new Map<string, Map<string, (TrafficRow | undefined)[]>>();
  readonly #rows = new Set<TrafficRow>();

  constructor(labelsOf: (first: string, second: string) => TrafficRow['labels']) {
    this.#labelsOf = labelsOf;
  }

  get rows(): readonly TrafficRow[] {
    return [...this.#rows];
  }

  durationsOf(first: string, second: string, status: number): DurationHistogram {
    const group = Math.floor(status / 100);
    const known = this.#index.get(first)?.get(second)?.[group];
    if (known !== undefined) return known.durations;
    if (this.#rows.size >= ROWS_MAX && first !== OTHER) return this.durationsOf(OTHER, OTHER, status);
    const labels = { ...this.#labelsOf(first, second), status: `${group}xx` };
    const row = { labels, durations: new DurationHistogram() };
    const bySecond = this.#index.get(first) ?? new Map<string, (TrafficRow | undefined)[]>();
    const byGroup = bySecond.get(second) ?? [];
    byGroup[group] = row;
    this.#index.set(first, bySecond.set(second, byGroup));
    this.#rows.add(row);
    return row.durations;
  }

  retain(isKnown: (first: string, second: string) => boolean): void {
    for (const [first, bySecond] of this.#index) {
      for (const [second, byGroup] of bySecond) {
        if (isKnown(first, second)) continue;
        bySecond.delete(second);
        for (const row of byGroup) if (row !== undefined) this.#rows.delete(row);
      }
      if (bySecond.size === 0) this.#index.delete(first);
    }
  }
}
