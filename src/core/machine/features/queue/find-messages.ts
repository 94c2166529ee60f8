/** Finds messages by the indexes that queue-records.ts maintains. */

import { fromOrderedKey, ORDERED_KEY_LENGTH, orderedKey } from '../../../../lib/base/binary-string.ts';
import type { ReadRecords } from '../../../records/records.ts';
import type { DeadlineIndex } from '../../framework/deadline-index.ts';
import { lengthPrefixed } from '../../framework/length-prefixed.ts';
import {
  deduplicationPrefix,
  getMessage,
  heldRunsIndex,
  groupKey,
  INDEX_PREFIXES,
  keyOf,
  type MessageRecord,
} from './queue-records.ts';
import type { MessageState } from './queue-types.ts';

/** Returns the id of the newest pending message with this deduplication key; undefined if there is none. */
export function findByDeduplicationKey(
  records: ReadRecords,
  queue: string,
  unique: string,
): number | undefined {
  const prefix = deduplicationPrefix(queue, unique);
  const [last] = records.range(prefix, `${prefix}\xff`, { limit: 1, reverse: true });
  return last === undefined ? undefined : fromOrderedKey(last[0].slice(prefix.length));
}

/** Yields the messages of a group in send order, except dead-lettered ones. */
export function* messagesOfGroup(
  records: ReadRecords,
  queue: string,
  group: string,
): Generator<MessageRecord> {
  const prefix = groupKey(queue, group);
  for (const [key] of records.range(prefix, `${prefix}\xff`)) {
    const message = getMessage(records, queue, fromOrderedKey(key.slice(prefix.length)));
    if (message !== undefined) yield message;
  }
}

/**
 * Returns the head of a group: the message that blocks the others. The head need not be the oldest message, because
 * an operator may have requeued older ones.
 */
export function getGroupHead(
  records: ReadRecords,
  queue: string,
  group: string | undefined,
): MessageRecord | undefined {
  if (group === undefined) return undefined;
  for (const message of messagesOfGroup(records, queue, group))
    if (message.state !== 'behind') return message;
  return undefined;
}

/** Whether a group has no message that would block a new one. */
export function isGroupFree(records: ReadRecords, queue: string, group: string): boolean {
  const [first] = messagesOfGroup(records, queue, group);
  return first === undefined;
}

/** Yields messages sorted by id: all messages of a queue, or those in the index of one state. */
export function* messagesOf(
  records: ReadRecords,
  state: MessageState | 'any',
  queue: string,
  after: number = 0,
): Generator<MessageRecord> {
  const messages = messagesIn(records, state === 'any' ? 'm' : INDEX_PREFIXES[state], queue, after);
  if (state !== 'ready') return yield* messages;
  const ranked = messagesIn(records, 'h', queue, after);
  let next = ranked.next();
  for (const message of messages) {
    for (; next.done !== true && next.value.id < message.id; next = ranked.next()) yield next.value;
    yield message;
  }
  for (; next.done !== true; next = ranked.next()) yield next.value;
}

/** Returns the first `max` ready messages that have neither a priority nor a limit key. */
export function unrankedMessages(records: ReadRecords, queue: string, max: number): readonly MessageRecord[] {
  return firstMessagesIn(records, 'r', queue, max);
}

/** Returns the first `max` messages that are held back. */
export function heldMessages(records: ReadRecords, queue: string, max: number): readonly MessageRecord[] {
  return firstMessagesIn(records, 'e', queue, max);
}

/** Returns the first `max` runs that are held back for these versions of their workflow. Version 0 has the new runs. */
export function heldRuns(
  records: ReadRecords,
  queue: string,
  {
    from,
    upTo,
    stepsVersion,
  }: { readonly from: number; readonly upTo: number; readonly stepsVersion?: number | undefined },
  max: number,
): readonly MessageRecord[] {
  const list = heldRunsIndex(stepsVersion);
  const keys = records.range(keyOf(list, queue, from), keyOf(list, queue, upTo + 1), { limit: max });
  const ids = Array.from(keys, ([key]) => fromOrderedKey(key.slice(-ORDERED_KEY_LENGTH)));
  return ids.flatMap((id) => getMessage(records, queue, id) ?? []);
}

function firstMessagesIn(
  records: ReadRecords,
  list: string,
  queue: string,
  max: number,
): readonly MessageRecord[] {
  const found: MessageRecord[] = [];
  for (const message of messagesIn(records, list, queue, 0)) if (found.push(message) === max) break;
  return found;
}

/** Returns the highest id in a queue, or in its dead-letter queue; 0 if that is empty. */
export function lastMessageId(records: ReadRecords, state: 'any' | 'failed', queue: string): number {
  const prefix = `${state === 'any' ? 'm' : 'f'}${lengthPrefixed(queue)}`;
  const [last] = records.range(prefix, `${prefix}\xff`, { limit: 1, reverse: true });
  return last === undefined ? 0 : fromOrderedKey(last[0].slice(prefix.length));
}

function* messagesIn(
  records: ReadRecords,
  list: string,
  queue: string,
  after: number,
): Generator<MessageRecord> {
  const prefix = list + lengthPrefixed(queue);
  for (const [key] of records.range(prefix + orderedKey(after + 1), `${prefix}\xff`)) {
    const message = getMessage(records, queue, fromOrderedKey(key.slice(prefix.length)));
    if (message !== undefined) yield message;
  }
}

/** Returns at most `limit` messages of `MESSAGE_DEADLINES` or `WALL_DEADLINES` that are due. */
export function dueMessages(
  records: ReadRecords,
  index: DeadlineIndex,
  nowMs: number,
  limit: number,
): readonly MessageRecord[] {
  return index.due(records, nowMs, limit).flatMap((item) => {
    const queue = item.slice(2, -ORDERED_KEY_LENGTH);
    return getMessage(records, queue, fromOrderedKey(item.slice(-ORDERED_KEY_LENGTH))) ?? [];
  });
}
