import { BYTES_AT, HEADER_BYTES, openValue, readUint32, sealValue, writeUint32 } from './state-value.ts';

/**
 * A record whose large byte arrays (parts) are stored in files next to LevelDB (`LargeValues`).
 *
 * LevelDB holds the rest of the record as a `StoredValue`, with the highest bit of `bytes` set. The value starts with
 * the number of parts, in four bytes. Then come 20 bytes per part, which contain the part's location. The rest of the
 * record follows.
 */
export interface SplitValue {
  /** The record's encoding, without its large byte arrays. */
  readonly rest: Uint8Array;
  readonly parts: readonly LocatedPart[];
  /** Approximate stored size of the whole value; see `RecordTree.bytes`. */
  readonly bytes: number;
  /** Version stamp that distinguishes this value from all earlier values of the record; see `RecordChange`. */
  readonly stamp: number;
}

export interface LocatedPart extends ValueLocation {
  /** Number of bytes of `rest` that come before this part. */
  readonly at: number;
}

/** Location of some bytes in the value files, with their checksum. */
export interface ValueLocation {
  /** Number of the file. */
  readonly file: number;
  readonly offset: number;
  readonly length: number;
  readonly crc: number;
}

/**
 * Flag in the `bytes` field of a record whose large byte arrays are in value files. So a record must be smaller than this.
 */
const SPLIT = 0x8000_0000;
const COUNT_BYTES = 4;
const PART_BYTES = 20;

/** Encodes a `SplitValue` for LevelDB, with a checksum. */
export function sealSplit(key: string, { rest, parts, bytes, stamp }: SplitValue): Uint8Array {
  const value = new Uint8Array(COUNT_BYTES + parts.length * PART_BYTES + rest.length);
  writeUint32(value, 0, parts.length);
  let to = COUNT_BYTES;
  for (const { at, file, offset, length, crc } of parts) {
    for (const number of [at, file, offset, length, crc]) {
      writeUint32(value, to, number);
      to += 4;
    }
  }
  value.set(rest, to);
  return sealValue(key, { value, bytes: bytes + SPLIT, stamp });
}

/**
 * Decodes a `SplitValue`. Undefined if the record is stored entirely in LevelDB, or if its key and value fail the checksum.
 */
export function openSplit(key: string, stored: Uint8Array): SplitValue | undefined {
  if (!isSplit(stored)) return undefined;
  const opened = openValue(key, stored);
  if (opened === undefined) return undefined;
  const { value, bytes, stamp } = opened;
  const parts: LocatedPart[] = [];
  let from = COUNT_BYTES;
  for (let count = readUint32(value, 0); count > 0; count--) {
    const number = (at: number): number => readUint32(value, from + 4 * at);
    parts.push({ at: number(0), file: number(1), offset: number(2), length: number(3), crc: number(4) });
    from += PART_BYTES;
  }
  return { rest: value.subarray(from), parts, bytes: bytes - SPLIT, stamp };
}

/**
 * Reassembles a record's whole encoding from `rest` and its large byte arrays.
 *
 * @param contents - the large byte arrays, in order
 */
export function joinSplitValue({ rest, parts }: SplitValue, contents: readonly Uint8Array[]): Uint8Array {
  const value = new Uint8Array(rest.length + contents.reduce((sum, part) => sum + part.length, 0));
  let from = 0;
  let to = 0;
  const add = (some: Uint8Array): void => {
    value.set(some, to);
    to += some.length;
  };
  for (const [index, { at }] of parts.entries()) {
    add(rest.subarray(from, at));
    add(contents[index] ?? new Uint8Array());
    from = at;
  }
  add(rest.subarray(from));
  return value;
}

function isSplit(stored: Uint8Array): boolean {
  return stored.length > HEADER_BYTES && readUint32(stored, BYTES_AT) >= SPLIT;
}
