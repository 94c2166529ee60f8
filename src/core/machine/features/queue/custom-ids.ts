/**
 * IDs that senders choose. The record `I<queue><custom ID>` holds the id of the job and, once that has ended, the log time
 * at which the custom ID becomes free. It is independent of the run history, which may be evicted at any time.
 */

import type { ReadRecords, Records } from '../../../records/records.ts';
import { lengthPrefixed } from '../../framework/length-prefixed.ts';
import { moveTimer, type QueueTimer } from './queue-timers.ts';
import type { JobAddress } from './step-types.ts';

type CustomIdRow = readonly [id: number, expiresMs?: number];

/** Returns the id of the job that a request addresses; undefined if its custom ID is unknown. */
export function resolveId(records: ReadRecords, { queue, id, customId }: JobAddress): number | undefined {
  return customId === undefined ? id : records.get<CustomIdRow>(keyOf(queue, customId))?.[0];
}

/** Assigns a custom ID to a job: until further notice, or until the log time `expiresMs`. */
export function putCustomId(records: Records, queue: string, customId: string, row: CustomIdRow): void {
  records.put(keyOf(queue, customId), row);
  moveTimer(records, timerOf(queue, customId), undefined, row[1]);
}

/** Frees the custom ID of a job that has ended. Returns whether there was one. */
export function freeCustomId(records: Records, queue: string, customId: string): boolean {
  const [, expiresMs] = records.get<CustomIdRow>(keyOf(queue, customId)) ?? [];
  if (expiresMs === undefined) return false;
  moveTimer(records, timerOf(queue, customId), expiresMs, undefined);
  return records.delete(keyOf(queue, customId));
}

function timerOf(queue: string, customId: string): QueueTimer {
  return { kind: 'custom-id', queue, key: encodeURIComponent(customId) };
}

/** Handles the timer of a custom ID. */
export function expireCustomId(records: Records, queue: string, timerKey: string): void {
  freeCustomId(records, queue, decodeURIComponent(timerKey));
}

/** A custom ID is text, which percent-encoding turns into a binary string. */
function keyOf(queue: string, customId: string): string {
  return `I${lengthPrefixed(queue)}${encodeURIComponent(customId)}`;
}
