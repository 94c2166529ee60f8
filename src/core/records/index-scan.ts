import { assert, present } from '../../lib/base/assert.ts';
import type { ByteRange } from '../../lib/base/byte-range.ts';
import { hashOfBytes, hashPrefix } from '../../lib/base/hash.ts';
import { MsgpackCursor } from '../../lib/base/msgpack-cursor.ts';
import type { RowTree } from './record-order.ts';
import { NO_ROW, type RecordTable, type Row } from './record-table.ts';
import type { RowReader } from './space-view.ts';

/**
 * The first entries of a range of a secondary index. An entry's key ends with the key of the record that it refers to,
 * without `prefix`. The entry's value is the length of that part.
 */
export interface IndexScanOptions {
  readonly from: string;
  readonly to: string;
  readonly prefix: string;
  readonly limit: number;
  readonly reverse: boolean;
}

/** The result of an index scan. It is valid until a record changes. */
export interface ScannedRecords<T> {
  readonly length: number;
  /** Returns the key of an index entry. */
  keyAt(at: number): string;
  /** Returns the record that an index entry refers to. */
  valueAt(at: number): T;
  /** Like `valueAt`, but returns the encoded value; undefined if it is not packed. */
  packedAt(at: number): ByteRange | undefined;
}

const CURSOR = new MsgpackCursor();

/**
 * Finds the records that index entries refer to. Unlike `range` and `get`, it creates no string for a key, prefetches
 * the records together, and leaves the cache of decoded values alone.
 */
export function scanIndex<T>(
  tree: RowTree,
  table: RecordTable,
  reader: RowReader,
  options: IndexScanOptions,
): ScannedRecords<T> {
  const { prefix } = options;
  const entries = rowsOf(tree, table, options);
  const lengths = entries.map((row) => {
    const packed = reader.placeOf(row);
    return packed === undefined ? (reader.valueOf(row) as number) : CURSOR.seek(packed).readNumber();
  });
  const prefixHash = hashPrefix(prefix);
  const hashes = new Int32Array(entries.length);
  entries.forEach((row, at) => {
    const { bytes, to } = table.keyBytesOf(row);
    hashes[at] = hashOfBytes(bytes, to - (lengths[at] ?? 0), to, prefixHash);
  });
  table.lookAhead(hashes);
  const key = new Uint8Array(prefix.length + Math.max(0, ...lengths));
  for (let at = 0; at < prefix.length; at++) key[at] = prefix.charCodeAt(at);
  const entryAt = (at: number): Row => present(entries[at], 'the scan has this entry');
  const recordAt = (at: number): Row => {
    const { bytes, to } = table.keyBytesOf(entryAt(at));
    let end = prefix.length;
    for (let byte = to - (lengths[at] ?? 0); byte < to; byte++) key[end++] = bytes[byte] ?? 0;
    const row = table.findBytes({ bytes: key, from: 0, to: end }, hashes[at] ?? 0);
    assert(row !== NO_ROW && table.isThere(row), 'an index entry has its record');
    return row;
  };
  return {
    length: entries.length,
    keyAt: (at) => table.keyOf(entryAt(at)),
    valueAt: (at) => reader.valueOf(recordAt(at)) as T,
    packedAt: (at) => reader.placeOf(recordAt(at)),
  };
}

function rowsOf(tree: RowTree, table: RecordTable, { from, to, limit, reverse }: IndexScanOptions): Row[] {
  const rows: Row[] = [];
  if (tree.size === 0 || to <= from) return rows;
  const all = reverse ? tree.entriesReversed(table.probe(to), undefined, true) : tree.keys(table.probe(from));
  const end = table.probe(reverse ? from : to);
  for (const found of all) {
    const row = typeof found === 'number' ? found : found[0];
    if (rows.length === limit || table.compare(row, end) < 0 === reverse) break;
    rows.push(row);
  }
  return rows;
}
