import { createRequire } from 'node:module';
import type { crc32 as NativeFunction } from '@node-rs/crc32';

export type NativeCrc32 = typeof NativeFunction;

/**
 * Loads the native CRC-32. Bundlers cannot include it, so the `require` call is hidden from them, and a bundle falls
 * back to Node's slower CRC-32.
 */
export function loadNativeCrc32(): NativeCrc32 {
  try {
    const { crc32 } = createRequire(import.meta.url)('@node-rs/crc32') as { readonly crc32: NativeCrc32 };
    return crc32;
  } catch {
    // `node:zlib` is loaded lazily, since most applications never need this fallback.
    const { crc32 } = process.getBuiltinModule('node:zlib');
    return (bytes, before) => crc32(bytes, before ?? 0);
  }
}

/** Loads the native CRC-32C, which has the Castagnoli polynomial. */
export function loadCrc32c(): NativeCrc32 {
  return (createRequire(import.meta.url)('@node-rs/crc32') as { readonly crc32c: NativeCrc32 }).crc32c;
}
