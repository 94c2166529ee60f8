/**
 * The drained instances whose registration has expired. No query lists them. Their records, by key:
 * - `x/<service>/<id>`: the instance's last record. Its deadline is when the registry forgets it.
 * - `y/<deadline>/<service>/<id>`: index by that deadline.
 * - `m`: their number.
 */

import type { ReadRecords, Records } from '../../../records/records.ts';
import { DeadlineIndex } from '../../framework/deadline-index.ts';
import { REMEMBERED_DRAIN_MS, REMEMBERED_DRAINS_MAX } from '../../framework/limits.ts';
import type { InstanceRecord } from './instance-records.ts';
import { instanceKey } from './registry-requests.ts';

/** An item is an `instanceKey`. */
export const DRAIN_DEADLINES: DeadlineIndex = new DeadlineIndex('y/', '/');

export function getRememberedDrain(records: ReadRecords, key: string): InstanceRecord | undefined {
  return records.get(`x/${key}`);
}

/** Remembers a drained instance that expires at `timeMs`. */
export function rememberDrain(records: Records, record: InstanceRecord, timeMs: number): void {
  const key = instanceKey(record.instance);
  const deadlineMs = timeMs + REMEMBERED_DRAIN_MS;
  if (countDrains(records) >= REMEMBERED_DRAINS_MAX)
    for (const oldest of DRAIN_DEADLINES.due(records, deadlineMs, 1)) forgetDrain(records, oldest);
  records.put(`x/${key}`, { ...record, deadlineMs });
  records.put(DRAIN_DEADLINES.key(deadlineMs, key), 1);
  records.put('m', countDrains(records) + 1);
}

/** Does nothing if no drain is remembered for this `instanceKey`. */
export function forgetDrain(records: Records, key: string): void {
  const record = getRememberedDrain(records, key);
  if (record === undefined) return;
  records.delete(`x/${key}`);
  records.delete(DRAIN_DEADLINES.key(record.deadlineMs, key));
  records.put('m', countDrains(records) - 1);
}

function countDrains(records: ReadRecords): number {
  return records.get<number>('m') ?? 0;
}
