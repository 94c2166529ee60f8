import type { DurationSample } from '../../lib/metrics/metrics-text.ts';
import type { MetricsRowKind, MetricsRowLabels, MetricsRowSample } from '../../lib/metrics/recent-metrics.ts';

type Labels = NonNullable<DurationSample['labels']>;

export interface RequestGroups {
  readonly kind: MetricsRowKind;
  /** Maps the labels of a request to the labels of its group. */
  readonly subjectOf: (labels: Labels) => MetricsRowLabels;
}

/** Sums the requests and errors per service, route or instance. */
export function groupRequests(
  requests: readonly DurationSample[],
  { kind, subjectOf }: RequestGroups,
): readonly MetricsRowSample[] {
  const groups = new Map<string, Group>();
  for (const { labels: all = {}, durations } of requests) {
    const labels = subjectOf(all);
    const key = `${labels.service}\n${labels.route}\n${labels.instance}`;
    const group = groups.getOrInsertComputed(key, () => ({ labels, good: [], failed: [] }));
    durations.addTo(isFailure(all) ? group.failed : group.good);
  }
  return Array.from(groups.values(), ({ labels, good, failed }) => {
    const errors = sumOf(failed);
    return { kind, labels, counters: { requests: sumOf(good) + errors, errors }, times: good };
  });
}

interface Group {
  readonly labels: MetricsRowLabels;
  /** Number of successful requests in each duration bucket. */
  readonly good: number[];
  readonly failed: number[];
}

function sumOf(ranges: readonly number[]): number {
  return ranges.reduce((sum, count) => sum + count, 0);
}

/** Whether the request counts as a service failure: a 5xx response, or no response. */
function isFailure({ status, result }: Labels): boolean {
  const end = String(status ?? result);
  return end === '5xx' || (/^[A-Z]/.test(end) && end !== 'ABORTED');
}
