import { isUtf8 } from 'node:buffer';
import { signs } from './signs.ts';

/** Bytes in JSON output: a string if they are valid UTF-8, otherwise `{ base64 }`. */
export type JsonBytes = string | { readonly base64: string };

/** Converts bytes to a string if they are valid UTF-8, otherwise to `{ base64 }`. */
export function toJsonBytes(bytes: Uint8Array): JsonBytes {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  return isUtf8(bytes) ? buffer.toString('utf8') : { base64: buffer.toString('base64') };
}

/** Formats bytes on one line. Text with control characters is quoted; bytes that are not UTF-8 become base64. */
export function toLine(bytes: Uint8Array): string {
  const json = toJsonBytes(bytes);
  if (typeof json !== 'string') return `base64:${json.base64}`;
  return /\p{Cc}/u.test(json) ? JSON.stringify(json) : json;
}

/** Formats a key as one word of a line. An empty key, or a key with a space, is quoted. */
export function toWord(bytes: Uint8Array): string {
  const line = toLine(bytes);
  return line === '' || line.includes(' ') ? JSON.stringify(line) : line;
}

/** Truncates a line to at most `length` characters, for a table cell. */
export function shorten(line: string, length = 60): string {
  const characters = Array.from(line);
  return characters.length <= length
    ? line
    : `${characters.slice(0, length - signs().ellipsis.length).join('')}${signs().ellipsis}`;
}
