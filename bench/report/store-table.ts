import type { BenchmarkResult } from './benchmark-result.ts';
import { formatNumber } from './format-number.ts';
import { markdownTable } from './markdown.ts';

/** A column of the table. */
export interface StoreVersion {
  readonly name: string;
  readonly version: string;
}

const ROWS: readonly (readonly [benchmark: string, metric: string, title: string])[] = [
  ['stores', 'puts', 'Concurrent puts per second'],
  ['stores', 'batchedPuts', "The same, with the peers' puts batched by hand"],
  ['stores', 'singlePuts', 'Puts per second, one at a time'],
  ['stores', 'sixteenPuts', 'Puts per second, 16 in flight'],
  ['stores', 'watchedPutsP50Ms', 'From a put to its watcher, p50 in ms'],
  ['stores', 'watchedPutsP99Ms', 'From a put to its watcher, p99 in ms'],
  ['stores', 'singleGets', 'Linearizable gets per second, one at a time'],
  ['stores', 'gets', 'Linearizable gets per second'],
  ['stores', 'staleGets', 'Stale gets per second'],
  ['failover', 'pauseMs', 'Write pause after the leader crashes, ms'],
  ['failover', 'silentPauseMs', 'Write pause after the leader falls silent, ms'],
  ['stores', 'idleMib', "A node's memory when idle, MiB"],
  ['stores', 'loadedMib', "A node's memory after these loads, MiB"],
];

/**
 * Formats the medians of `stores` and `failover` with a column for each store; undefined if neither has run. The brackets
 * hold the range of the rounds, and a peer's cell ends with Kvorum's median divided by its own.
 */
export function storeTable(
  results: readonly BenchmarkResult[],
  stores: readonly StoreVersion[],
): string | undefined {
  const rows = ROWS.flatMap(([benchmark, metric, title]) => {
    const { medians, spreads } = results.find(({ name }) => name === benchmark) ?? {};
    const own = medians?.['kvorum']?.[metric];
    if (own === undefined) return [];
    const cells = stores.map(({ name }) => {
      const value = medians?.[name]?.[metric];
      if (value === undefined) return '';
      const { low = value, high = value } = spreads?.[name]?.[metric] ?? {};
      const range = low === high ? '' : ` (${formatNumber(low)} to ${formatNumber(high)})`;
      const ratio = name === 'kvorum' ? '' : `, ratio ${Number((own / value).toPrecision(2))}`;
      return formatNumber(value) + range + ratio;
    });
    return [[title, ...cells]];
  });
  const head = ['', ...stores.map(({ name, version }) => `${name} ${version}`)];
  return rows.length === 0 ? undefined : markdownTable([head, ...rows]);
}
