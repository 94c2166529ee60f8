/**
 * Writes the record and the event of a put directly in their encoded form. The replaced record is copied into the event as
 * it is stored.
 *
 * The bytes are identical to those of `put` in `kv.ts`, because nodes compare hashes of their encoded records. The formats
 * are those of `kv-records.ts`, `kv-events.ts` and `history/revision-record.ts`.
 */

import { assert, present } from '../../../../lib/base/assert.ts';
import { binaryText } from '../../../../lib/base/binary-string.ts';
import type { ByteRange } from '../../../../lib/base/byte-range.ts';
import {
  encodedBytesLength,
  encodedNegatedLength,
  encodedNumberLength,
  MsgpackCursor,
} from '../../../../lib/base/msgpack-cursor.ts';
import type { RecordSpace } from '../../../records/record-space.ts';
import type { Row } from '../../../records/record-table.ts';
import { sizeOf } from '../../../records/size-of.ts';
import type { At } from '../../framework/machine.ts';
import { clearTombstone } from '../../store/history/tombstones.ts';
import { putRow, writePutRow } from '../../store/keys/kv-events.ts';
import { ROW_BYTES } from '../../store/keys/kv-records.ts';
import { KV, type KvLife, type KvResult } from '../../store/keys/kv-types.ts';
import type { BatchReader } from './batch-requests.ts';

export type PutResult = Extract<KvResult, { kind: 'put' }>;

/** Maximum sizes of an encoded put. With them, the record and the event are both small enough to be stored encoded. */
export const KEY_BYTES_MAX = 1024;
export const VALUE_BYTES_MAX: number = 12 * 1024;

/** Sizes by `sizeOf`, without the events, the key, the value and the replaced record. */
export const REVISION_BYTES: number = sizeOf([KV, []]);
const NUMBERS = { createRevision: 0, version: 0 };
const CREATING_BYTES = sizeOf(['put', '', putRow(NUMBERS, 0, 0, undefined, undefined)]);
const REPLACING_BYTES = sizeOf(['put', '', putRow(NUMBERS, 0, 0, undefined, [])]) - sizeOf([]);
const DEADLINE_BYTES = sizeOf(0);

const cursor = new MsgpackCursor();

/**
 * Returns the size of a put's event, by `sizeOf`; undefined if the put is too large for this file.
 *
 * @param replacedBytes - size of the key's record, by `sizeOf`; 0 if there is none
 * @param deadlineMs - log time at which the key will expire
 */
export function sizeOfEvent(
  keyLength: number,
  valueLength: number,
  replacedBytes: number,
  replaced: ByteRange | undefined,
  deadlineMs?: number,
): number | undefined {
  const valueBytes = Math.max(valueLength, replacedBytes - ROW_BYTES);
  if (keyLength > KEY_BYTES_MAX || valueBytes > VALUE_BYTES_MAX) return undefined;
  if (replacedBytes === 0)
    return CREATING_BYTES + keyLength + (deadlineMs === undefined ? 0 : DEADLINE_BYTES);
  return replaced === undefined ? undefined : REPLACING_BYTES + keyLength + replacedBytes;
}

/** Returns the deadline or lease in a key's encoded record; undefined if there is no record, or if the key never expires. */
export function expiryIn(record: ByteRange | undefined): KvLife | undefined {
  if (record === undefined || cursor.seek(record).readsArrayOf(4)) return undefined;
  cursor.skip(4);
  return cursor.isAtText ? cursor.readBinaryText() : cursor.readNumber();
}

/** Writes the part of a revision before its first event. */
export function beginRevision(out: MsgpackCursor, events: number): MsgpackCursor {
  out.writeArray(2);
  out.writeAscii(KV);
  out.writeArray(events);
  return out;
}

/**
 * Changes a key that `sizeOfEvent` has accepted, and writes the event to `out`.
 *
 * @param deadlineMs - log time at which the key expires, as an integer. The caller schedules that expiry.
 */
