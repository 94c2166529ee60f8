/** MVCC reads: queries of the `kv` state machine at earlier revisions. They yield after each change examined. */

import type { Revision } from '../../../../lib/base/flavor.ts';
import type { RecordEntry } from '../../../records/records.ts';
import type { ReadSpaces } from '../../../records/spaces.ts';
import type { Steps } from '../../framework/steps.ts';
import type { MvccHistoryReader } from '../history/mvcc-history-reader.ts';
import { deletedKeys } from '../history/tombstones.ts';
import { RANGE_BYTES_MAX } from '../keys/kv-limits.ts';
import { rangeKv } from '../keys/kv-records.ts';
import type {
  KvQueryResult,
  KvChanges,
  KvDeleteEvent,
  KvPutEvent,
  KvRecord,
  KvRevisionRefused,
} from '../keys/kv-types.ts';

/** Returns why the store cannot read keys at a revision; undefined if it can. */
export function revisionRefused(
  { first, last }: MvccHistoryReader,
  revision: Revision,
): KvRevisionRefused | undefined {
  const numbers = { compactedRevision: first, revision: last };
  if (revision < first) return { kind: 'refused', reason: 'compacted', ...numbers };
  return revision > last ? { kind: 'refused', reason: 'future', ...numbers } : undefined;
}

interface Bounds {
  readonly from: string;
  readonly to?: string | undefined;
  readonly reverse?: boolean;
}

/** Yields the keys of a range as they were at a revision. Also yields undefined in between, so that the caller can pause. */
export function* rangeAt(
  spaces: ReadSpaces,
  history: MvccHistoryReader,
  bounds: Bounds,
  revision: Revision,
): Generator<RecordEntry<KvRecord> | undefined, void, undefined> {
  for (const [key, current] of knownKeys(spaces, bounds)) {
    const record = yield* history.at(key, revision, current);
    yield record === undefined ? undefined : [key, record];
  }
}

/** Yields the existing keys with their records, and the deleted keys whose deletion is still in the history. */
function* knownKeys(
  spaces: ReadSpaces,
  { from, to, reverse = false }: Bounds,
): Generator<readonly [key: string, current: KvRecord | undefined], void, undefined> {
  const deleted = deletedKeys(spaces, from, to, { reverse });
  let next = deleted.next();
  for (const existing of rangeKv(spaces.space('kv'), from, to, { reverse })) {
    for (; next.done !== true && next.value < existing[0] !== reverse; next = deleted.next())
      yield [next.value, undefined];
    yield existing;
  }
  for (; next.done !== true; next = deleted.next()) yield [next.value, undefined];
}

/** Lists the changes of a key, up to RANGE_BYTES_MAX. The first change is always returned. */
export function* changesOf(
  history: MvccHistoryReader,
  { key, before = Infinity, limit }: KvChanges,
): Steps<KvQueryResult> {
  const changes: (KvPutEvent | KvDeleteEvent)[] = [];
  let bytes = 0;
  for (const change of history.changes(key, before)) {
    yield;
    if (change === undefined) continue;
    bytes += 'value' in change ? change.value.length : 0;
    if (changes.length === limit || (changes.length > 0 && bytes > RANGE_BYTES_MAX))
      return { kind: 'changes', changes, more: true };
    changes.push(change);
  }
  return { kind: 'changes', changes, more: false };
}
