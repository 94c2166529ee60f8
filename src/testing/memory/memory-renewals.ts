/**
 * Keeps the leases and registrations of running clients alive while time jumps. No client code runs during a jump, so one
 * renewal at its end has the effect of all that a process would send, and a jump of a year costs no more than a short one.
 */

import type { Renewal } from '../../client/cluster-channel.ts';
import { getInstance, putInstance } from '../../core/machine/features/registry/instance-records.ts';
import { REGISTRY_REQUESTS } from '../../core/machine/features/registry/registry-requests.ts';
import { graceMsOf } from '../../core/machine/features/registry/registry.ts';
import { getLease, putLease } from '../../core/machine/store/keys/lease-records.ts';
import { LEASES } from '../../core/machine/store/keys/lease-requests.ts';
import type { RecordTree } from '../../core/records/record-tree.ts';

/** Moves the deadline to where a renewal at the log time `timeMs` would put it. What has ended stays ended. */
export function renewUntil(tree: RecordTree, renewal: Renewal, timeMs: number): void {
  const subject = renewal.subject();
  if (subject.kind === 'lease') {
    const records = tree.space(LEASES);
    const lease = getLease(records, subject.id);
    if (lease !== undefined) putLease(records, { ...lease, deadlineMs: timeMs + lease.ttlMs });
    return;
  }
  const records = tree.space(REGISTRY_REQUESTS.name);
  const record = getInstance(records, subject.key);
  if (record !== undefined && record.registration === subject.registration)
    putInstance(records, { ...record, deadlineMs: timeMs + graceMsOf(record.instance) });
}

/** Whether a lease is gone, or an instance is critical or gone. */
export function hasExpired(tree: RecordTree, renewal: Renewal): boolean {
  const subject = renewal.subject();
  if (subject.kind === 'lease') return getLease(tree.space(LEASES), subject.id) === undefined;
  const record = getInstance(tree.space(REGISTRY_REQUESTS.name), subject.key);
  return record === undefined || record.instance.status === 'critical';
}
