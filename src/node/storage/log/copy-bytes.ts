/** Size in bytes from which a native call copies faster than `set`. */
const NATIVE_BYTES_MIN = 512;

/**
 * Like `target.set(source, at)`, for memory that threads share. There, `set` and `Buffer.copy` copy byte by byte unless
 * both ranges are aligned alike. Filling a range with a pattern of the same length is a plain `memcpy`.
 */
export function copyBytes(source: Uint8Array, target: Uint8Array, at: number): void {
  if (source.length < NATIVE_BYTES_MIN) target.set(source, at);
  else Buffer.from(target.buffer, target.byteOffset, target.length).fill(source, at, at + source.length);
}
