import type { BenchmarkResult } from './benchmark-result.ts';
import { formatNumber } from './format-number.ts';

/** Number of cores that other processes may keep busy without a warning. */
const CORES_MAX = 0.2;

/** Returns a warning if other processes kept the host busy; undefined if they did not, or if that is unknown. */
export function noisyHostWarning(results: readonly BenchmarkResult[]): string | undefined {
  const cores = results.flatMap(({ medians }) =>
    Object.values(medians).flatMap((measurements) => measurements['othersCores'] ?? []),
  );
  const most = Math.max(0, ...cores);
  if (most <= CORES_MAX) return undefined;
  return `The host was not idle: other processes kept up to ${formatNumber(most)} CPU cores busy. Do not trust these results.`;
}
