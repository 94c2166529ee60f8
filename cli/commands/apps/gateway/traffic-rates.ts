import type { GatewayReport } from '../../../../src/apps/gateway/traffic/gateway-report.ts';
import {
  type LatencyBuckets,
  increaseSince,
  sumOf,
  latencyQuantile,
  totalOf,
} from '../../../../src/lib/metrics/latency-buckets.ts';

/** Traffic of a route or an instance during one interval. */
export interface TrafficRate {
  /** Name of the route or the instance. */
  readonly name: string;
  readonly service: string;
  readonly requestsPerSecond: number;
  /** Fraction of responses with a 5xx status. */
  readonly errorPart: number;
  /** Median and 99th-percentile latency, in ms. Undefined if there were no requests. */
  readonly p50Ms: number | undefined;
  readonly p99Ms: number | undefined;
}

/**
 * Computes rates from two consecutive reports of a gateway. Rows without requests are kept, so the table layout is stable.
 */
export function ratesBetween(
  before: GatewayReport,
  after: GatewayReport,
  seconds: number,
  by: 'routes' | 'instances',
): readonly TrafficRate[] {
  const label = by === 'routes' ? 'route' : 'instance';
  const earlier = new Map(before[by].map((row) => [JSON.stringify(row.labels), row.counts]));
  const groups = new Map<string, { readonly rows: LatencyBuckets[]; errors: number }>();
  for (const { labels, counts } of after[by]) {
    const key = JSON.stringify([labels[label], labels['service']]);
    const group = groups.get(key) ?? { rows: [], errors: 0 };
    const rise = increaseSince(counts, earlier.get(JSON.stringify(labels)));
    group.rows.push(rise);
    if (labels['status'] === '5xx') group.errors += totalOf(rise);
    groups.set(key, group);
  }
  return Array.from(groups, ([key, { rows, errors }]) => {
    const [name, service] = JSON.parse(key) as [string, string];
    const counts = sumOf(rows);
    const all = totalOf(counts);
    return {
      name,
      service,
      requestsPerSecond: all / seconds,
      errorPart: all === 0 ? 0 : errors / all,
      p50Ms: latencyQuantile(counts, 0.5),
      p99Ms: latencyQuantile(counts, 0.99),
    };
  }).toSorted((one, other) => `${one.service} ${one.name}`.localeCompare(`${other.service} ${other.name}`));
}
