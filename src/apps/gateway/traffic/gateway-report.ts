import type { InstanceReport } from '../../../http/balancing/report.ts';
import type { DurationHistogram } from '../../../lib/metrics/duration-histogram.ts';
import type { LatencyBuckets } from '../../../lib/metrics/latency-buckets.ts';
import type { GatewayInstance } from '../../../routing/gateway-route.ts';
import type { Upstreams } from '../instances/upstreams.ts';
import type { Traffic } from './traffic.ts';

/** Metrics for the requests of one route or instance that share a status class. Buckets are as in `/metrics`. */
export interface TrafficReport {
  readonly labels: Readonly<Record<string, string>>;
  readonly sumMs: number;
  /** Number of requests that took at most each duration, in ascending order. The last bucket has no upper bound. */
  readonly counts: LatencyBuckets;
}

export interface InstanceState extends Omit<InstanceReport<GatewayInstance>, 'instance'> {
  readonly service: string;
  readonly instance: string;
  readonly address: string;
}

/** Everything that `kvorum gateway top` shows. Counters increase until the gateway exits. */
export interface GatewayReport {
  readonly revision: number;
  readonly storeAway: boolean;
  readonly problem?: string;
  readonly routes: readonly TrafficReport[];
  readonly instances: readonly TrafficReport[];
  readonly states: readonly InstanceState[];
  /** Routed services without an instance, whose callers get 503. */
  readonly emptyServices: readonly string[];
}

export function reportTraffic(
  traffic: Traffic,
  upstreams: Upstreams,
): Omit<GatewayReport, 'revision' | 'storeAway'> {
  const states = upstreams.all.flatMap((upstream) =>
    upstream.instances.map(
      ({ instance: { id, address, port }, isUsed, note, inFlight, responseMs }): InstanceState => ({
        service: upstream.service.name,
        instance: id,
        address: `${address}:${port}`,
        isUsed,
        ...(note !== undefined && { note }),
        inFlight,
        responseMs,
      }),
    ),
  );
  const known = new Set(states.map(({ service, instance }) => `${service}\n${instance}`));
  traffic.retainInstances((service, instance) => known.has(`${service}\n${instance}`));
  return {
    routes: traffic.routes.map(({ labels = {}, durations }) => reportOf(labels, durations)),
    instances: traffic.instances.map(({ labels, durations }) => reportOf(labels, durations)),
    states,
    emptyServices: upstreams.all
      .filter(({ instances }) => instances.length === 0)
      .map(({ service }) => service.name),
  };
}

function reportOf(
  labels: Readonly<Record<string, string | number>>,
  durations: DurationHistogram,
): TrafficReport {
  const counts = durations.report().map(({ upToMs, count }) => ({
    upToMs: Number.isFinite(upToMs) ? upToMs : null,
    count,
  }));
  return { labels: labels as Readonly<Record<string, string>>, sumMs: durations.sumMs, counts };
}
