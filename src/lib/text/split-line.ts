/** A command line split into words as a shell would, but without variable or glob expansion. */
export interface SplitLine {
  readonly words: readonly string[];
  /** Whether the last word is followed by a space, so that a new word starts. */
  readonly isNew: boolean;
  /** Whether a quote is open at the end. */
  readonly isQuoted: boolean;
}

const ESCAPED_IN_DOUBLE: ReadonlySet<string> = new Set(['"', '\\', '$', '`']);

/**
 * Splits a line into words. Single quotes, double quotes and backslashes work as in a shell, except
 * that a backslash before a letter or digit stays, as in a Windows path.
 */
export function splitLine(line: string): SplitLine {
  const words: string[] = [];
  let word: string | undefined;
  let quote = '';
  for (let at = 0; at < line.length; at++) {
    const character = line.charAt(at);
    const next = line.charAt(at + 1);
    if (quote !== '') {
      if (character === quote) quote = '';
      else if (character === '\\' && quote === '"' && ESCAPED_IN_DOUBLE.has(next)) {
        word = (word ?? '') + next;
        at++;
      } else word = (word ?? '') + character;
    } else if (character === '"' || character === "'") {
      quote = character;
      word ??= '';
    } else if (character === '\\' && /[^\p{L}\p{N}]/u.test(next)) {
      word = (word ?? '') + next;
      at++;
    } else if (/\s/.test(character)) {
      if (word !== undefined) words.push(word);
      word = undefined;
    } else word = (word ?? '') + character;
  }
  const isNew = word === undefined;
  if (word !== undefined) words.push(word);
  return { words, isNew, isQuoted: quote !== '' };
}
