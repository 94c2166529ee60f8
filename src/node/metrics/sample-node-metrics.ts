import type { ReplicaStatus } from '../../core/replica/shared/status.ts';
import { ERROR_FACTS, type ErrorCode } from '../../lib/base/errors.ts';
import type { MetricsRowSample } from '../../lib/metrics/recent-metrics.ts';
import { memoryBytes } from '../../lib/process/metrics-sampler.ts';
import type { RequestCounts } from './request-counts.ts';

export interface NodeSampleSources {
  readonly requests: RequestCounts;
  /** Status of the replica. Undefined while the cluster is forming. */
  readonly replica: ReplicaStatus | undefined;
  /** Free disk space; Infinity if it is unknown. */
  readonly diskFreeBytes: number;
}

/** Error codes that count as failures of the cluster, in addition to the retryable codes. */
const FAILURES: ReadonlySet<ErrorCode> = new Set(['NO_SPACE', 'MACHINE_FAILED']);

/** Samples a node's client requests, and its lag, free disk space and memory. */
export function sampleNodeMetrics({
  requests,
  replica,
  diskFreeBytes,
}: NodeSampleSources): readonly MetricsRowSample[] {
  const errors = requests.sumFailed(isFailure);
  // Clients discover the leader by trying nodes, so a follower's redirect is not a failed request.
  const failed = requests.sumFailed((code) => code !== 'NOT_LEADER');
  const times: number[] = [];
  for (const { durations } of requests.all) durations.addTo(times);
  const responded = times.reduce((sum, count) => sum + count, 0);
  // A follower that knows no leader cannot know how far behind it is.
  const isFollowing = replica?.leader !== undefined;
  return [
    {
      kind: 'process',
      labels: {},
      counters: { requests: responded + failed, errors },
      times,
      gauges: {
        lagEntries: isFollowing ? replica.commitIndex - replica.appliedIndex : undefined,
        diskFreeBytes: Number.isFinite(diskFreeBytes) ? diskFreeBytes : undefined,
        memoryBytes: memoryBytes(),
      },
    },
  ];
}

function isFailure(code: ErrorCode): boolean {
  return code !== 'NOT_LEADER' && (ERROR_FACTS[code].retryable || FAILURES.has(code));
}
