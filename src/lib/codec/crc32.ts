import { loadNativeCrc32, type NativeCrc32 } from './native-crc32.ts';

/** The native CRC-32 function, loaded lazily: most commands never need it, and start faster without it. */
const native: { crc32?: NativeCrc32; bytesUntilLoad: number } = { bytesUntilLoad: 16_384 };

/** Minimum input length for the native CRC-32. For shorter input, JavaScript is faster than one native call. */
const NATIVE_BYTES_MIN = 64;
/** The CRC-32 polynomial, as in zlib. Its bits are reversed: the highest bit stands for x^0. */
export const POLYNOMIAL = 0xedb88320;
const BITS_PER_BYTE = 8;

/** Remainder of each byte value modulo the polynomial. */
const TABLE: Int32Array = Int32Array.from({ length: 256 }, (_, byte) => {
  let sum = byte;
  for (let bit = 0; bit < BITS_PER_BYTE; bit++) sum = (sum & 1) === 0 ? sum >>> 1 : (sum >>> 1) ^ POLYNOMIAL;
  return sum;
});

/**
 * Returns the CRC-32 of the bytes. To continue a checksum, pass the CRC-32 of the preceding bytes as `before`.
 *
 * Use this for messages and writes, which come one at a time. For thousands of short inputs, such as records, the
 * native function is faster.
 */
export function crc32(bytes: Uint8Array, before = 0): number {
  if (native.crc32 === undefined) {
    native.bytesUntilLoad -= bytes.length;
    if (native.bytesUntilLoad <= 0) native.crc32 = loadNativeCrc32();
  }
  if (native.crc32 !== undefined && bytes.length >= NATIVE_BYTES_MIN) return native.crc32(bytes, before);
  let sum = ~before;
  for (let at = 0; at < bytes.length; at++) {
    sum = (TABLE[(sum ^ (bytes[at] ?? 0)) & 0xff] ?? 0) ^ (sum >>> BITS_PER_BYTE);
  }
  return ~sum >>> 0;
}
