import type { ReadSpaces } from '../../core/records/spaces.ts';
import type { ReplicaStatus } from '../../core/replica/shared/status.ts';
import { gauge, METRICS_TYPE, metricsText, single, type Metric } from '../../lib/metrics/metrics-text.ts';
import { processMetrics } from '../../lib/process/process-metrics.ts';
import type { NodeStatus } from '../../wire/client-frames.ts';
import type { HttpRoute } from '../http/http.ts';
import { collectionMetrics } from './collection-metrics.ts';
import type { Metrics } from './metrics.ts';
import { queueMetrics } from './queue-metrics.ts';
import { replicaMetrics } from './replica-metrics.ts';

/** Sources of the metrics of a node. */
export interface MetricsSource {
  /** See `isUnprotected`. */
  readonly isUnprotected: () => boolean;
  readonly metrics: Metrics;
  readonly status: () => NodeStatus;
  /** Status of the replica. Undefined while the cluster is forming. */
  readonly replica: () => ReplicaStatus | undefined;
  /** Records of the state machines; undefined while the node has no state. */
  readonly records: () => ReadSpaces | undefined;
  readonly peerMetrics: () => readonly Metric[];
  /** Returns the free disk space; Infinity if it is unknown. */
  readonly diskFreeBytes: () => number;
  /** Returns why this node should get no traffic; undefined if it is ready. */
  readonly notReady: () => string | undefined;
}

/** Creates the route that exports a node's metrics in the Prometheus text format. */
export function metricsRoute(source: MetricsSource): HttpRoute {
  return {
    path: '/metrics',
    methods: ['GET', 'HEAD'],
    access: { kind: 'permission', may: 'read', part: 'metrics' },
    handle: async () => ({
      status: 200,
      body: undefined,
      text: metricsText([
        ...nodeMetrics(source),
        ...queueMetrics(source.records()),
        ...collectionMetrics(source.records()),
        stateWrites(source.metrics),
        ...source.peerMetrics(),
        ...(await processMetrics()),
      ]),
      headers: { 'content-type': METRICS_TYPE },
    }),
  };
}

function nodeMetrics({
  metrics,
  status,
  replica,
  diskFreeBytes,
  notReady,
  isUnprotected,
}: MetricsSource): readonly Metric[] {
  const { nodeId, clusterId, version, connections, counts, alarms } = status();
  const replicaStatus = replica();
  const freeBytes = diskFreeBytes();
  return [
    {
      kind: 'gauge',
      name: 'kvorum_node_info',
      help: 'Identity of the node. The value is always 1.',
      samples: [{ labels: { cluster: clusterId, node: nodeId, version }, value: 1 }],
    },
    gauge('kvorum_ready', 'Whether the node should get traffic: 1 or 0.', notReady() === undefined ? 1 : 0),
    ...(replicaStatus === undefined ? [] : replicaMetrics(replicaStatus)),
    single(
      'counter',
      'kvorum_leader_changes_total',
      'Leader changes that the node has seen.',
      metrics.leaderChanges,
    ),
    gauge('kvorum_client_connections', 'Client connections.', connections),
    gauge(
      'kvorum_standby_connections',
      'Idle connections that clients keep for a failover.',
      counts['standbyConnections'] ?? 0,
    ),
    {
      kind: 'gauge',
      name: 'kvorum_connections',
      help: 'Client and peer connections, with and without TLS.',
      samples: (['Clients', 'Peers'] as const).flatMap((end) => [
        { labels: { end: end.toLowerCase(), tls: 'yes' }, value: counts[`encrypted${end}`] ?? 0 },
        { labels: { end: end.toLowerCase(), tls: 'no' }, value: counts[`plain${end}`] ?? 0 },
      ]),
    },
    gauge(
      'kvorum_unprotected',
      'Whether other hosts can reach the node without TLS or authentication, through --trusted-network: 1 or 0.',
      isUnprotected() ? 1 : 0,
    ),
    ...backupMetrics(counts),
    ...backupLogMetrics(counts),
    ...(Number.isFinite(freeBytes)
      ? [gauge('kvorum_disk_free_bytes', 'Free space on the disk of the node.', freeBytes)]
      : []),
    ...alarmMetrics(alarms),
    ...metrics.requests.metrics,
    failedLogins(metrics),
    metrics.quotaRefusals.metric,
    metrics.machineFailures.metric,
    metrics.stages.metric,
  ];
}

function stateWrites({ stateWrites: durations }: Metrics): Metric {
  return {
    kind: 'histogram',
    name: 'kvorum_state_write_duration_seconds',
    help: 'Time to write one batch of changed records to disk. No request waits for it.',
    samples: [{ durations }],
  };
}

function failedLogins({ failedLogins: count }: Metrics): Metric {
  const help = 'Logins with a wrong name or password. The log shows their source addresses.';
  return single('counter', 'kvorum_logins_failed_total', help, count);
}

function backupMetrics({ backupAgeMs }: NodeStatus['counts']): readonly Metric[] {
  if (backupAgeMs === undefined) return [];
  return [gauge('kvorum_backup_age_seconds', 'Age of the last good backup.', backupAgeMs / 1_000)];
}

function backupLogMetrics(counts: NodeStatus['counts']): readonly Metric[] {
  const { backupLogAgeMs, backupLogGaps = 0, recoverableFromMs, recoverableToMs = 0 } = counts;
  if (backupLogAgeMs === undefined) return [];
  const shipping = [
    gauge(
      'kvorum_backup_log_age_seconds',
      'Time since continuous backup last stored a log segment.',
      backupLogAgeMs / 1_000,
    ),
    gauge('kvorum_backup_log_gaps', 'Gaps in the retained log of continuous backup.', backupLogGaps),
  ];
  if (recoverableFromMs === undefined) return shipping;
  return [
    ...shipping,
    gauge(
      'kvorum_backup_recoverable_from_seconds',
      'Unix time at which the latest recoverable range begins.',
      recoverableFromMs / 1_000,
    ),
    gauge(
      'kvorum_backup_recoverable_to_seconds',
      'Unix time at which the latest recoverable range ends.',
      recoverableToMs / 1_000,
    ),
  ];
}

function alarmMetrics(alarms: NodeStatus['alarms']): readonly Metric[] {
  return [
    {
      kind: 'gauge',
      name: 'kvorum_alarms',
      help: 'Alarms of the node by their code. The status of the node describes them.',
      samples: [...new Set(alarms.map(({ code }) => code))].map((code) => ({
        labels: { code },
        value: alarms.filter((alarm) => alarm.code === code).length,
      })),
    },
    {
      kind: 'gauge',
      name: 'kvorum_alarms_by_kind',
      help: 'Alarms of the node by their kind. The status of the node describes them.',
      samples: [...new Set(alarms.flatMap(({ kind }) => kind ?? []))].map((kind) => ({
        labels: { kind },
        value: alarms.filter((alarm) => alarm.kind === kind).length,
      })),
    },
  ];
}
