/** Takes messages out of the dead-letter queue: to retry them, on request, or when their retention expires. */

import { SINCE } from '../../../../lib/base/version.ts';
import type { ReadRecords, Records } from '../../../records/records.ts';
import type { Applied, At, MachineEvent } from '../../framework/machine.ts';
import { nextScan, removeReport, setRetentionScan } from './dead-letter-records.ts';
import { finish, makeReady } from './message-states.ts';
import { REQUEUE_MAX } from './queue-limits.ts';
import { getQueueMetadata } from './queue-metadata.ts';
import {
  enterGroup,
  getCounts,
  isGroupFree,
  lastFailedId,
  type MessageRecord,
  messagesOf,
} from './queue-records.ts';
import type { DeadLetterRange, QueueCommand, QueueResult } from './queue-types.ts';

interface Page {
  readonly messages: readonly MessageRecord[];
  /** The part of the range that remains; undefined if it has no further dead letter. */
  readonly rest?: DeadLetterRange;
}

export function requeueDeadLetters(
  records: Records,
  { queue, id, range }: Extract<QueueCommand, { kind: 'return' }>,
  at: At,
): Applied<QueueResult> {
  const wanted = id === undefined ? range : { after: id - 1, upTo: id };
  const { messages, rest } = readPage(records, queue, wanted, REQUEUE_MAX);
  const events = messages.flatMap((message) => requeue(records, message, at));
  const result = { kind: 'returned', count: messages.length, more: rest !== undefined } as const;
  return {
    result: rest === undefined || at.clusterVersion < SINCE.deadLetterRanges ? result : { ...result, rest },
    events,
  };
}

/** Returns a dead letter to its queue, with all its attempts. */
export function requeue(records: Records, message: MessageRecord, at: At): readonly MachineEvent[] {
  const { queue, group } = message;
  const isBehind = group !== undefined && !isGroupFree(records, queue, group);
  enterGroup(records, message);
  removeReport(records, message);
  const state = isBehind ? 'behind' : 'ready';
  const notes = message.notes === undefined ? undefined : { ...message.notes, lost: 0 };
  const fresh = { state, attempts: 0, receipt: 0, dueMs: at.timeMs, notes } as const;
  return makeReady(records, message, { ...message, ...fresh }, at);
}

export function purgeDeadLetters(
  records: Records,
  { queue, range }: Extract<QueueCommand, { kind: 'purge' }>,
  at: At,
): Applied<QueueResult> {
  const { messages, rest } = readPage(records, queue, range, REQUEUE_MAX);
  const events = messages.flatMap((message) => finish(records, message, at, { isDeleted: true }));
  return { result: { kind: 'purged', count: messages.length, ...(rest && { rest }) }, events };
}

/** Examines at most `limit` dead letters, deletes those whose retention has expired, and returns how many it examined. */
export function expireDeadLetters(records: Records, queue: string, limit: number, at: At): number {
  const { failedTtlMs = Infinity, scan } = getQueueMetadata(records, queue);
  const { messages, rest } = readPage(records, queue, { after: scan?.after ?? 0, upTo: Infinity }, limit);
  for (const message of messages)
    if (message.dueMs + failedTtlMs <= at.timeMs) finish(records, message, at, { isDeleted: true });
  const again = getCounts(records, queue).failed > 0 ? nextScan(failedTtlMs, at) : undefined;
  setRetentionScan(records, queue, rest === undefined ? again : { dueMs: at.timeMs + 1, after: rest.after });
  return messages.length;
}

/** @param range - by default, all that are in the dead-letter queue now */
function readPage(
  records: ReadRecords,
  queue: string,
  range: DeadLetterRange | undefined,
  limit: number,
): Page {
  const { after, upTo } = range ?? { after: 0, upTo: lastFailedId(records, queue) };
  const messages: MessageRecord[] = [];
  for (const message of messagesOf(records, 'failed', queue, after)) {
    if (message.id > upTo) break;
    if (messages.length === limit) return { messages, rest: { after: message.id - 1, upTo } };
    messages.push(message);
  }
  return { messages };
}
