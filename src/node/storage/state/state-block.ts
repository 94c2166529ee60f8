import type { RecordTree } from '../../../core/records/record-tree.ts';
import type { RecordChange } from '../../../core/records/records.ts';
import { present } from '../../../lib/base/assert.ts';
import { binaryBytes } from '../../../lib/base/binary-string.ts';
import { allOf, type ByteRange, copyInto, lengthOf } from '../../../lib/base/byte-range.ts';
import { hashOfBytes } from '../../../lib/base/hash.ts';
import { Scratch } from '../../../lib/base/scratch.ts';
import type { Offloader } from './cold/offloader.ts';
import type { ValueLocation } from './split-value.ts';
import type { Tally } from './state-checkpoint.ts';
import { readUint32, writeUint32 } from './state-value.ts';

/** Thrown if a database is readable but corrupted: its content differs from what was written. */
export class DamagedStateError extends Error {
  override readonly name: string = 'DamagedStateError';
}

/** One record of a block. A deleted record (tombstone) has version stamp 0 and an empty value. */
export interface BlockRecord {
  readonly space: string;
  /** The record's key without the name of its key space. */
  readonly key: ByteRange;
  readonly value: ByteRange;
  /** Approximate stored size of the value in bytes; see `RecordTree.bytes`. */
  readonly bytes: number;
  /** Version stamp that distinguishes this value from the record's earlier values; see `RecordChange`. */
  readonly stamp: number;
}

/**
 * Creates a block record from a change, or from a record that has its own LevelDB row.
 *
 * @param key - prefixed with the name of its key space; each character represents one byte
 */
export function blockRecord({ key, bytes, stamp }: RecordMetadata, value: Uint8Array): BlockRecord {
  const slash = key.indexOf('/');
  const rest = present(binaryBytes(key.slice(slash + 1)), 'a key that is stored is binary');
  return { space: key.slice(0, slash), key: allOf(rest), value: allOf(value), bytes, stamp };
}

type RecordMetadata = Pick<RecordChange, 'key' | 'bytes' | 'stamp'>;

/**
 * Records of one key space, from a block with a valid checksum. Missing blocks are detected separately, by
 * `verifyCheckpoint`.
 */
export interface StateBlock {
  readonly space: string;
  readonly count: number;
  /**
   * Index of the block's age (a storage generation, see `StorageAges`), 0 for the oldest. Undefined for records stored
   * in individual rows.
   */
  readonly age: number | undefined;
  /** The encoded records, concatenated; see `BlockWriter`. */
  readonly records: Uint8Array;
  /** Where the values are stored, if that is one range of a value file. */
  readonly stored?: StoredBlock | undefined;
}

/** A block in a value file, or the value of a single large record. */
export interface StoredBlock {
  readonly key: string;
  readonly location: ValueLocation;
  /** Added to an offset in `StateBlock.records`, it gives the offset from `location`. */
  readonly shift: number;
}

/** Maximum block size in bytes. A block exceeds it only if it holds a single oversized record. */
export const BLOCK_BYTES: number = 512 * 1024;

/** Creates a reusable buffer for building blocks. Each block must be copied or written before the next one is started. */
export function createBlockScratch(): Scratch {
  return new Scratch(SCRATCH_BYTES_MIN, 2 * BLOCK_BYTES);
}

const SCRATCH_BYTES_MIN = 64 * 1024;

/** Size of a record's header: key length, value length, `bytes` and `stamp`, four bytes each. */
const RECORD_HEADER_BYTES = 16;
/** Size of a block's header, up to the space name: four bytes for the record count, one for the length of the name. */
const HEADER_BYTES = 5;

/** Combines records into blocks. */
export class BlockWriter {
  readonly #scratch: Scratch;
  #block: Uint8Array = NO_BLOCK;
  #space = '';
  #records = 0;
  #bytes = 0;

  /** @param scratch - buffer that holds the current block and is reused for the next */
  constructor(scratch: Scratch) {
    this.#scratch = scratch;
  }

  /** Whether the record fits into the block. If not, the caller must first `take` the block. */
  fits({ space, key, value }: BlockRecord): boolean {
    const bytes = RECORD_HEADER_BYTES + lengthOf(key) + lengthOf(value);
    return this.#records === 0 || (space === this.#space && this.#bytes + bytes <= BLOCK_BYTES);
  }

