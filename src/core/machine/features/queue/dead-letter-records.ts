/**
 * What happens to a message while it is in the dead-letter queue. The record `j<queue><id>` marks a dead letter that no
 * hook has handled yet. Its value is the log time until which a consumer has claimed it, or 0.
 */

import { present } from '../../../../lib/base/assert.ts';
import { fromOrderedKey, orderedKey } from '../../../../lib/base/binary-string.ts';
import type { Records } from '../../../records/records.ts';
import { lengthPrefixed } from '../../framework/length-prefixed.ts';
import type { At, MachineEvent } from '../../framework/machine.ts';
import { RETENTION_INTERVAL_MIN_MS, RETENTION_SCANS } from './queue-limits.ts';
import { getQueueMetadata, putQueueMetadata, type QueueMetadata } from './queue-metadata.ts';
import { getBody, getMessage, type MessageRecord, toListed } from './queue-records.ts';
import { moveTimer } from './queue-timers.ts';
import type { QueueReport, QueueResult } from './queue-types.ts';

/** Starts the retention period of a new dead letter, and notifies the queue's hook, if the queue has them. */
export function addDeadLetter(
  records: Records,
  { queue, id }: MessageRecord,
  at: At,
): readonly MachineEvent[] {
  const { failedTtlMs, scan, reportsFailures } = getQueueMetadata(records, queue);
  if (failedTtlMs !== undefined && scan === undefined)
    setRetentionScan(records, queue, nextScan(failedTtlMs, at));
  if (reportsFailures !== true) return [];
  records.put(reportPrefix(queue) + orderedKey(id), 0);
  return [{ kind: 'fail', key: `f${queue}`, value: { id } }];
}

/** Call it when a message leaves the dead-letter queue. */
export function removeReport(records: Records, { queue, id }: Pick<MessageRecord, 'queue' | 'id'>): void {
  records.delete(reportPrefix(queue) + orderedKey(id));
}

/** Marks the consumer's previous dead letter as handled, and claims the next one for it. */
export function claimReport(
  records: Records,
  { queue, finishMs, handled }: QueueReport,
  at: At,
): QueueResult {
  const metadata = getQueueMetadata(records, queue);
  if (metadata.reportsFailures !== true)
    putQueueMetadata(records, queue, { ...metadata, reportsFailures: true });
  const prefix = reportPrefix(queue);
  if (handled !== undefined && records.get(prefix + orderedKey(handled.id)) === handled.receipt)
    removeReport(records, { queue, id: handled.id });
  let firstFreeMs = Infinity;
  for (const [key, claimedUntilMs] of records.range<number>(prefix, `${prefix}\xff`)) {
    firstFreeMs = Math.min(firstFreeMs, claimedUntilMs);
    if (claimedUntilMs > at.timeMs) continue;
    const message = present(
      getMessage(records, queue, fromOrderedKey(key.slice(prefix.length))),
      'a report has its message',
    );
    const receipt = at.timeMs + finishMs;
    records.put(key, receipt);
    return { kind: 'report', claimed: { message: toListed(message, getBody(records, message)), receipt } };
  }
  return firstFreeMs === Infinity ? { kind: 'report' } : { kind: 'report', retryMs: firstFreeMs - at.timeMs };
}

/** Sets or cancels the next scan for expired dead letters. */
export function setRetentionScan(records: Records, queue: string, scan: QueueMetadata['scan']): void {
  const metadata = getQueueMetadata(records, queue);
  moveTimer(records, { kind: 'retention', queue }, metadata.scan?.dueMs, scan?.dueMs);
  putQueueMetadata(records, queue, { ...metadata, scan });
}

export function nextScan(failedTtlMs: number, { timeMs }: At): QueueMetadata['scan'] {
  return {
    dueMs: timeMs + Math.max(RETENTION_INTERVAL_MIN_MS, Math.ceil(failedTtlMs / RETENTION_SCANS)),
    after: 0,
  };
}

function reportPrefix(queue: string): string {
  return `j${lengthPrefixed(queue)}`;
}
