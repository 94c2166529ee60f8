/**
 * IDs that senders choose or generate. They are independent of the run history, which may be evicted at any time. Records:
 * - `I<queue><custom ID>`: see `CustomIdRow`.
 * - `G<log time><queue><id>`: the evictable IDs, in the order in which they expire. `C`: the size of all their records.
 *
 * A generated ID deduplicates nothing. Once its job has ended, it counts with the results of all queues for as long as the job's
 * result is stored, and is evictable after that.
 */

import { ORDERED_KEY_LENGTH, orderedKey } from '../../../../lib/base/binary-string.ts';
import type { RecordTree } from '../../../records/record-tree.ts';
import type { CountedRecords, ReadRecords, Records } from '../../../records/records.ts';
import { sizeOf } from '../../../records/size-of.ts';
import { lengthPrefixed } from '../../framework/length-prefixed.ts';
import type { At } from '../../framework/machine.ts';
import { SINCE } from '../../framework/since.ts';
import { jobResultExpiryMs } from '../../store/keys/job-results.ts';
import { CUSTOM_ID_TTL_MS, FREED_IDS_MAX, RESULT_TTL_MS } from './queue-limits.ts';
import { getQueueMetadata } from './queue-metadata.ts';
import type { MessageRecord } from './queue-records.ts';
import { QUEUES } from './queue-requests.ts';
import { moveTimer, type QueueTimer, timerKey } from './queue-timers.ts';
import type { FreedIds, FreeIds, RunOutcome } from './run-types.ts';
import type { JobAddress } from './step-types.ts';
import { addResultBytes, getResult } from './workflow/run-results.ts';

type CustomIdRow = readonly [
  id: number,
  /** Log time of the ID's timer, once its job has ended. */
  dueMs?: number,
  /** Set for a generated ID. */
  outcome?: RunOutcome,
  /** Log time at which a generated ID expires, if its timer is that of the result. */
  expiresMs?: number,
  /** Set if that ID counts only in the shared budget, and not in its queue's. */
  isShared?: true,
];

/** The internal command that evicts generated IDs down to this size, in bytes. */
export interface EvictIds {
  readonly evictIds: number;
}

/** Returns the id of the job that a request addresses; undefined if its custom ID is unknown. */
export function resolveId(records: ReadRecords, { queue, id, customId }: JobAddress): number | undefined {
  return customId === undefined ? id : records.get<CustomIdRow>(keyOf(queue, customId))?.[0];
}

/** Returns how the job with a generated ID has ended; undefined for any other address. */
export function findOutcomeById(
  records: ReadRecords,
  { queue, customId }: JobAddress,
): RunOutcome | undefined {
  return customId === undefined ? undefined : records.get<CustomIdRow>(keyOf(queue, customId))?.[2];
}

/** Assigns a custom ID to a job. */
export function putCustomId(records: Records, queue: string, customId: string, row: CustomIdRow): void {
  records.put(keyOf(queue, customId), row);
  moveTimer(records, timerOf(queue, customId), undefined, row[1]);
  trackGeneratedId(records, { queue, customId, row }, 1);
}

/** Starts the retention period of the custom ID of a job that ends. */
export function retainCustomId(records: Records, message: MessageRecord, outcome: RunOutcome, at: At): void {
  const { queue, id, notes: { customId, generatedId } = {} } = message;
  if (customId === undefined) return;
  const expiresMs = at.timeMs + (getQueueMetadata(records, queue).idTtlMs ?? CUSTOM_ID_TTL_MS);
  if (generatedId === undefined) putCustomId(records, queue, customId, [id, expiresMs]);
  else if (generatedId === 'without-result') putCustomId(records, queue, customId, [id, expiresMs, outcome]);
  else
    putCustomId(
      records,
      queue,
      customId,
      rowBesideResult([id, at.timeMs + RESULT_TTL_MS, outcome, expiresMs], at),
    );
}

function rowBesideResult(row: readonly [number, number, RunOutcome, number], at: At): CustomIdRow {
  return at.clusterVersion < SINCE.sharedResultIds ? row : [...row, true];
}

/** Frees the custom ID of a job that has ended. Returns whether there was one. */
export function freeCustomId(records: Records, queue: string, customId: string): boolean {
  const row = records.get<CustomIdRow>(keyOf(queue, customId));
  if (row?.[1] === undefined) return false;
  moveTimer(records, timerOf(queue, customId), row[1], undefined);
  trackGeneratedId(records, { queue, customId, row }, -1);
  return records.delete(keyOf(queue, customId));
}

