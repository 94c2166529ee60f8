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
    const lines = text.trimEnd().split('\n').length;
    const extent = lines > 1 ? ` (in the ${lines} lines from there)` : '';
    if (text.startsWith('{') && !text.endsWith('}'))
      throw new Error(`it is incomplete JSON${extent}; the file may be truncated`, { cause });
    // The position is omitted, since it counts from the added bracket.
    throw new Error(
      `it is not ${expected}: ${errorMessage(cause).replace(/ (?:in JSON )?at position.*| is not valid JSON/s, '')}${extent}`,
      { cause },
    );
  }
}

/** A record of several lines that has not been yielded yet. */
interface OpenRecord {
  readonly line: number;
  readonly texts: string[];
  /** Number of braces and brackets that are open. */
  depth: number;
  length: number;
}

/**
 * Joins the lines of each JSON object, wherever they break, and strips the brackets and commas of an outer array. A
 * damaged record stays one invalid text, so that none of its nested objects passes for a record.
 */
async function* objectsIn(lines: AsyncIterable<string>): AsyncGenerator<JsonChunk, void, undefined> {
  let number = 0;
  let open: OpenRecord | undefined;
  for await (const ended of lines) {
    const line = ended.replace(/\r?\n$|\r$/, '');
    number++;
    if (open !== undefined && hasEnded(open) && line.trim() !== '') {
      // A field after the comma shows that a surplus brace has ended the record.
      if (/^\s*"(?:[^"\\]|\\.)*"\s*:/.test(line)) open.depth = 1;
      else {
        yield chunkOf(open);
        open = undefined;
      }
    }
    const resumed = line.startsWith('{') ? open && splitOffJsonLine(open) : undefined;
    if (resumed !== undefined) {
      yield* resumed;
      open = undefined;
    }
    if (open === undefined) {
      const text = line.replace(/^[\s[\],]+/, '');
      if (text === '') continue;
      open = { line: number, texts: [text], depth: depthChange(text), length: text.length };
    } else {
      open.texts.push(line);
      open.depth += depthChange(line);
      open.length += line.length + 1;
      if (open.length > RECORD_LENGTH_MAX) throw tooLong(open.line);
    }
    // A record that ends in a comma waits for the next line, which shows whether it has really ended.
    if (!hasEnded(open) || line.trim() === '' || line.trimEnd().endsWith(',')) continue;
    yield chunkOf(open);
    open = undefined;
  }
  if (open === undefined) return;
  if (hasEnded(open)) yield chunkOf(open);
  else yield* splitOffJsonLine(open) ?? [{ line: open.line, text: open.texts.join('\n') }];
}

/**
 * Finds where JSON Lines continue after a truncated record. Call it where no comma follows the record's last line. That
 * line is a record of its own if it is a whole, unindented object, and if the line before it expects no value.
 */
function splitOffJsonLine({ line, texts }: OpenRecord): readonly JsonChunk[] | undefined {
  const at = texts.findLastIndex((text) => text.trim() !== '');
  const last = texts[at]?.trimEnd() ?? '';
  const before = texts.findLast((text, index) => index < at && text.trim() !== '');
  const isWhole = last.startsWith('{') && last.endsWith('}') && depthChange(last) === 0;
  if (!isWhole || before === undefined || /[,:[]$/.test(before.trimEnd())) return undefined;
  return [
    { line, text: texts.slice(0, at).join('\n') },
    { line: line + at, text: last },
  ];
}

/** Whether all braces and brackets of a record are closed. */
function hasEnded({ depth }: OpenRecord): boolean {
  return depth <= 0;
}

function chunkOf({ line, texts }: OpenRecord): JsonChunk {
  const text = texts.join('\n');
  // A pattern for the end would start again at each character of a long run, which takes quadratic time.
  let end = text.length;
  while (end > 0 && /[\s\],]/.test(text.charAt(end - 1))) end--;
  return { line, text: text.slice(0, end) };
}

/**
 * Returns how many more braces and brackets a line opens than it closes. A JSON string cannot span lines, so a line that ends
 * in one is damaged. Its quotes are then ignored.
 */
function depthChange(line: string): number {
  let change = 0;
  let isInString = false;
  for (let at = 0; at < line.length; at++) {
    const sign = line[at];
    if (sign === '"') isInString = !isInString;
    else if (isInString) at += sign === '\\' ? 1 : 0;
    else if (sign === '{' || sign === '[') change++;
    else if (sign === '}' || sign === ']') change--;
  }
  return isInString ? depthChange(line.replaceAll('"', '')) : change;
}
