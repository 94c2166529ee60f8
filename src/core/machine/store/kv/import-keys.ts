/**
 * Imports keys together with the revisions and versions that they have in another store.
 *
 * The history cannot hold such changes as events, because this store has used their revisions for its own changes. So
 * each batch counts as a compaction of the keys' history: earlier revisions of keys can no longer be read or watched.
 * The events of other state machines remain.
 *
 * The state machine `kvorum-past` has these records for imports:
 * - `imported`: the store's revision after the last batch.
 * - `source`: the store from which all user keys were imported. A put of a user key deletes this record.
 */

import { equalBytes } from '../../../../lib/base/equal-bytes.ts';
import type { Revision } from '../../../../lib/base/flavor.ts';
import type { Records } from '../../../records/records.ts';
import { AppliedAt } from '../../framework/applied-at.ts';
import type { At } from '../../framework/machine.ts';
import { SINCE } from '../../framework/since.ts';
import {
  type BeginImport,
  type ImportedKey,
  type ImportKeys,
  MVCC,
  type MvccResult,
} from '../history/mvcc-requests.ts';
import { clearTombstone } from '../history/tombstones.ts';
import { INTERNAL_KEY_PREFIX, partsOutsidePrefixes, RESERVED_PREFIXES } from '../keys/kv-limits.ts';
import { getKv, putKv } from '../keys/kv-records.ts';
import type { KvRecord } from '../keys/kv-types.ts';
import { trackExpiringKey } from '../keys/track-expiring-key.ts';
import { trackKeySize } from '../quota/key-growth.ts';
import { changeExpiry, expiryRefusal } from './key-expiry.ts';

interface SourceRecord {
  readonly name: string;
  /** Highest revision of the source that has been imported. */
  readonly revision: Revision;
}

/** Accepts an import if the store has no user keys, or only those of an earlier state of the same source. */
export function beginImport(
  records: Records,
  { source, revision, isDryRun }: BeginImport,
  at: At,
): MvccResult {
  const keys = AppliedAt.space(at, 'kv');
  const parts = partsOutsidePrefixes(reservedPrefixes(at), ['', undefined]);
  const isEmpty = parts.every(([from, to]) => Array.from(keys.range(from, to, { limit: 1 })).length === 0);
  const earlier = records.get<SourceRecord>('source');
  const isRepeat = earlier?.name === source && earlier.revision <= revision;
  const isAccepted = isRepeat || isEmpty;
  if (isAccepted && isDryRun !== true) records.put('source', { name: source, revision });
  return { kind: 'import-begun', isAccepted };
}

/** Returns the prefixes whose keys do not count as users' keys, since a deletion of all keys leaves them. */
function reservedPrefixes(at: At): readonly string[] {
  return at.clusterVersion >= SINCE.sparedInternalKeys ? RESERVED_PREFIXES : [INTERNAL_KEY_PREFIX];
}

/** Whether `forgetImportSource` can have an effect. */
export function hasImportSource(at: At): boolean {
  return AppliedAt.space(at, MVCC).get('source') !== undefined;
}

/** Records that a key is put by a client. An import can then no longer be repeated, as it would delete that key. */
export function forgetImportSource(at: At, key: string): void {
  const records = AppliedAt.space(at, MVCC);
  if (records.get('source') === undefined) return;
  if (!reservedPrefixes(at).some((prefix) => key.startsWith(prefix))) records.delete('source');
}

/** Stores one batch. The root state machine then advances the store to the revision in the result. */
export function importKeys(records: Records, command: ImportKeys, at: At): MvccResult {
  const keys = AppliedAt.space(at, 'kv');
  const revision = command.keys.reduce(
    (highest, { createRevision, modRevision }) => Math.max(highest, createRevision, modRevision),
    Math.max(at.revision, command.revision),
  );
  for (const key of command.deleted) replace(keys, key, getKv(keys, key), undefined, at);
  let renumbered = 0;
  for (const imported of command.keys) {
    const { key, lease, ...fields } = imported;
    const before = getKv(keys, key);
    const reason = expiryRefusal(key, lease, before?.life, at);
    if (reason !== undefined) return { kind: 'import-refused', reason };
    // The mod revision of a key never falls, and never stands for two values. Compare-and-swap depends on both.
    const isTaken =
      before !== undefined && before.modRevision >= fields.modRevision && !isSame(before, imported);
    if (isTaken) renumbered++;
    const record = { ...fields, ...(isTaken && { modRevision: revision }), ...(lease && { life: lease }) };
    replace(keys, key, before, record, at);
  }
  const source = records.get<SourceRecord>('source');
  if (source !== undefined && source.revision < command.revision)
    records.put('source', { ...source, revision: command.revision });
  records.put('imported', revision);
  return { kind: 'imported', revision, renumbered };
}

function isSame(record: KvRecord, { createRevision, modRevision, version, value }: ImportedKey): boolean {
  const hasRevisions = record.createRevision === createRevision && record.modRevision === modRevision;
  return hasRevisions && record.version === version && equalBytes(record.value, value);
}

function replace(
  keys: Records,
  key: string,
  before: KvRecord | undefined,
  after: KvRecord | undefined,
  at: At,
): void {
  changeExpiry(key, before?.life, after?.life, at);
  trackExpiringKey(at, key, before, after);
  trackKeySize(at, key, before?.value.length, after?.value.length);
  clearTombstone(at, key);
  if (after === undefined) keys.delete(key);
  else putKv(keys, key, after);
}