export function put(
  records: RecordSpace,
  key: string,
  value: Uint8Array,
  replaced: ByteRange | undefined,
  revision: number,
  at: At,
  out: MsgpackCursor,
  deadlineMs?: number,
): PutResult {
  beginEvent(out);
  writeKey(out, records, key);
  const result =
    replaced === undefined
      ? endCreatingEvent(out, revision, value.length, clearTombstone(at, key), deadlineMs)
      : endReplacingEvent(out, revision, value.length, replaced, deadlineMs);
  const size = ROW_BYTES + value.length + (deadlineMs === undefined ? 0 : DEADLINE_BYTES);
  const range = records.putPacked(key, recordLength(result, value, deadlineMs), size);
  writeRecord(range, result, value, deadlineMs);
  return result;
}

/** Like `put`, for the reader's current put. It needs the key as a string only if the record cannot stay in place. */
export function putBytes(
  records: RecordSpace,
  bytes: Uint8Array,
  { keyFrom, keyTo, valueTo }: BatchReader,
  row: Row,
  revision: number,
  at: At,
  out: MsgpackCursor,
): PutResult {
  const value = bytes.subarray(keyTo, valueTo);
  const replaced = records.packedAt(row);
  if (replaced === undefined)
    return put(records, binaryText(bytes, keyFrom, keyTo), value, undefined, revision, at, out);
  beginEvent(out);
  if (!out.copyAscii(bytes, keyFrom, keyTo)) writeKey(out, records, binaryText(bytes, keyFrom, keyTo));
  const result = endReplacingEvent(out, revision, value.length, replaced);
  const length = recordLength(result, value);
  const size = ROW_BYTES + value.length;
  const range =
    records.overwrite(row, length, size) ??
    records.putPacked(binaryText(bytes, keyFrom, keyTo), length, size);
  writeRecord(range, result, value);
  return result;
}

/** Writes the part of a put's event before its key. */
function beginEvent(out: MsgpackCursor): void {
  out.writeArray(3);
  out.writeAscii('put');
}

function writeKey(out: MsgpackCursor, records: RecordSpace, key: string): void {
  if (!out.writeAscii(key)) out.writeEncoded(present(records.codec, 'the records are packed').lend(key));
}

/**
 * Writes the part of an event after its key, for a key that does not exist.
 *
 * @param deleted - revision at which the key was deleted; 0 if that is not known
 */
function endCreatingEvent(
  out: MsgpackCursor,
  revision: number,
  valueLength: number,
  deleted: number,
  deadlineMs?: number,
): PutResult {
  const result = { kind: 'put', revision, createRevision: revision, version: 1 } as const;
  writePutRow(out, putRow<number, never>(result, deleted, valueLength, deadlineMs, undefined));
  return result;
}

/** Writes the part of an event after its key, for a key that exists. */
function endReplacingEvent(
  out: MsgpackCursor,
  revision: number,
  valueLength: number,
  replaced: ByteRange,
  deadlineMs?: number,
): PutResult {
  cursor.seek(replaced).readArrayLength();
  const createRevision = cursor.readNumber();
  const previousRevision = cursor.readNumber();
  const version = cursor.readMagnitude() + 1;
  assert(previousRevision < revision, 'revisions of a key rise');
  const result = { kind: 'put', revision, createRevision, version } as const;
  writePutRow(out, putRow(result, previousRevision, valueLength, deadlineMs, replaced));
  return result;
}

/** Returns the number of bytes that `writeRecord` writes. */
function recordLength(
  { createRevision, revision, version }: PutResult,
  value: Uint8Array,
  deadlineMs?: number,
): number {
  const others =
    1 + encodedNumberLength(createRevision) + encodedNumberLength(revision) + encodedBytesLength(value);
  if (deadlineMs === undefined) return others + encodedNumberLength(version);
  return others + encodedNegatedLength(version) + encodedNumberLength(deadlineMs);
}

function writeRecord(range: ByteRange, put: PutResult, value: Uint8Array, deadlineMs?: number): void {
  const out = cursor.seek(range);
  out.writeArray(deadlineMs === undefined ? 4 : 5);
  out.writeNumber(put.createRevision);
  out.writeNumber(put.revision);
  if (deadlineMs === undefined) out.writeNumber(put.version);
  else out.writeNegated(put.version);
  out.writeBytes(value);
  if (deadlineMs !== undefined) out.writeNumber(deadlineMs);
}
