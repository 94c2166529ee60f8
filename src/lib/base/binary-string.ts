/** Record keys are binary strings, with one character (0 to 255) per byte. They sort like byte arrays, but are cheaper. */

/** V8 knows without a scan that this matches no string of one-byte characters. */
const NOT_BINARY = /[\u0100-\uffff]/;

/** Whether the text is a binary string, that is, every character code is at most 255. */
export function isBinary(text: string): boolean {
  return !NOT_BINARY.test(text);
}

/** Returns the bytes of a text; undefined if it is not binary. */
export function binaryBytes(text: string): Uint8Array | undefined {
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code > 0xff) return undefined;
    bytes[at] = code;
  }
  return bytes;
}

/** Maximum number of bytes passed to one `String.fromCharCode` call, because V8 limits the number of arguments. */
const CHARACTERS_MAX = 4096;

/** For each short length, a reusable list of character codes. V8 passes a list as arguments much faster than a view. */
const SHORT_CODES: readonly number[][] = Array.from({ length: 65 }, (_, length) =>
  Array.from({ length }, () => 0),
);

/** Converts a range of bytes to a binary string. The inverse of `binaryBytes`. */
export function binaryText(bytes: Uint8Array, from: number, to: number): string {
  const codes = to <= bytes.length ? SHORT_CODES[to - from] : undefined;
  if (codes !== undefined) {
    for (let at = 0; at < codes.length; at++) codes[at] = bytes[from + at] ?? 0;
    return Reflect.apply(String.fromCharCode, undefined, codes);
  }
  if (to - from <= CHARACTERS_MAX) return textOf(bytes.subarray(from, to));
  let text = '';
  for (let at = from; at < to; at += CHARACTERS_MAX) {
    text += textOf(bytes.subarray(at, Math.min(to, at + CHARACTERS_MAX)));
  }
  return text;
}

/** Converts bytes to a binary string. Uses `Reflect.apply`, because spread syntax takes three times as long. */
function textOf(bytes: Uint8Array): string {
  return Reflect.apply(String.fromCharCode, undefined, bytes as unknown as number[]);
}

/** Returns the UTF-8 bytes of a text as a binary string. `displayText` turns them back. */
export function textKey(text: string): string {
  const bytes = new TextEncoder().encode(text);
  return binaryText(bytes, 0, bytes.length);
}

/** Formats a binary string for display: decoded as UTF-8 if it is valid, and otherwise with hex escapes. */
export function displayText(binary: string): string {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(binaryBytes(binary));
  } catch {
    return binary.replaceAll(
      /[^ -~]/g,
      (character) => `\\x${character.charCodeAt(0).toString(16).padStart(2, '0')}`,
    );
  }
}

/** Compares two texts. Binary strings are compared by their bytes. */
export function byteOrder(left: string, right: string): number {
  if (left < right) return -1;
  return left > right ? 1 : 0;
}

/** Encodes an integer from 0 up to 2^53 as a key of `ORDERED_KEY_LENGTH` bytes that sorts in numeric order. */
export function orderedKey(value: number): string {
  const high = Math.floor(value / TWO_24);
  const low = value % TWO_24;
  return String.fromCharCode(
    Math.floor(high / TWO_24),
    (high >>> 16) & 0xff,
    (high >>> 8) & 0xff,
    high & 0xff,
    low >>> 16,
    (low >>> 8) & 0xff,
    low & 0xff,
  );
}

export const ORDERED_KEY_LENGTH = 7;
const TWO_24 = 0x1_00_00_00;

/** Reads the number from a key that `orderedKey` made. */
export function fromOrderedKey(key: string): number {
  let value = 0;
  for (let at = 0; at < ORDERED_KEY_LENGTH; at++) value = value * 256 + key.charCodeAt(at);
  return value;
}
