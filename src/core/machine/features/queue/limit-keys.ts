/**
 * Priorities, and limits per key. Keys that can deliver a message take turns (round-robin), so a backlog of one key
 * does not delay the others. Priorities order the messages within a key. Records:
 * - `q<queue><key><priority><id>`: a ready message with a limit key or a priority, in delivery order.
 * - `y<queue><key>`: the limits of a key and their usage.
 * - `v<queue><turn>`: a key that can deliver a message now. The lowest turn is next.
 *
 * All messages without a key share the turn of `NO_KEY`, which they need only while some key has a turn.
 */

import { fromOrderedKey, ORDERED_KEY_LENGTH, orderedKey } from '../../../../lib/base/binary-string.ts';
import type { ReadRecords, Records } from '../../../records/records.ts';
import { lengthPrefixed } from '../../framework/length-prefixed.ts';
import type { At } from '../../framework/machine.ts';
import { PRIORITY_MAX } from './queue-limits.ts';
import { countDeliveries, rateAllowance, type RateWindow, windowExpiryMs } from './queue-metadata.ts';
import { moveTimer } from './queue-timers.ts';
import type { MessageNotes, QueueKeyLimit } from './queue-types.ts';

export const NO_KEY = '';

interface KeyRecord extends RateWindow {
  /** Number of messages with this key, in any state. */
  readonly messages: number;
  /** Number of messages in flight. */
  readonly running: number;
  readonly concurrency?: number | undefined;
  /** Whether the rate limit is used up until `timerMs`. */
  readonly isThrottled?: boolean;
  /** Log time at which the throttling ends, or else at which the rate limiter's window is empty. */
  readonly timerMs?: number | undefined;
  readonly turn?: number | undefined;
}

const UNUSED: KeyRecord = { messages: 0, running: 0 };

/** Returns a ready message's key in the index `q`; undefined if it has neither a limit key nor a priority. */
export function rankKey(queue: string, id: number, metadata: MessageNotes | undefined): string | undefined {
  if (metadata?.limitKey === undefined && metadata?.priority === undefined) return undefined;
  const { limitKey = NO_KEY, priority = 0 } = metadata;
  return keyOf('q', queue, limitKey) + orderedKey(PRIORITY_MAX - priority) + orderedKey(id);
}

/** Returns the id of a key's next message in the index `q`; undefined if there is none. */
export function firstRankedId(records: ReadRecords, queue: string, key: string): number | undefined {
  const prefix = keyOf('q', queue, key);
  const [first] = records.range(prefix, `${prefix}\xff`, { limit: 1 });
  return first === undefined ? undefined : fromOrderedKey(first[0].slice(-ORDERED_KEY_LENGTH));
}

/** Returns the key whose turn it is; undefined if no key can deliver a message. */
export function keyInTurn(records: ReadRecords, queue: string): string | undefined {
  const prefix = turnPrefix(queue);
  const [first] = records.range<string>(prefix, `${prefix}\xff`, { limit: 1 });
  return first?.[1];
}

/** Whether the key has a concurrency limit, and can deliver a message. */
export function hasFreeSlot(records: ReadRecords, queue: string, key: string): boolean {
  const { turn, concurrency } = getKey(records, queue, key);
  return turn !== undefined && concurrency !== undefined;
}

/** Replaces the limits of a key that has a message. */
export function setKeyLimit(records: Records, queue: string, limit: QueueKeyLimit, at: At): void {
  const { key, concurrency, rate } = limit;
  changeKey(records, queue, key, (before) => withTimer({ ...before, concurrency, rate }, at));
}

/** Adds to the counts of a key. Call it after the index `q` is updated. */
export function countKeyMessages(
  records: Records,
  queue: string,
  key: string,
  added: Pick<KeyRecord, 'messages' | 'running'>,
): void {
  changeKey(records, queue, key, (before) => ({
    ...before,
    messages: before.messages + added.messages,
    running: before.running + added.running,
  }));
}

/** Counts a delivery against the key's rate limit, and lets all other keys go first. */
export function endTurn(records: Records, queue: string, key: string, at: At): void {
  changeKey(records, queue, key, (before) =>
    withTimer({ ...countDeliveries(before, 1, at), turn: undefined }, at),
  );
}

/** Handles the timer of a key. */
export function refreshKeyRate(records: Records, queue: string, key: string, at: At): void {
  changeKey(records, queue, key, (before) => withTimer(before, at));
}

/** Gives the messages without a key a turn if some are ready, and removes their turn otherwise. */
export function setUnkeyedTurn(
  records: Records,
  queue: string,
  { isReady }: { readonly isReady: boolean },
): void {
  const before = getKey(records, queue, NO_KEY);
  if (isReady === (before.turn !== undefined)) return;
  putKey(records, queue, NO_KEY, before, {
    ...UNUSED,
    turn: isReady ? lastTurn(records, queue) + 1 : undefined,
  });
}

function withTimer(record: KeyRecord, at: At): KeyRecord {
  const { count, nextMs } = rateAllowance(record, at);
  return { ...record, isThrottled: count === 0, timerMs: count === 0 ? nextMs : windowExpiryMs(record, at) };
}

/** Changes a key's record. The key has a turn exactly if it can deliver a message. */
function changeKey(
  records: Records,
  queue: string,
  key: string,
  change: (before: KeyRecord) => KeyRecord,
): void {
  const before = getKey(records, queue, key);
  const after = change(before);
  const { running, concurrency = Infinity, isThrottled = false } = after;
  const canDeliver =
    key !== NO_KEY &&
    running < concurrency &&
    !isThrottled &&
    firstRankedId(records, queue, key) !== undefined;
  const turn = canDeliver ? (after.turn ?? lastTurn(records, queue) + 1) : undefined;
  putKey(records, queue, key, before, { ...after, turn });
}

function putKey(records: Records, queue: string, key: string, before: KeyRecord, after: KeyRecord): void {
  const { messages, turn, timerMs } = after;
  if (before.turn !== turn) {
    if (before.turn !== undefined) records.delete(turnPrefix(queue) + orderedKey(before.turn));
    if (turn !== undefined) records.put(turnPrefix(queue) + orderedKey(turn), key);
  }
  moveTimer(records, { kind: 'rate', queue, key }, before.timerMs, timerMs);
  const fields = Object.entries(after).filter(([, value]) => value !== undefined && value !== false);
  if (messages === 0 && turn === undefined && timerMs === undefined) records.delete(keyOf('y', queue, key));
  else records.put(keyOf('y', queue, key), Object.fromEntries(fields));
}

function getKey(records: ReadRecords, queue: string, key: string): KeyRecord {
  return records.get<KeyRecord>(keyOf('y', queue, key)) ?? UNUSED;
}

function lastTurn(records: ReadRecords, queue: string): number {
  const prefix = turnPrefix(queue);
  const [last] = records.range(prefix, `${prefix}\xff`, { limit: 1, reverse: true });
  return last === undefined ? 0 : fromOrderedKey(last[0].slice(prefix.length));
}

function turnPrefix(queue: string): string {
  return `v${lengthPrefixed(queue)}`;
}

function keyOf(list: 'q' | 'y', queue: string, key: string): string {
  return list + lengthPrefixed(queue) + lengthPrefixed(key);
}
