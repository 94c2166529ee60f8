import type { Codec, EntryList, EntryNames } from '../../../../lib/base/codec.ts';
import type { Revision } from '../../../../lib/base/flavor.ts';
import type { StoredRecord } from '../../../records/records.ts';
import type { Steps } from '../../framework/steps.ts';
import type { MvccHistoryReader } from '../history/mvcc-history-reader.ts';
import { RANGE_BYTES_MAX } from '../keys/kv-limits.ts';
import { entryOf, fromKvRow, type KvRow } from '../keys/kv-records.ts';
import type { KvQueryResult, KvEntry, KvRange } from '../keys/kv-types.ts';

const NAMES: EntryNames = {
  key: 'key',
  value: 'value',
  numbers: ['createRevision', 'modRevision', 'version'],
};
const STEP_RECORDS = 16;

/** The earlier revision at which a range is read. */
export interface EarlierRevision {
  readonly history: MvccHistoryReader;
  readonly revision: Revision;
}

/**
 * Executes a range query and returns its entries pre-encoded. Most entries are copied from the stored bytes, which
 * takes a fifth of the time of decoding and re-encoding them.
 *
 * @param earlier - an earlier revision to read at; no key in the range may have been deleted since then. Undefined to
 *   read the current records
 */
export function* encodedRange(
  records: Iterable<StoredRecord>,
  { limit }: KvRange,
  codec: Codec,
  earlier?: EarlierRevision,
): Steps<KvQueryResult> {
  const list = codec.list(NAMES);
  let bytes = 0;
  let steps = 0;
  for (const record of records) {
    const added = addStored(list, record, earlier) ?? (yield* addOther(list, record, earlier));
    bytes += added ?? 0;
    if (added !== undefined && (list.length > limit || (list.length > 1 && bytes > RANGE_BYTES_MAX))) {
      list.undo();
      return resultOf(list, { more: true });
    }
    if (++steps % STEP_RECORDS === 0) yield;
  }
  return resultOf(list, { more: false });
}

function resultOf(list: EntryList, { more }: { readonly more: boolean }): KvQueryResult {
  const count = list.length;
  // The cast is safe: only the codec reads this result, and it accepts the encoded list in place of the entries.
  const entries = list.end() as unknown as readonly KvEntry[];
  return { kind: 'range', entries, count, more };
}

/** Adds a record in its stored form. Returns the size of its key and value; undefined if the record must be decoded. */
function addStored(
  list: EntryList,
  record: StoredRecord,
  earlier: EarlierRevision | undefined,
): number | undefined {
  const { packed } = record;
  const bytes = packed === undefined ? -1 : list.addRow(record.keyBytes, packed);
  if (bytes < 0) return undefined;
  if (earlier === undefined || list.secondNumber() <= earlier.revision) return bytes;
  list.undo();
  return undefined;
}

/** Decodes and adds a record, as of the earlier revision if one is given. Returns undefined if the key was absent then. */
function* addOther(
  list: EntryList,
  { key, value }: StoredRecord,
  earlier: EarlierRevision | undefined,
): Steps<number | undefined> {
  const current = fromKvRow(value as KvRow);
  const record = earlier === undefined ? current : yield* earlier.history.at(key, earlier.revision, current);
  if (record === undefined) return undefined;
  const entry: KvEntry = entryOf(key, record);
  list.add(entry);
  return key.length + entry.value.length;
}
