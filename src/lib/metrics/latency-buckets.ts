/** A histogram bucket: the number of durations up to a bound. In JSON, null means no upper bound. */
export interface LatencyBucket {
  readonly upToMs: number | null;
  readonly count: number;
}

/** Cumulative histogram of durations, ordered by bound. Each count includes those before it. */
export type LatencyBuckets = readonly LatencyBucket[];

/**
 * Returns the increase of each count since `before`. If any count has decreased, the counters were reset, and `counts`
 * is returned unchanged.
 */
export function increaseSince(counts: LatencyBuckets, before: LatencyBuckets = []): LatencyBuckets {
  const wasReset = counts.some(({ count }, at) => count < (before[at]?.count ?? 0));
  if (wasReset) return counts;
  return counts.map(({ upToMs, count }, at) => ({ upToMs, count: count - (before[at]?.count ?? 0) }));
}

/** Adds up histograms that have the same bounds. */
export function sumOf(all: readonly LatencyBuckets[]): LatencyBuckets {
  const [first = [], ...others] = all;
  if (others.length === 0) return first;
  return first.map(({ upToMs, count }, at) => ({
    upToMs,
    count: others.reduce((sum, each) => sum + (each[at]?.count ?? 0), count),
  }));
}

/** Returns the total number of durations. */
export function totalOf(counts: LatencyBuckets): number {
  return counts.at(-1)?.count ?? 0;
}

/** Returns the number of durations above `boundMs`, which must be a bucket bound. */
export function countAbove(counts: LatencyBuckets, boundMs: number): number {
  return totalOf(counts) - (counts.find(({ upToMs }) => upToMs === boundMs)?.count ?? 0);
}

/** Estimates a quantile (`part` from 0 to 1) by linear interpolation in its bucket. Undefined if the histogram is empty. */
export function latencyQuantile(counts: LatencyBuckets, part: number): number | undefined {
  const wanted = totalOf(counts) * part;
  if (wanted === 0) return undefined;
  let fromMs = 0;
  let fromCount = 0;
  for (const { upToMs, count } of counts) {
    if (upToMs === null || upToMs === Infinity) return fromMs;
    if (count >= wanted) return fromMs + ((upToMs - fromMs) * (wanted - fromCount)) / (count - fromCount);
    fromMs = upToMs;
    fromCount = count;
  }
  return fromMs;
}
