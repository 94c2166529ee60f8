/**
 * Layout of every WebSocket message, for clients and nodes alike:
 * - the version byte
 * - the CRC-32 of everything after the checksum (4 bytes, big-endian)
 * - a msgpack array of rows. A row is an array that encodes one frame: its kind number, then its fields.
 *
 * The formats of the version byte, the checksum and the goodbye frame never change, so any two releases can at least
 * report to each other why they disconnect.
 *
 * The CRC-32 is needed because the TCP checksum has only 16 bits, and protects a message only up to the first proxy.
 * A message corrupted by a faulty proxy between two nodes must not be accepted as an entry or a vote.
 */

import { allocateBuffer, type BufferAllocator } from '../lib/base/buffer-pool.ts';
import type { Codec } from '../lib/base/codec.ts';
import { StoreError } from '../lib/base/errors.ts';
import { LARGE_BYTES_MIN } from '../lib/base/large-bytes.ts';
import {
  checksumWithParts,
  entryChecksum,
  largeBytesIn,
  partsOf,
  readEntryChecksum,
} from '../lib/codec/checksums.ts';
import { crc32 } from '../lib/codec/crc32.ts';
import { joinedCrc } from '../lib/codec/joined-crc.ts';
import { readChecksum } from '../lib/codec/known-checksums.ts';
import type { MsgpackCodec } from '../lib/codec/msgpack-codec.ts';
import { joinParts, placedParts } from '../lib/codec/msgpack-cut.ts';

/** Version of the message layout only. Frames have a separate protocol version, which nodes exchange in the handshake. */
export const MESSAGE_FORMAT = 1;

/** Size of the version byte and the checksum. */
const MESSAGE_HEADER_BYTES = 5;
const CRC_AT = 1;
const CRC_BYTES = 4;

/** Maximum number of frames in one WebSocket message. */
export const FRAMES_PER_MESSAGE_MAX = 65_536;

/** One frame, ready to be encoded: its kind number, then its fields. */
export type FrameFields = readonly unknown[];

type EntriesOf = (rows: readonly FrameFields[]) => readonly Uint8Array[];

/** Encodes the rows as one WebSocket message. */
export function encodeRows(
  codec: MsgpackCodec,
  rows: readonly FrameFields[],
  allocate: BufferAllocator = allocateBuffer,
  check?: (decodedRows: unknown, bytes: number) => void,
): Uint8Array<ArrayBuffer> {
  const message = codec.encodeAfterHeader(MESSAGE_HEADER_BYTES, rows, allocate, check);
  return seal(message, crc32(message.subarray(MESSAGE_HEADER_BYTES)));
}

/**
 * Like `encodeRows`, but optimized for large log entries, whose data `entries` extracts from the rows. Entry data is
 * immutable, so it is copied only once and its checksums are reused.
 */
export function encodeEntryRows(
  codec: MsgpackCodec,
  rows: readonly FrameFields[],
  entries: EntriesOf,
  allocate: BufferAllocator = allocateBuffer,
): Uint8Array<ArrayBuffer> {
  if (entries(rows).length === 0) return encodeRows(codec, rows, allocate);
  const cut = codec.cut(rows, LARGE_BYTES_MIN);
  const message = joinParts(cut, MESSAGE_HEADER_BYTES, allocate);
  const body = message.subarray(MESSAGE_HEADER_BYTES);
  return seal(message, checksumWithParts(body, placedParts(cut), entryChecksum));
}

/** A frame field that is encoded once and then shared by many messages. */
export interface EncodedField {
  readonly bytes: Uint8Array;
  readonly crc: number;
}

export function encodeField(codec: MsgpackCodec, field: readonly unknown[]): EncodedField {
  const bytes = codec.encodeAfterHeader(0, field);
  return { bytes, crc: crc32(bytes) };
}

/**
 * Encodes a message with one frame, except for the frame's last field. The caller sends the already encoded
 * `last` afterwards, so that many messages can share its memory.
 */
