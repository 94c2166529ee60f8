/** CRC-32 of entries and messages. The checksum of a large part is often known already: see `known-checksums.ts`. */

import { LARGE_BYTES_MIN } from '../base/large-bytes.ts';
import { continuedCrc, joinedCrc } from './joined-crc.ts';
import { checksumOf, cachedChecksum, cacheChecksum, readChecksum } from './known-checksums.ts';
import { checkMsgpack } from './msgpack-check.ts';

/** Arrays and objects with more items than this are not searched for large byte arrays: their items are small. */
const ITEMS_MAX = 64;

/** Part of a byte array, and its offset in that array. */
export interface BytesAtOffset {
  readonly at: number;
  readonly bytes: Uint8Array;
}

/** Returns the CRC-32 of a log entry's immutable data, and caches the checksums of the large values in the data. */
export function entryChecksum(data: Uint8Array): number {
  return cachedChecksum(data) ?? cacheChecksum(data, checksumWithValues(data, checksumOf));
}

/** Like `entryChecksum`, for data that has just arrived: reads every byte, even if a checksum is cached. */
export function readEntryChecksum(data: Uint8Array): number {
  return cacheChecksum(data, checksumWithValues(data, readChecksum));
}

function checksumWithValues(data: Uint8Array, checksum: (value: Uint8Array) => number): number {
  return checksumWithParts(data, partsOf(data, valuesIn(data)), checksum);
}

/**
 * Returns the CRC-32 of `bytes`. The checksum of each of `parts` comes from `checksum`, so only the bytes around the
 * parts are read here.
 *
 * @param parts - ordered by offset
 * @param checksum - returns the CRC-32 of a part
 */
export function checksumWithParts(
  bytes: Uint8Array,
  parts: readonly BytesAtOffset[],
  checksum: (part: Uint8Array) => number,
): number {
  let crc = 0;
  let from = 0;
  for (const { at, bytes: part } of parts) {
    crc = joinedCrc(continuedCrc(crc, bytes.subarray(from, at)), checksum(part), part.length);
    from = at + part.length;
  }
  return continuedCrc(crc, bytes.subarray(from));
}

/** Returns the arrays in `some` that share the buffer of `container`, with their offsets in it, sorted by offset. */
export function partsOf(container: Uint8Array, some: readonly Uint8Array[]): readonly BytesAtOffset[] {
  const shared = some.filter(({ buffer }) => buffer === container.buffer);
  const parts = shared.map((bytes) => ({ at: bytes.byteOffset - container.byteOffset, bytes }));
  // Sorting is needed because objects list numeric keys first, which may differ from the order in the encoding.
  return parts.toSorted((one, other) => one.at - other.at);
}

function valuesIn(data: Uint8Array): readonly Uint8Array[] {
  if (data.length < LARGE_BYTES_MIN) return [];
  const large: Uint8Array[] = [];
  try {
    checkMsgpack(data, large);
  } catch {
    return []; // not plain msgpack
  }
  return large.filter(({ length }) => length >= LARGE_BYTES_MIN);
}

/** Adds the large byte arrays in the value to `arrays`, and returns `arrays`. */
export function largeBytesIn(value: unknown, arrays: Uint8Array[]): readonly Uint8Array[] {
  if (typeof value !== 'object' || value === null) return arrays;
  if (value instanceof Uint8Array) {
    if (value.length >= LARGE_BYTES_MIN) arrays.push(value);
    return arrays;
  }
  const items: readonly unknown[] = Array.isArray(value) ? value : Object.values(value);
  if (items.length <= ITEMS_MAX) for (const item of items) largeBytesIn(item, arrays);
  return arrays;
}
