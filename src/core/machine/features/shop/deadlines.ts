/**
 * Index of the shop's deadlines in log time. The keys `d/<deadline>/<what>` sort by time, so the first key is the
 * next deadline. `what` identifies the item that is due, and starts with a letter for the item's kind.
 */

import { fromOrderedKey, ORDERED_KEY_LENGTH, orderedKey } from '../../../../lib/base/binary-string.ts';
import type { ReadRecords, Records } from '../../../records/records.ts';

/** Adds a deadline. */
export function addDeadline(records: Records, deadlineMs: number, what: string): void {
  records.put(deadlineKey(deadlineMs, what), 1);
}

/** Removes a deadline, if there is one. */
export function removeDeadline(records: Records, deadlineMs: number, what: string): void {
  records.delete(deadlineKey(deadlineMs, what));
}

/** Removes the earliest deadline at or before `timeMs`. Returns the item that is due (`what` of `addDeadline`). */
export function takeDue(records: Records, timeMs: number): string | undefined {
  for (const [key] of records.range('d/', `d/${orderedKey(timeMs + 1)}`, { limit: 1 })) {
    records.delete(key);
    return key.slice(2 + ORDERED_KEY_LENGTH + 1);
  }
  return undefined;
}

/** Log time of the earliest deadline; undefined if there is none. */
export function earliestMs(records: ReadRecords): number | undefined {
  for (const [key] of records.range('d/', 'd0', { limit: 1 })) return fromOrderedKey(key.slice(2));
  return undefined;
}

function deadlineKey(deadlineMs: number, what: string): string {
  return `d/${orderedKey(deadlineMs)}/${what}`;
}
