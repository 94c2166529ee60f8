import { tryOr } from '../base/try-or.ts';
import { decodeText } from './decode-text.ts';

/** Returns the first line of a text, such as a password in a file; undefined if it is not valid text. */
export function firstLine(content: Uint8Array): string | undefined {
  return tryOr(() => decodeText(content), undefined)?.split(/[\r\n]/, 1)[0];
}
