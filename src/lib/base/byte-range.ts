/** A range within a byte array. Used instead of a `Uint8Array` view where a million views would be needed. */
export interface ByteRange {
  readonly bytes: Uint8Array;
  readonly from: number;
  /** Offset after the last byte. */
  readonly to: number;
}

/** The range of all bytes in the array. */
export function allOf(bytes: Uint8Array): ByteRange {
  return { bytes, from: 0, to: bytes.length };
}

/** Number of bytes in the range. */
export function lengthOf({ from, to }: ByteRange): number {
  return to - from;
}

/** Copies the range into a new array. */
export function copyOf({ bytes, from, to }: ByteRange): Uint8Array {
  // Avoids `slice`, which on a Buffer returns a view instead of a copy.
  return new Uint8Array(bytes.subarray(from, to));
}

/** Maximum length for a byte-by-byte copy, which for short ranges is cheaper than creating a subarray. */
const LOOP_BYTES_MAX = 64;

/** Copies the range to an offset of another array. */
export function copyInto(target: Uint8Array, at: number, { bytes, from, to }: ByteRange): void {
  if (to - from > LOOP_BYTES_MAX) target.set(bytes.subarray(from, to), at);
  else for (let next = from; next < to; next++) target[at + next - from] = bytes[next] ?? 0;
}
