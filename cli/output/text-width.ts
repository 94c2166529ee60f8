import { signs } from './signs.ts';

/** Characters that are two columns wide in a terminal (Unicode Standard Annex 11), by block. */
const WIDE =
  /[\u1100-\u115F\u2E80-\u303E\u3041-\uA4CF\uA960-\uA97F\uAC00-\uD7A3\uF900-\uFAFF\uFE30-\uFE6F\uFF01-\uFF60\uFFE0-\uFFE6\u{20000}-\u{3FFFD}]|\p{Emoji_Presentation}/u;
/** Zero-width characters: combining marks and format characters. */
const NARROW = /[\p{Mn}\p{Me}\p{Cf}]/u;
const ASCII = /^[ -~]*$/;

/** Returns the number of terminal columns that a single-line text occupies. */
export function widthOf(text: string): number {
  if (ASCII.test(text)) return text.length;
  return Array.from(text, widthOfCharacter).reduce((sum, width) => sum + width, 0);
}

/** Truncates a text to at most this many columns, marking the cut with an ellipsis. */
export function cutToWidth(text: string, columns: number): string {
  if (widthOf(text) <= columns) return text;
  let width = signs().ellipsis.length;
  let shown = '';
  for (const character of text) {
    width += widthOfCharacter(character);
    if (width > columns) break;
    shown += character;
  }
  return `${shown}${signs().ellipsis}`;
}

function widthOfCharacter(character: string): number {
  return NARROW.test(character) ? 0 : WIDE.test(character) ? 2 : 1;
}