/** Handles the timer of a custom ID. */
export function expireCustomId(records: Records, queue: string, encoded: string, at: At): void {
  const customId = decodeURIComponent(encoded);
  const [id = 0, , outcome, expiresMs] = records.get<CustomIdRow>(keyOf(queue, customId)) ?? [];
  freeCustomId(records, queue, customId);
  if (outcome === undefined || expiresMs === undefined) return;
  // A handler may acknowledge its job long before it returns the result.
  const resultMs = jobResultExpiryMs(at, queue, id) ?? 0;
  if (resultMs > at.timeMs)
    putCustomId(records, queue, customId, rowBesideResult([id, resultMs, outcome, expiresMs], at));
  else if (expiresMs > at.timeMs) putCustomId(records, queue, customId, [id, expiresMs, outcome]);
}

/** Frees some IDs of finished jobs ahead of their time, except those whose results are still stored. */
export function freeIds(records: Records, { queue, expiringWithinMs, after }: FreeIds, at: At): FreedIds {
  const prefix = keyOf(queue, '');
  const rows = Array.from(
    records.range<CustomIdRow>(`${keyOf(queue, after ?? '')}\0`, `${prefix}\xff`, { limit: FREED_IDS_MAX }),
  );
  let count = 0;
  let last = '';
  for (const [key, [id, dueMs = Infinity, , expiresMs = dueMs]] of rows) {
    last = decodeURIComponent(key.slice(prefix.length));
    if (expiresMs > at.timeMs + expiringWithinMs) continue;
    const hasResult = (jobResultExpiryMs(at, queue, id) ?? getResult(records, { queue, id })) !== undefined;
    if (!hasResult && freeCustomId(records, queue, last)) count++;
  }
  return { kind: 'freed', count, ...(rows.length === FREED_IDS_MAX && { last }) };
}

/** Returns the number of IDs that are not evictable, including those of jobs that have not ended. */
export function countRetainedIds(records: CountedRecords): number {
  return records.count('I', 'J') - records.count('G', 'H');
}

export function evictableIdBytes(records: ReadRecords): number {
  return records.get<number>('C') ?? 0;
}

export function evictIds(tree: RecordTree, { evictIds: bytesMax }: EvictIds): void {
  const records = tree.space(QUEUES);
  const queueAt = 1 + ORDERED_KEY_LENGTH;
  for (const [key, customId] of Array.from(records.range<string>('G', 'H', { limit: FREED_IDS_MAX }))) {
    if (evictableIdBytes(records) <= bytesMax) break;
    freeCustomId(records, key.slice(queueAt, -ORDERED_KEY_LENGTH), customId);
  }
}

/** Adds a generated ID to the results or to the evictable IDs, or with the sign -1 removes it from them. */
function trackGeneratedId(
  records: Records,
  { queue, customId, row }: { readonly queue: string; readonly customId: string; readonly row: CustomIdRow },
  sign: 1 | -1,
): void {
  const [id, dueMs = 0, outcome, expiresMs, isShared] = row;
  if (outcome === undefined) return;
  const timer = timerOf(queue, customId);
  const bytes = recordBytes(keyOf(queue, customId), row) + recordBytes(timerKey(timer, dueMs), timer);
  if (expiresMs !== undefined) return addResultBytes(records, isShared ? '' : queue, sign * bytes);
  const key = `G${orderedKey(dueMs)}${queue}${orderedKey(id)}`;
  if (sign > 0) records.put(key, customId);
  else records.delete(key);
  const total = evictableIdBytes(records) + sign * (bytes + recordBytes(key, customId));
  if (total === 0) records.delete('C');
  else records.put('C', total);
}

/** Returns what a record adds to the size of the queues' space. */
function recordBytes(key: string, value: unknown): number {
  return `${QUEUES}/${key}`.length + sizeOf(value);
}

function timerOf(queue: string, customId: string): QueueTimer {
  return { kind: 'custom-id', queue, key: encodeURIComponent(customId) };
}

/** A custom ID is text, which percent-encoding turns into a binary string. */
function keyOf(queue: string, customId: string): string {
  return `I${lengthPrefixed(queue)}${encodeURIComponent(customId)}`;
}
