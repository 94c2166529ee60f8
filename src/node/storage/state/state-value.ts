import { hashOf } from '../../../lib/base/hash.ts';
import { Slab } from '../../../lib/base/slab.ts';
import { loadNativeCrc32 } from '../../../lib/codec/native-crc32.ts';

const crc32 = loadNativeCrc32();

const STAMP_AT = 0;
export const BYTES_AT = 4;
export const HEADER_BYTES = 8;
const CHECKSUM_BYTES = 4;
/** CRC-32 residue: the CRC-32 of any data followed by its own little-endian CRC-32. */
const CRC_RESIDUE = 0x2144df1c;
const SLAB = new Slab();

export const BLOCK_PREFIX = 'b';
export const RECORD_PREFIX = 'r';
export const CHECKPOINT_KEY = 'm';

const BLOCK_DIGITS = 15;

/** Returns the key of a block. Keys sort in numeric order. */
export function blockKey(number: number): string {
  return BLOCK_PREFIX + String(number).padStart(BLOCK_DIGITS, '0');
}

/** Number of the block with this key. */
export function blockNumber(key: string): number {
  return Number(key.slice(BLOCK_PREFIX.length));
}

/**
 * A value as stored in LevelDB. Records are stored under `r` plus their key, blocks under `b` plus their number, and
 * the summary of all records (`StateCheckpoint`) under `m`.
 *
 * LevelDB does not verify what it reads, so each value has a checksum. The layout on disk is `stamp` (four bytes),
 * `bytes` (four bytes), the value, and a four-byte checksum over the key and all preceding fields. For a record with
 * large byte arrays, see `SplitValue`.
 */
export interface StoredValue {
  readonly value: Uint8Array;
  /** Approximate stored size of the value in bytes; see `RecordTree.bytes`. */
  readonly bytes: number;
  /** Version stamp that distinguishes this value from the record's earlier values; see `RecordChange`. */
  readonly stamp: number;
}

/** Encodes a value for LevelDB, with its checksum. */
export function sealValue(key: string, { value, bytes, stamp }: StoredValue): Uint8Array {
  const checksumAt = HEADER_BYTES + value.length;
  const stored = SLAB.take(checksumAt + CHECKSUM_BYTES);
  writeUint32(stored, STAMP_AT, stamp);
  writeUint32(stored, BYTES_AT, bytes);
  stored.set(value, HEADER_BYTES);
  writeUint32(stored, checksumAt, crc32(stored.subarray(0, checksumAt), hashOf(key) >>> 0));
  return stored;
}

/** Decodes a value. Undefined if it is corrupted or belongs to another key: the key's hash seeds the checksum. */
export function openValue(key: string, stored: Uint8Array): StoredValue | undefined {
  const isLong = stored.length >= HEADER_BYTES + CHECKSUM_BYTES;
  if (!isLong || crc32(stored, hashOf(key) >>> 0) !== CRC_RESIDUE) return undefined;
  const value = stored.subarray(HEADER_BYTES, stored.length - CHECKSUM_BYTES);
  return { value, bytes: readUint32(stored, BYTES_AT), stamp: readUint32(stored, STAMP_AT) };
}

/** Writes an unsigned 32-bit integer in little-endian order. */
export function writeUint32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
  bytes[at + 2] = value >>> 16;
  bytes[at + 3] = value >>> 24;
}

/** Reads an unsigned 32-bit integer in little-endian order. */
export function readUint32(bytes: Uint8Array, at: number): number {
  const low = (bytes[at] ?? 0) | ((bytes[at + 1] ?? 0) << 8);
  return (low | ((bytes[at + 2] ?? 0) << 16) | ((bytes[at + 3] ?? 0) << 24)) >>> 0;
}
