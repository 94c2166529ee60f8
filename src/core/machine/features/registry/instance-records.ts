/**
 * Records of the state machine `registry`, by key:
 * - `i/<service>/<id>`: an instance.
 * - `d/<deadline>/<service>/<id>`: index by deadline, the time at which the instance becomes critical or is removed.
 * - `n`: the number of instances.
 *
 * `remembered-drains.ts` has the other records.
 */

import { assert } from '../../../../lib/base/assert.ts';
import type { ReadRecords, Records } from '../../../records/records.ts';
import { DeadlineIndex } from '../../framework/deadline-index.ts';
import { instanceKey } from './registry-requests.ts';
import type { ServiceInstance } from './registry-types.ts';

/** An instance and its deadline in log time. At the deadline, a critical instance is removed; any other turns critical. */
export interface InstanceRecord {
  readonly instance: ServiceInstance;
  readonly deadlineMs: number;
  /** Log index of the last registration. Absent if that registration predates cluster version 6. */
  readonly registration?: number;
  /** Set while the instance is draining. Stays set while its status is `critical`, so that draining resumes on recovery. */
  readonly isDraining?: true;
}

/** Deadlines of the instances. An item is an `instanceKey`. */
export const INSTANCE_DEADLINES: DeadlineIndex = new DeadlineIndex('d/', '/');

/** Reads an instance by its `instanceKey`; undefined if there is none. */
export function getInstance(records: ReadRecords, key: string): InstanceRecord | undefined {
  return records.get(`i/${key}`);
}

/** Number of instances of all services. */
export function countInstances(records: ReadRecords): number {
  return records.get<number>('n') ?? 0;
}

/** Adds an instance, or replaces it and its deadline. */
export function putInstance(records: Records, record: InstanceRecord): void {
  const key = instanceKey(record.instance);
  const before = getInstance(records, key);
  if (before === undefined) records.put('n', countInstances(records) + 1);
  else records.delete(INSTANCE_DEADLINES.key(before.deadlineMs, key));
  records.put(`i/${key}`, record);
  records.put(INSTANCE_DEADLINES.key(record.deadlineMs, key), 1);
}

/** Removes an instance, which must exist, and its deadline. */
export function removeInstance(records: Records, record: InstanceRecord): void {
  const key = instanceKey(record.instance);
  records.delete(INSTANCE_DEADLINES.key(record.deadlineMs, key));
  assert(records.delete(`i/${key}`), 'an instance that is removed was there');
  const count = countInstances(records);
  assert(count > 0, 'the count of instances includes the one removed');
  records.put('n', count - 1);
}

/** Yields the instances of one service sorted by id, starting after the id `after`. */
export function* instancesOf(
  records: ReadRecords,
  service: string,
  after: string,
): Generator<ServiceInstance> {
  const from = `i/${service}/${after}${after === '' ? '' : '\0'}`;
  for (const [, { instance }] of records.range<InstanceRecord>(from, `i/${service}0`)) yield instance;
}

/** Yields the instances of every service whose name sorts after `after`, grouped by service. */
export function* instancesAfterService(records: ReadRecords, after: string): Generator<ServiceInstance> {
  const from = after === '' ? 'i/' : `i/${after}0`;
  for (const [, { instance }] of records.range<InstanceRecord>(from, 'i0')) yield instance;
}