  /** Copies a record into the block, and returns the offset of its value. Keeps no reference to the record's memory. */
  add({ space, key, value, bytes, stamp }: BlockRecord): number {
    const keyLength = lengthOf(key);
    const valueLength = lengthOf(value);
    if (this.#records === 0) this.#begin(space, RECORD_HEADER_BYTES + keyLength + valueLength);
    const block = this.#block;
    const at = this.#bytes;
    writeUint32(block, at, keyLength);
    writeUint32(block, at + 4, valueLength);
    writeUint32(block, at + 8, bytes);
    writeUint32(block, at + 12, stamp);
    copyInto(block, at + RECORD_HEADER_BYTES, key);
    copyInto(block, at + RECORD_HEADER_BYTES + keyLength, value);
    this.#bytes += RECORD_HEADER_BYTES + keyLength + valueLength;
    this.#records++;
    return this.#bytes - valueLength;
  }

  /** Finishes the block and returns it, or undefined if it is empty. The bytes are valid until the next `add`. */
  take(): Uint8Array | undefined {
    if (this.#records === 0) return undefined;
    writeUint32(this.#block, 0, this.#records);
    this.#records = 0;
    return this.#block.subarray(0, this.#bytes);
  }

  /** @param recordBytes - length of the first record */
  #begin(space: string, recordBytes: number): void {
    const headerBytes = HEADER_BYTES + space.length;
    this.#block = this.#scratch.take(Math.max(BLOCK_BYTES, headerBytes + recordBytes));
    this.#block[4] = space.length;
    this.#bytes = writeText(this.#block, HEADER_BYTES, space);
    this.#space = space;
  }
}

const NO_BLOCK = new Uint8Array();

function writeText(block: Uint8Array, from: number, text: string): number {
  for (let at = 0; at < text.length; at++) block[from + at] = text.charCodeAt(at);
  return from + text.length;
}

/** Decodes a block whose checksum has been verified. The returned records share the block's memory. */
export function decodeBlock(block: Uint8Array, age?: number): StateBlock {
  const from = HEADER_BYTES + (block[4] ?? 0);
  const space = String.fromCharCode(...block.subarray(HEADER_BYTES, from));
  return { space, count: readUint32(block, 0), age, records: block.subarray(from) };
}

function keyHashes({ count, records }: StateBlock): Int32Array {
  const hashes = new Int32Array(count);
  let at = 0;
  for (let record = 0; record < count; record++) {
    const from = at + RECORD_HEADER_BYTES;
    const to = from + readUint32(records, at);
    hashes[record] = hashOfBytes(records, from, to);
    at = to + readUint32(records, at + 4);
  }
  return hashes;
}

/** Whether a block has a value to offload. */
export function hasValueToOffload(
  { space, count, records: bytes }: StateBlock,
  offloader: Offloader,
): boolean {
  for (let record = 0, at = 0; record < count; record++) {
    const key = {
      bytes,
      from: at + RECORD_HEADER_BYTES,
      to: at + RECORD_HEADER_BYTES + readUint32(bytes, at),
    };
    at = key.to + readUint32(bytes, at + 4);
    if (offloader.wants({ space, key, value: { bytes, from: key.to, to: at } })) return true;
  }
  return false;
}

/**
 * Loads a block's records into the tree, except those already loaded from newer blocks. Keeps no reference to the
 * block's memory.
 */
export function loadBlock(tree: RecordTree, block: StateBlock, tally: Tally, offloader?: Offloader): void {
  tree.loads(block.age ?? 0, block.age === undefined ? 0 : block.records.length);
  const space = tree.space(block.space);
  const bytes = block.records;
  const hashes = keyHashes(block);
  space.table.lookAhead(hashes);
  const key = { bytes, from: 0, to: 0 };
  const value = { bytes, from: 0, to: 0 };
  const record = { space: block.space, key, value };
  const { stored } = block;
  let coldAt: ReturnType<Offloader['loads']> | undefined;
  let at = 0;
  for (let count = 0; count < block.count; count++) {
    key.from = at + RECORD_HEADER_BYTES;
    key.to = key.from + readUint32(bytes, at);
    value.from = key.to;
    value.to = key.to + readUint32(bytes, at + 4);
    const stamp = readUint32(bytes, at + 12);
    const cold =
      stored !== undefined && offloader?.wants(record) === true
        ? (coldAt ??= offloader.loads(stored.key, stored.location))(stored.shift + value.from, value)
        : undefined;
    if (
      space.persistence.loadEarlier(key, cold ?? value, readUint32(bytes, at + 8), stamp, hashes[count] ?? 0)
    ) {
      tally.count++;
      tally.sum = (tally.sum + stamp) >>> 0;
    }
    at = value.to;
  }
}
