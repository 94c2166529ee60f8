import { decodeText } from './decode-text.ts';

/** Returns the first line of a text, such as a password in a file; undefined if its encoding is unknown. */
export function firstLine(content: Uint8Array): string | undefined {
  return decodeText(content)?.split(/[\r\n]/, 1)[0];
}
