import type { IncomingMessage } from 'node:http';
import { errorMessage, StoreError } from '../../lib/base/errors.ts';
import { parseRecentMetrics } from '../../lib/metrics/parse-recent-metrics.ts';
import type { RecentMetrics } from '../../lib/metrics/recent-metrics.ts';
import { boundedText } from './bounded-text.ts';
import { expectOk } from './request-node.ts';

/** Maximum size of one process's metrics in bytes. A node's metrics are about 10 KiB, and a busy gateway's a few MiB. */
const BYTES_MAX = 16 * 1_024 * 1_024;

/** HTTP status from a node whose release has no metrics history endpoint. */
const NOT_FOUND = 404;

/**
 * Reads a node's response with its metrics for the last hour.
 *
 * @throws StoreError UNREACHABLE, VERSION_UNSUPPORTED, or an authentication error
 */
export async function readNodeMetrics(response: IncomingMessage): Promise<RecentMetrics> {
  if (response.statusCode === NOT_FOUND) {
    response.destroy();
    throw new StoreError('VERSION_UNSUPPORTED', 'its release records no metrics history');
  }
  return readMetricsResponse(await expectOk(response));
}

/** @throws StoreError UNREACHABLE if the response contains no metrics */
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
