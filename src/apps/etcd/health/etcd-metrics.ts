/** Metrics under etcd's names, including all that its standard alerts (the etcd mixin) use. */

import type { NodeStatus } from '../../../client/cluster/cluster-state.ts';
import { SECOND_MS } from '../../../lib/base/time-units.ts';
import { type ReportedDurations, type Metric, single } from '../../../lib/metrics/metrics-text.ts';
import { processMetrics } from '../../../lib/process/process-metrics.ts';
import { ETCD_VERSION } from '../etcd-version.ts';
import type { DispatchDependencies } from '../server/dispatch-dependencies.ts';
import type { NodeView } from '../server/node-view.ts';
import { CHECK_TIMEOUT_MS } from './member-checks.ts';

/** One line of a node's `/metrics`. The name lacks the prefix that all of them share. */
interface NodeSample {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/** Returns the metrics of the server and its member. While the member is down, it has no leader and no other metrics. */
export async function etcdMetrics(
  dependencies: DispatchDependencies,
  node: NodeView,
): Promise<readonly Metric[]> {
  const timeoutMs = CHECK_TIMEOUT_MS;
  const [status, page] = await Promise.all([
    node.readOwnStatus(timeoutMs).catch(() => undefined),
    node.readPage(node.endpoint, '/metrics', { timeoutMs }).catch(() => ''),
  ]);
  const hasLeader = Number(status?.leader !== undefined);
  const isLeader = Number(status?.role === 'leader');
  return [
    single('gauge', 'etcd_server_has_leader', 'Whether the member is running and has a leader.', hasLeader),
    single('gauge', 'etcd_server_is_leader', 'Whether the member is the leader.', isLeader),
    single('counter', 'etcd_server_leader_changes_seen_total', 'Elections seen.', node.leaderChanges),
    ...(status === undefined ? [] : sizeMetrics(status)),
    ...diskAndPeerMetrics(parseSamples(page)),
    ...serverMetrics(dependencies),
    ...(await processMetrics()),
  ];
}

function serverMetrics({ counts, running }: DispatchDependencies): readonly Metric[] {
  return [
    {
      kind: 'gauge',
      name: 'etcd_server_version',
      help: 'Version of etcd that this server is compatible with.',
      samples: [{ labels: { server_version: ETCD_VERSION }, value: 1 }],
    },
    {
      // Labels: grpc_type, grpc_service, grpc_method, grpc_code.
      kind: 'counter',
      name: 'grpc_server_handled_total',
      help: 'Completed calls, by status code.',
      samples: counts.samples(),
    },
    {
      // Labels: grpc_type, grpc_service, grpc_method.
      kind: 'histogram',
      name: 'grpc_server_handling_seconds',
      help: 'Latency of unary calls.',
      samples: counts.durations(),
    },
    single(
      'counter',
      'etcd_server_proposals_failed_total',
      'Writes and transactions that timed out or found no leader.',
      counts.failedProposals,
    ),
    single('gauge', 'kvorum_etcd_calls', 'Calls in flight.', running.size),
  ];
}

function sizeMetrics({ stateBytes, counts }: NodeStatus): readonly Metric[] {
  // `stateBytesUsed` is what counts against the limit, so size ÷ quota reaches 1 when writes are rejected.
  const { stateBytesUsed: used = stateBytes, stateBytesMax: quota } = counts;
  return [
    single('gauge', 'etcd_mvcc_db_total_size_in_bytes', 'Size of the store.', used),
    single('gauge', 'etcd_mvcc_db_total_size_in_use_in_bytes', 'The same, since nothing fragments.', used),
    ...(quota === undefined
      ? []
      : [single('gauge', 'etcd_server_quota_backend_bytes', 'The limit stateBytesMax.', quota)]),
  ];
}

function diskAndPeerMetrics(all: readonly NodeSample[]): readonly Metric[] {
  const syncs = all.filter(({ labels }) => labels['stage'] === 'fdatasync');
  const failures = all.filter(({ name }) => name === 'peer_failures_total');
  return [
    {
      // Labels: none.
      kind: 'histogram',
      name: 'etcd_disk_wal_fsync_duration_seconds',
      help: 'Time to sync the write-ahead log.',
      samples: histogramsIn(syncs, 'stage_duration_seconds'),
    },
    {
      // Labels: none.
      kind: 'histogram',
      name: 'etcd_disk_backend_commit_duration_seconds',
      help: 'Time to write one batch of changed records.',
      samples: histogramsIn(all, 'state_write_duration_seconds'),
    },
    {
      // Labels: To.
      kind: 'histogram',
      name: 'etcd_network_peer_round_trip_time_seconds',
      help: 'Round-trip time to another member.',
      samples: histogramsIn(all, 'peer_round_trip_seconds'),
    },
    {
      // Labels: To.
      kind: 'counter',
      name: 'etcd_network_peer_sent_failures_total',
      help: 'Failed or lost connections to another member.',
      samples: failures.map((sample) => ({ labels: peerLabel(sample), value: sample.value })),
    },
  ];
}

/** Reassembles the histograms with this name: one for each peer, or a single one. */
function histogramsIn(all: readonly NodeSample[], name: string): readonly ReportedDurations[] {
  return all
    .filter((sample) => sample.name === `${name}_sum`)
    .map((sum) => {
      const buckets = all
        .filter((each) => each.name === `${name}_bucket` && each.labels['peer'] === sum.labels['peer'])
        .map(({ labels: { le }, value }) => ({
          upToMs: le === '+Inf' ? Infinity : Number(le) * SECOND_MS,
          count: value,
        }));
      return { labels: peerLabel(sum), durations: { sumMs: sum.value * SECOND_MS, report: () => buckets } };
    });
}

/** etcd labels a peer with its member id in hexadecimal. */
function peerLabel({ labels: { peer } }: NodeSample): Readonly<Record<string, string>> {
  return peer === undefined ? {} : { To: Number(peer).toString(16) };
}

/** Parses the lines of the disk and peer metrics, whose label values need no escaping. */
function parseSamples(page: string): readonly NodeSample[] {
  const lines = page.matchAll(/^kvorum_((?:stage|state_write|peer)_\w+)(?:\{(.*)\})? (\S+)$/gm);
  return Array.from(lines, ([, name = '', labels = '', value]) => {
    const pairs = Array.from(labels.matchAll(/(\w+)="([^"]*)"/g), ([, label = '', text = '']) => [
      label,
      text,
    ]);
    return { name, labels: Object.fromEntries(pairs) as Record<string, string>, value: Number(value) };
  });
}
