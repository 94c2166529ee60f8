/** Reads JSON Lines, even if an editor has saved them since, or a tool has indented them or put them in an array. */

import { errorMessage } from '../../../src/lib/base/errors.ts';
import { readLines, RECORD_LENGTH_MAX, tooLong } from './read-lines.ts';

/** The text of one or more JSON objects. */
export interface JsonChunk {
  /** Line of the file on which the text starts, counted from 1. */
  readonly line: number;
  readonly text: string;
}

/**
 * Yields the objects of a file as text.
 *
 * @param file - path, or `-` for standard input
 * @throws CommandFailure BAD_USAGE if the file is not text
 */
export function readJsonChunks(
  file: string,
  encoding: string | undefined,
): AsyncGenerator<JsonChunk, void, undefined> {
  return objectsIn(readLines(file, encoding));
}

/**
 * Parses the objects in a text, which may be separated by commas.
 *
 * @param expected - completes the error message "it is not …"
 */
export function parseChunk(text: string, expected: string): readonly unknown[] {
  try {
    return JSON.parse(`[${text}]`) as readonly unknown[];
  } catch (cause) {
    if (text.startsWith('{') && !text.endsWith('}'))
      throw new Error('it is incomplete JSON; the file may be truncated', { cause });
    // The position is omitted, since it counts from the added bracket.
    throw new Error(
      `it is not ${expected}: ${errorMessage(cause).replace(/ (?:in JSON )?at position.*| is not valid JSON/s, '')}`,
      { cause },
    );
  }
}

/** Joins the lines of each pretty-printed JSON object, as from `jq`. Strips the brackets and commas of an outer array. */
async function* objectsIn(lines: AsyncIterable<string>): AsyncGenerator<JsonChunk, void, undefined> {
  let number = 0;
  let begun: { readonly line: number; readonly texts: string[]; open: number; length: number } | undefined;
  for await (const ended of lines) {
    const line = ended.replace(/\r?\n$|\r$/, '');
    number++;
    if (begun === undefined) {
      const text = withoutList(line);
      if (text === '') continue;
      const open = openIn(text);
      if (open > 0) begun = { line: number, texts: [text], open, length: text.length };
      else yield { line: number, text };
      continue;
    }
    begun.texts.push(line);
    begun.open += openIn(line);
    begun.length += line.length + 1;
    if (begun.length > RECORD_LENGTH_MAX) throw tooLong(begun.line);
    if (begun.open > 0) continue;
    yield { line: begun.line, text: withoutList(begun.texts.join('\n')) };
    begun = undefined;
  }
  if (begun !== undefined) yield { line: begun.line, text: begun.texts.join('\n') };
}

function withoutList(text: string): string {
  // A pattern for the end would start again at each character of a long run, which takes quadratic time.
  let end = text.length;
  while (end > 0 && /[\s\],]/.test(text.charAt(end - 1))) end--;
  return text.slice(0, end).replace(/^[\s[,]+/, '');
}

/**
 * Returns a line's opening braces minus its closing braces. An unterminated string gives -Infinity, which ends the
 * object, because a JSON string cannot span lines.
 */
function openIn(line: string): number {
  if (line.startsWith('{') && line.endsWith('}')) return 0;
  let open = 0;
  let isInString = false;
  for (let at = 0; at < line.length; at++) {
    const sign = line[at];
    if (sign === '"') isInString = !isInString;
    else if (isInString && sign === '\\') at++;
    else if (!isInString && (sign === '{' || sign === '}')) open += sign === '{' ? 1 : -1;
  }
  return isInString ? -Infinity : open;
}
