/**
 * The records of the space `kvorum-versions`, which holds the kept history (see `kept-history.ts`):
 * - `s<prefix>`: the floor and the usage of a kept prefix.
 * - `r<length of the prefix><prefix><revision>`: the time, author, size and message of a revision.
 * - `c<revision><key>`: the event of a key, and the record that a deletion removed.
 * - `k<key>`: the revision at which a key was deleted. One at or below the floor may be outdated.
 * - `o<prefix>`: the revision up to which the records of a prefix are outdated, and wait for their removal.
 * - `g<revision>`: the revision at which a restored cluster continued, after it skipped those that follow this one.
 */

import { present } from '../../../../lib/base/assert.ts';
import { fromOrderedKey, ORDERED_KEY_LENGTH, orderedKey } from '../../../../lib/base/binary-string.ts';
import type { Revision } from '../../../../lib/base/flavor.ts';
import { prefixEnd, type ReadRecords, type RecordRangeOptions } from '../../../records/records.ts';
import type { KvRow } from '../keys/kv-records.ts';
import type { KeptUsage } from './mvcc-requests.ts';

/** A copy of a key's event. A deletion also has the record that it removed. */
export type KeptChange = readonly [kind: 'put' | 'delete', event: readonly unknown[], deleted?: KvRow];
/** `bytes` is the size of the revision's records. */
export type KeptRevision = readonly [wallMs: number, user: string, bytes: number, message?: string];

/** The latest rollbacks, as far as they have exceeded the limits of a prefix with no other change between them. */
export interface RollbackExcess {
  readonly revisions: number;
  readonly bytes: number;
}

/** The stored usage of a kept prefix. */
export interface UsageRecord extends KeptUsage {
  readonly excess?: RollbackExcess;
}

/** The length keeps the outdated revisions of a removed rule apart from those of a new rule that overlaps it. */
export function revisionKey(prefix: string, revision: Revision): string {
  return `r${orderedKey(prefix.length)}${prefix}${orderedKey(revision)}`;
}

export function changeKey(revision: Revision, key: string): string {
  return `c${orderedKey(revision)}${key}`;
}

/** Returns the bounds of the changes that a revision made under a prefix. */
export function changeBounds(revision: Revision, prefix: string): readonly [string, string | undefined] {
  const from = changeKey(revision, prefix);
  return [from, prefixEnd(from)];
}

/** Returns the user's key in the result of `changeKey`. */
export function changedKeyOf(recordKey: string): string {
  return recordKey.slice(1 + ORDERED_KEY_LENGTH);
}

export function readUsage(versions: ReadRecords, prefix: string): UsageRecord {
  return present(versions.get<UsageRecord>(`s${prefix}`), 'a kept prefix has its usage');
}

/** Yields the stored revisions of a kept prefix that lie after `after`, up to and including `upTo`. */
export function* readRevisions(
  versions: ReadRecords,
  prefix: string,
  { after, upTo, ...options }: RecordRangeOptions & { readonly after: Revision; readonly upTo: Revision },
): Generator<readonly [Revision, KeptRevision], void, undefined> {
  if (upTo <= after) return;
  const from = revisionKey(prefix, after + 1);
  for (const [key, kept] of versions.range<KeptRevision>(from, revisionKey(prefix, upTo + 1), options))
    yield [fromOrderedKey(key.slice(-ORDERED_KEY_LENGTH)), kept];
}
