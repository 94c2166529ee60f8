import { randomBytes } from 'node:crypto';
import { assert } from '../base/assert.ts';
import type { BufferAllocator } from '../base/buffer-pool.ts';
import { bytesOf } from '../base/bytes-of.ts';
import { type CutBytes, type CutPart, EncodedValue } from '../base/codec.ts';

/** Placeholder that is encoded instead of a large byte array. It is random, so even a crafted value cannot contain it. */
const MARK: Uint8Array = randomBytes(32);
/** Size of the placeholder's msgpack header: a type and a one-byte length. */
const MARK_PREFIX_BYTES = 2;
/** msgpack type of a byte array with a four-byte length (bin 32). */
const LONG_PREFIX = 0xc6;
/** Size of a long byte array's msgpack header: a type and a four-byte length. */
const LONG_PREFIX_BYTES = 5;
/** Minimum length of a byte array that msgpack encodes with the long header (bin 32). */
const LONG_BYTES_MIN: number = 64 * 1024;

/**
 * Whether the value contains a byte array of at least `bytesMin` bytes, or an already encoded value. It allocates
 * nothing, since it is called for small values too.
 */
export function holdsLarge(value: unknown, bytesMin: number): boolean {
  if (typeof value !== 'object' || value === null) return false;
  if (Array.isArray(value)) {
    for (let at = 0; at < value.length; at++) if (holdsLarge(value[at], bytesMin)) return true;
    return false;
  }
  const bytes = bytesOf(value);
  if (bytes !== undefined) return bytes.length >= bytesMin;
  if (value instanceof EncodedValue) return true;
  for (const name in value) {
    if (holdsLarge((value as Readonly<Record<string, unknown>>)[name], bytesMin)) return true;
  }
  return false;
}

/**
 * Returns the value with a placeholder for each byte array of at least `bytesMin` bytes, and for each encoded value.
 * Appends the replaced values to `large`, in encoding order.
 */
export function markLarge(value: unknown, bytesMin: number, large: (Uint8Array | EncodedValue)[]): unknown {
  assert(bytesMin >= LONG_BYTES_MIN, 'what is cut out has a long prefix');
  if (typeof value !== 'object' || value === null) return value;
  const bytes = bytesOf(value);
  if (bytes !== undefined) {
    if (bytes.length < bytesMin) return bytes;
    large.push(bytes);
    return MARK;
  }
  if (value instanceof EncodedValue) {
    large.push(value);
    return MARK;
  }
  if (Array.isArray(value)) return value.map((item) => markLarge(item, bytesMin, large));
  const fields = Object.entries(value);
  return Object.fromEntries(fields.map(([name, field]) => [name, markLarge(field, bytesMin, large)]));
}

/** Removes the placeholders, and returns a newly allocated encoding of the original value without its large byte arrays. */
export function cutMarks(encoded: Uint8Array, large: readonly (Uint8Array | EncodedValue)[]): CutBytes {
  const source = Buffer.from(encoded.buffer, encoded.byteOffset, encoded.length);
  const growth = LONG_PREFIX_BYTES - MARK_PREFIX_BYTES - MARK.length;
  const rest = Buffer.alloc(encoded.length + large.length * Math.max(growth, 0));
  const parts: CutPart[] = [];
  let from = 0;
  let to = 0;
  for (const each of large) {
    const mark = source.indexOf(MARK, from);
    assert(mark >= 0, 'each mark is found');
    to += source.copy(rest, to, from, mark - MARK_PREFIX_BYTES);
    from = mark + MARK.length;
    if (each instanceof EncodedValue) {
      parts.push({ at: to, bytes: each.bytes, hasMargin: each.hasMargin });
      continue;
    }
    rest[to] = LONG_PREFIX;
    rest.writeUInt32BE(each.length, to + 1);
    to += LONG_PREFIX_BYTES;
    parts.push({ at: to, bytes: each });
  }
  to += source.copy(rest, to, from);
  return { rest: rest.subarray(0, to), parts };
}

/** Assembles the full encoding, after `headerBytes` bytes that are left for the caller to fill in. */
export function joinParts(
  { rest, parts }: CutBytes,
  headerBytes: number,
  allocate: BufferAllocator,
): Uint8Array<ArrayBuffer> {
  const joinedInPlace = joinInPlace({ rest, parts }, headerBytes);
  if (joinedInPlace !== undefined) return joinedInPlace;
  const length = parts.reduce((sum, { bytes }) => sum + bytes.length, headerBytes + rest.length);
  const whole = new Uint8Array(allocate(length), 0, length);
  let from = 0;
  let to = headerBytes;
  for (const { at, bytes } of parts) {
    whole.set(rest.subarray(from, at), to);
    whole.set(bytes, to + at - from);
    to += at - from + bytes.length;
    from = at;
  }
  whole.set(rest.subarray(from), to);
  return whole;
}

/**
 * Builds the encoding in place around its only large part, to avoid copying the part. Returns undefined unless there is
 * exactly one part and the memory around it is free.
 */
function joinInPlace({ rest, parts }: CutBytes, headerBytes: number): Uint8Array<ArrayBuffer> | undefined {
  const [part] = parts;
  if (part?.hasMargin !== true || parts.length > 1) return undefined;
  const { at, bytes } = part;
  const before = headerBytes + at;
  const length = headerBytes + rest.length + bytes.length;
  const from = bytes.byteOffset - before;
  if (from < 0 || from + length > bytes.buffer.byteLength) return undefined;
  const whole = new Uint8Array(bytes.buffer as ArrayBuffer, from, length);
  whole.set(rest.subarray(0, at), headerBytes);
  whole.set(rest.subarray(at), before + bytes.length);
  return whole;
}

/** Returns the parts with their offsets in the whole encoding. */
export function placedParts({ parts }: CutBytes): readonly CutPart[] {
  let before = 0;
  return parts.map(({ at, bytes }) => {
    const placed = { at: at + before, bytes };
    before += bytes.length;
    return placed;
  });
}
