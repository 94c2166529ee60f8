/** The names of keys in URLs and actions: the key's text if it is printable, and otherwise `hex:` and its bytes. */

export const HEX = 'hex:';

/** Returns the name of a key that is valid text. */
export function nameOfText(key: string): string {
  if (!/^hex:|\p{Cc}/u.test(key)) return key;
  return (
    HEX + Array.from(new TextEncoder().encode(key), (byte) => byte.toString(16).padStart(2, '0')).join('')
  );
}
