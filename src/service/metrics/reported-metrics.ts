import type { RecentMetrics } from '../../lib/metrics/recent-metrics.ts';

/** A process that records metrics. */
export interface MetricsSource {
  readonly kind: 'node' | 'gateway' | 'instance';
  /** Services to which an instance belongs. */
  readonly services: readonly string[];
  /** Name of a node such as `n1`, or id of an instance. */
  readonly name: string;
  /** Host and port. */
  readonly address: string;
}

/** A process together with the metrics that it reported. */
export type ReportedMetrics = MetricsSource & { readonly metrics: RecentMetrics };

/** A process that did not return its metrics, and the reason. */
export type UnresponsiveSource = MetricsSource & { readonly reason: string };
