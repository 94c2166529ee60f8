import { errorMessage, StoreError } from '../../lib/base/errors.ts';
import { parseRecentMetrics } from '../../lib/metrics/parse-recent-metrics.ts';
import type { RecentMetrics } from '../../lib/metrics/recent-metrics.ts';
import { boundedText } from './bounded-text.ts';

/** Maximum size of one process's metrics in bytes. A node's metrics are about 10 KiB, and a busy gateway's a few MiB. */
const BYTES_MAX = 16 * 1_024 * 1_024;

/**
 * Reads the response of a node or a service with its metrics for the last hour.
 *
 * @throws StoreError UNREACHABLE if the response contains no metrics
 */
export async function readMetricsResponse(response: AsyncIterable<Uint8Array>): Promise<RecentMetrics> {
  let metrics: RecentMetrics | undefined;
  try {
    metrics = parseRecentMetrics(JSON.parse(await boundedText(response, BYTES_MAX, 'the response')));
  } catch (cause) {
    throw new StoreError('UNREACHABLE', `its metrics cannot be read: ${errorMessage(cause)}`, { cause });
  }
  if (metrics === undefined) throw new StoreError('UNREACHABLE', 'its response contains no metrics');
  return metrics;
}
