/** Reads JSON Lines, even if an editor has saved them since, or a tool has indented them or put them in an array. */

import { createReadStream } from 'node:fs';
import { TextDecoder } from 'node:util';
import { errorMessage } from '../../../src/lib/base/errors.ts';
import { encodingOf, firstNonUtf8Line } from '../../../src/lib/text/decode-text.ts';
import { context } from '../../context.ts';
import { badUsage } from '../../output/failure.ts';

/** The text of one or more JSON objects. */
export interface JsonChunk {
  /** Line of the file on which the text starts, counted from 1. */
  readonly line: number;
  readonly text: string;
}

/** Maximum number of characters in a line or an indented object: half of what a string can hold. */
const CHUNK_LENGTH_MAX = 256 * 1024 * 1024;
const STRING = /"[^"\\]*(?:\\.[^"\\]*)*"/g;

/**
 * Yields the objects of a file as text.
 *
 * @param file - path, or `-` for standard input
 * @throws CommandFailure BAD_USAGE if the file is not text
 */
export function readJsonChunks(file: string): AsyncGenerator<JsonChunk, void, undefined> {
  return objectsIn(linesOf(file));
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

/** Removes the strings from JSON text. */
export function withoutStrings(text: string): string {
  return text.replaceAll(STRING, '');
}

/** Yields the lines of a UTF-8 or UTF-16 file, without the byte-order mark that editors add. */
async function* linesOf(file: string): AsyncGenerator<string, void, undefined> {
  const input = file === '-' ? context().stdin : createReadStream(file);
  let decoder: TextDecoder | undefined;
  let rest = '';
  let line = 1;
  for await (const bytes of input as AsyncIterable<Buffer>) {
    decoder ??= new TextDecoder(encodingOf(bytes), { fatal: true });
    const text = decode(decoder, bytes, line);
    rest += text;
    if (rest.length > CHUNK_LENGTH_MAX) throw tooLong(line);
    // Splitting a long line again after each read would take quadratic time.
    if (!/[\r\n]/.test(text)) continue;
    const parts = rest.split(/\r\n|\n|\r(?!$)/);
    rest = parts.pop() ?? '';
    line += parts.length;
    yield* parts;
  }
  yield rest + (decoder === undefined ? '' : decode(decoder, undefined, line));
}

/** @param bytes - the next bytes, which start on `line`; undefined at the end of the file */
function decode(decoder: TextDecoder, bytes: Uint8Array | undefined, line: number): string {
  try {
    return decoder.decode(bytes, { stream: bytes !== undefined });
  } catch {
    // The first bytes may continue a character of the previous read.
    const start = bytes?.findIndex((byte) => byte >> 6 !== 0b10);
    const isKnown = bytes !== undefined && decoder.encoding === 'utf-8';
    const at = isKnown ? line + firstNonUtf8Line(bytes.subarray(start)).line - 1 : line;
    throw badUsage(`line ${at}: the file is neither UTF-8 nor UTF-16`);
  }
}

function tooLong(line: number): Error {
  return badUsage(`line ${line}: the JSON that starts here does not end; write one object per line`);
}

/** Joins the lines of each pretty-printed JSON object, as from `jq`. Strips the brackets and commas of an outer array. */
async function* objectsIn(lines: AsyncIterable<string>): AsyncGenerator<JsonChunk, void, undefined> {
  let number = 0;
  let begun: { readonly line: number; readonly texts: string[]; open: number; length: number } | undefined;
  for await (const line of lines) {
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
    if (begun.length > CHUNK_LENGTH_MAX) throw tooLong(begun.line);
    if (begun.open > 0) continue;
    yield { line: begun.line, text: withoutList(begun.texts.join('\n')) };
    begun = undefined;
  }
  if (begun !== undefined) yield { line: begun.line, text: begun.texts.join('\n') };
}

function withoutList(text: string): string {
  return text.replace(/^[\s[,]+/, '').replace(/[\s\],]+$/, '');
}

/**
 * Returns a line's opening braces minus its closing braces. An unterminated string gives -Infinity, which ends the
 * object, because a JSON string cannot span lines.
 */
function openIn(line: string): number {
  if (line.startsWith('{') && line.endsWith('}')) return 0;
  const signs = withoutStrings(line);
  if (signs.includes('"')) return -Infinity;
  return signs.split('{').length - signs.split('}').length;
}
