/** Reads CSV as psql and spreadsheets write it. */

import { parse } from 'csv-parse/sync';
import { errorMessage } from '../../../../src/lib/base/errors.ts';
import { badUsage } from '../../../output/failure.ts';
import { readLines, RECORD_LENGTH_MAX, tooLong } from '../../../shared/transfer/read-lines.ts';

/** A row, or the objects of a line of JSON. */
export interface SourceRecord {
  /** Line of the file on which it starts, counted from 1. */
  readonly line: number;
  /** @throws Error if it is malformed */
  readonly parse: () => readonly unknown[];
}

const SEPARATORS = [',', ';', '\t', '|'];
const QUOTING_ADVICE = 'put quotation marks around the whole cell, and double each one inside it';

/**
 * Yields the rows under the header as objects. A cell is text, or null if it is `nullText` and not quoted, as in PostgreSQL.
 *
 * @throws CommandFailure BAD_USAGE if the header is invalid, or the file is not text
 */
export async function* readCsv(
  file: string,
  nullText: string = '',
): AsyncGenerator<SourceRecord, void, undefined> {
  let separator: string | undefined;
  let header: readonly string[] | undefined;
  for await (const { line, text } of rowsIn(readLines(file))) {
    const [, declared] = (header === undefined && /^sep=(.)$/i.exec(text)) || [];
    separator ??= declared;
    if (declared !== undefined || /^[\s,;|]*$/.test(text)) continue;
    const used = (separator ??= separatorOf(text));
    const names = header;
    if (names === undefined) header = headerOf(text, used, line);
    else yield { line, parse: () => objectsOf(names, cellsOf(text, used, nullText)) };
  }
}

/** Joins the lines of a row whose quoted cells have line breaks. */
async function* rowsIn(lines: AsyncIterable<string>): AsyncGenerator<{ line: number; text: string }> {
  let [number, first, text, isQuoted] = [0, 1, '', false];
  for await (const line of lines) {
    number++;
    text += line;
    if (text.length > RECORD_LENGTH_MAX) throw tooLong(first);
    if (line.split('"').length % 2 === 0) isQuoted = !isQuoted;
    if (isQuoted) continue;
    yield { line: first, text: text.replace(/\r?\n$|\r$/, '') };
    [first, text] = [number + 1, ''];
  }
  if (isQuoted) throw badUsage(`line ${first}: a quotation mark is not closed; ${QUOTING_ADVICE}`);
}

function separatorOf(header: string): string {
  const counts = SEPARATORS.map((each) => header.replaceAll(/"[^"]*"/g, '').split(each).length);
  return SEPARATORS[counts.indexOf(Math.max(...counts))] ?? ',';
}

function headerOf(text: string, separator: string, line: number): readonly string[] {
  try {
    const names = cellsOf(text, separator).map((name) => name?.trim() ?? '');
    const twice = names.find((name, at) => name !== '' && names.indexOf(name) < at);
    if (twice === undefined) return names;
    throw new Error(`the header has the column ${JSON.stringify(twice)} twice`);
  } catch (error) {
    throw badUsage(`line ${line}: ${errorMessage(error)}`);
  }
}

function cellsOf(text: string, delimiter: string, nullText: string = ''): readonly (string | null)[] {
  const valueOf = (cell: string, { quoting }: { readonly quoting: boolean }): string | null =>
    cell === nullText && !quoting ? null : cell;
  if (!text.includes('"')) return text.split(delimiter).map((cell) => valueOf(cell, { quoting: false }));
  try {
    return (parse(text, { delimiter, cast: valueOf }) as (string | null)[][])[0] ?? [];
  } catch (cause) {
    throw new Error(`a quotation mark is misplaced; ${QUOTING_ADVICE}`, { cause });
  }
}

/** Returns the object for a row; none if all its cells are empty. */
function objectsOf(names: readonly string[], cells: readonly (string | null)[]): readonly object[] {
  if (cells.every((cell) => (cell ?? '') === '')) return [];
  const unnamed = cells.findIndex((cell, at) => (cell ?? '') !== '' && (names[at] ?? '') === '');
  if (unnamed >= 0)
    throw new Error(`its cell ${unnamed + 1} has no heading; the first row must name all columns`);
  const columns = names.findLastIndex((name) => name !== '') + 1;
  if (cells.length < columns) throw new Error(`it has ${cells.length} of the header's ${columns} cells`);
  return [Object.fromEntries(names.flatMap((name, at) => (name === '' ? [] : [[name, cells[at]]])))];
}
