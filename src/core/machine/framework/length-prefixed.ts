/**
 * Prefixes a name with its length, so that no encoded name is a prefix of another. Use it for record keys in which
 * more data follows the name. The name must be a binary string of fewer than 65,536 characters.
 */
export function lengthPrefixed(name: string): string {
  return String.fromCharCode(name.length >>> 8, name.length & 0xff) + name;
}