export function encodeBefore(codec: MsgpackCodec, row: FrameFields, last: EncodedField): Uint8Array {
  // The empty array stands in for the last field. It encodes as a single final byte, which `subarray` cuts off.
  const head = codec.encodeAfterHeader(MESSAGE_HEADER_BYTES, [[...row, []]]).subarray(0, -1);
  return seal(head, joinedCrc(crc32(head.subarray(MESSAGE_HEADER_BYTES)), last.crc, last.bytes.length));
}

/** Fills in the header. */
function seal(message: Uint8Array<ArrayBuffer>, crc: number): Uint8Array<ArrayBuffer> {
  message[0] = MESSAGE_FORMAT;
  // Writes the checksum byte by byte, because creating a `DataView` per message would take longer than all the rest.
  for (let at = 0; at < CRC_BYTES; at++) message[CRC_AT + at] = crc >>> (24 - 8 * at);
  return message;
}

/**
 * Decodes the rows of one WebSocket message, without validating their fields.
 *
 * @throws StoreError PROTOCOL_VERSION, PROTOCOL_VIOLATION
 */
export function decodeRows(codec: Codec, message: Uint8Array): readonly FrameFields[] {
  const body = bodyOf(message);
  checkChecksum(message, crc32(body));
  return decodeBody(codec, body);
}

/** Like `decodeRows`, but also caches the checksums of large byte arrays. */
export function decodeLargeRows(codec: Codec, message: Uint8Array): readonly FrameFields[] {
  return decodeCachingChecksums(codec, message, (rows) => largeBytesIn(rows, []), readChecksum);
}

/** Like `decodeRows`, but also caches the checksums of large log entries, whose data `entries` extracts from the rows. */
export function decodeEntryRows(
  codec: Codec,
  message: Uint8Array,
  entries: EntriesOf,
): readonly FrameFields[] {
  return decodeCachingChecksums(codec, message, entries, readEntryChecksum);
}

function decodeCachingChecksums(
  codec: Codec,
  message: Uint8Array,
  large: EntriesOf,
  checksum: (bytes: Uint8Array) => number,
): readonly FrameFields[] {
  const body = bodyOf(message);
  if (body.length < LARGE_BYTES_MIN) return decodeRows(codec, message);
  const rows = decodeBody(codec, body);
  checkChecksum(message, checksumWithParts(body, partsOf(body, large(rows)), checksum));
  return rows;
}

function bodyOf(message: Uint8Array): Uint8Array {
  const version = message[0];
  if (version === undefined) throw violation('an empty message');
  if (version !== MESSAGE_FORMAT) {
    throw new StoreError(
      'PROTOCOL_VERSION',
      `this end speaks protocol version ${MESSAGE_FORMAT}, the other one ${version}`,
    );
  }
  if (message.length <= MESSAGE_HEADER_BYTES) throw violation('a truncated message');
  return message.subarray(MESSAGE_HEADER_BYTES);
}

function checkChecksum(message: Uint8Array, crc: number): void {
  let expected = 0;
  for (let at = 0; at < CRC_BYTES; at++) expected = expected * 256 + (message[CRC_AT + at] ?? 0);
  if (expected !== crc) {
    throw violation('the message was corrupted in transit: its checksum does not match');
  }
}

function decodeBody(codec: Codec, body: Uint8Array): readonly FrameFields[] {
  const rows = valueOf(codec, body);
  if (!Array.isArray(rows)) throw violation('a message must be an array of frames');
  if (rows.length > FRAMES_PER_MESSAGE_MAX) throw violation(`${rows.length} frames in one message`);
  for (const row of rows) {
    if (!Array.isArray(row)) throw violation('a frame must be an array');
  }
  return rows as readonly FrameFields[];
}

/** Creates the error for a protocol violation by the remote side, after which its connection is unusable. */
export function violation(message: string, cause?: unknown): StoreError {
  return new StoreError('PROTOCOL_VIOLATION', message, cause === undefined ? {} : { cause });
}

function valueOf(codec: Codec, body: Uint8Array): unknown {
  try {
    return codec.decode(body);
  } catch (error) {
    throw violation('the message is not msgpack of plain values', error);
  }
}
