/** Signed, so that V8 keeps the hash in an integer register. */
const BASIS = 0x811c9dc5 | 0;
const PRIME = 0x01000193;

/**
 * Hashes a string to 32 bits: FNV-1a over its characters, then a final mix, so that the low bits alone are a good hash too.
 *
 * @param prefixHash - hash state of a preceding prefix, from `hashPrefix`
 */
export function hashOf(text: string, prefixHash: number = BASIS): number {
  return mixedHash(hashPrefix(text, prefixHash));
}

/** Like `hashOf`, for a string given as bytes, one per character. */
export function hashOfBytes(bytes: Uint8Array, from: number, to: number, prefixHash: number = BASIS): number {
  let hash = prefixHash;
  for (let at = from; at < to; at++) hash = Math.imul(hash ^ (bytes[at] ?? 0), PRIME);
  return mixedHash(hash);
}

function mixedHash(hash: number): number {
  const mixed = hash ^ (hash >>> 15);
  return Math.imul(mixed, 0x2c1b3c6d) ^ (mixed >>> 13);
}

/** Hashes the prefix of a string. Pass the result to `hashOf` together with the rest of the string. */
export function hashPrefix(text: string, prefixHash: number = BASIS): number {
  let hash = prefixHash;
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), PRIME);
  return hash;
}
