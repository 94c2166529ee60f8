import { type Metric, single } from '../../../lib/metrics/metrics-text.ts';
import type { Upstreams } from '../instances/upstreams.ts';
import type { Traffic } from './traffic.ts';

export interface GatewayStatus {
  readonly revision: number;
  readonly isRefused: boolean;
  readonly isStoreUnavailable: boolean;
  readonly inFlight: number;
  readonly linesDropped: number;
  readonly copiesDropped: number;
}

/** Returns the Prometheus metrics. Labels are limited to routes, services and status classes, to keep cardinality low. */
export function gatewayMetrics(
  traffic: Traffic,
  upstreams: Upstreams,
  gatewayStatus: GatewayStatus,
): readonly Metric[] {
  const instances = upstreams.all.flatMap(({ service: { name: service }, instances }) => {
    const used = instances.filter(({ isUsed }) => isUsed).length;
    return [
      { labels: { service, state: 'used' }, value: used },
      { labels: { service, state: 'out' }, value: instances.length - used },
    ];
  });
  const { revision, isRefused, isStoreUnavailable, inFlight, linesDropped, copiesDropped } = gatewayStatus;
  return [
    {
      // Labels: route, service, status.
      kind: 'histogram',
      name: 'kvorum_gateway_request_duration_seconds',
      help: 'Time from receiving the request headers to the end of the response.',
      samples: traffic.routes,
    },
    {
      kind: 'counter',
      name: 'kvorum_gateway_retries_total',
      help: 'Requests that were retried on another instance.',
      samples: Array.from(traffic.retries, ([service, value]) => ({ labels: { service }, value })),
    },
    {
      // Labels: service, state.
      kind: 'gauge',
      name: 'kvorum_gateway_instances',
      help: 'Instances in and out of the load balancing rotation.',
      samples: instances,
    },
    single('gauge', 'kvorum_gateway_requests_in_flight', 'Requests in flight.', inFlight),
    single('gauge', 'kvorum_gateway_config_revision', 'Revision of the active configuration.', revision),
    single(
      'gauge',
      'kvorum_gateway_config_refused',
      'Whether the newest configuration was refused: 1 or 0.',
      isRefused ? 1 : 0,
    ),
    single(
      'gauge',
      'kvorum_gateway_store_away',
      'Whether the store is unreachable, so that instances and configuration may be stale: 1 or 0.',
      isStoreUnavailable ? 1 : 0,
    ),
    single(
      'counter',
      'kvorum_gateway_log_lines_dropped_total',
      'Log lines that were dropped because their reader was disconnected or too slow.',
      linesDropped,
    ),
    single(
      'counter',
      'kvorum_gateway_copies_dropped_total',
      'Mirrored requests that were dropped because the mirror was too slow or the body too large.',
      copiesDropped,
    ),
  ];
}
