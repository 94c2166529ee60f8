import { DurationHistogram } from '../lib/metrics/duration-histogram.ts';
import type { DurationSample } from '../lib/metrics/metrics-text.ts';

/** Duration histograms, keyed by labels. */
export class DurationTable {
  readonly #rows = new Map<string, DurationSample>();

  note(labels: Readonly<Record<string, string>>, ms: number): void {
    const key = JSON.stringify(labels);
    const row = this.#rows.getOrInsertComputed(key, () => ({ labels, durations: new DurationHistogram() }));
    row.durations.observe(ms);
  }

  get samples(): readonly DurationSample[] {
    return [...this.#rows.values()];
  }
}

/** Returns the status class, such as `2xx` for 200, to keep label cardinality low. */
export function statusClass(status: number): string {
  return `${Math.floor(status / 100)}xx`;
}
