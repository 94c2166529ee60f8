import { context } from '../context.ts';
import { fitToWindow, visibleLineCount, type WindowSize } from './fit-to-window.ts';
import { formatTable, print } from './output.ts';
import { signs } from './signs.ts';

/** Summary lines, and the tables below them. */
export interface TablesView {
  readonly head: readonly string[];
  readonly tables: readonly TallTable[];
}

/**
 * Draws the tables, overwriting the previous frame on a terminal. Returns the number of lines drawn.
 *
 * @param drawn - number of lines in the previous frame
 */
export function drawTables({ head, tables }: TablesView, drawn: number): number {
  const { isTTY, columns, rows } = context().stdout;
  if (!isTTY) {
    for (const line of [...fitTables(head, tables, { columns: 0, rows: 0 }), '']) print(line);
    return 0;
  }
  const lines = fitTables(head, tables, { columns, rows });
  const back = drawn === 0 ? '' : `\u001B[${drawn}A`;
  context().stdout.write(`${back}${lines.map((line) => `\u001B[2K${line}\n`).join('')}\u001B[J`);
  return lines.length;
}

/** A table that may have more rows than fit in the terminal. */
export interface TallTable {
  readonly heading: string;
  readonly rows: readonly TallRow[];
}

export interface TallRow {
  readonly line: string;
  /** Display priority: if not all rows fit, those with the highest rank are shown. */
  readonly rank: number;
}

/** @param ranks - display priority of each row; rows with a higher rank are kept if not all fit */
export function tallTable(
  headings: readonly string[],
  rows: readonly (readonly string[])[],
  ranks: readonly number[],
): TallTable {
  const [heading = '', ...lines] = formatTable(headings, rows);
  return { heading, rows: lines.map((line, at) => ({ line, rank: ranks[at] ?? 0 })) };
}

/** Lays out tables for a terminal. Each gets its share of the lines, so that a long table does not hide the others. */
export function fitTables(
  head: readonly string[],
  tables: readonly TallTable[],
  size: WindowSize,
): readonly string[] {
  // Each table is preceded by an empty line and its heading.
  const availableLines = visibleLineCount(size) - head.length - 2 * tables.length;
  const shares = sharesOf(
    tables.map((table) => table.rows.length),
    Math.max(0, availableLines),
  );
  const lines = [
    ...head,
    ...tables.flatMap((table, at) => ['', table.heading, ...mostImportant(table.rows, shares[at] ?? 0)]),
  ];
  return fitToWindow(lines, size);
}

/** Divides the available lines evenly. Lines that one table does not need go to the others. */
function sharesOf(rowCounts: readonly number[], availableLines: number): readonly number[] {
  const shares = rowCounts.map(() => 0);
  const smallestFirst = rowCounts
    .map((count, at) => ({ count, at }))
    .toSorted((one, other) => one.count - other.count);
  let left = availableLines;
  for (const [done, { count, at }] of smallestFirst.entries()) {
    const share = Math.min(count, Math.floor(left / (rowCounts.length - done)));
    shares[at] = share;
    left -= share;
  }
  return shares;
}

/** Selects the rows with the highest ranks, in their original order. The last line counts the omitted rows. */
function mostImportant(rows: readonly TallRow[], most: number): readonly string[] {
  if (rows.length <= most) return rows.map(({ line }) => line);
  const shown = new Set(rows.toSorted((one, other) => other.rank - one.rank).slice(0, Math.max(0, most - 1)));
  const more = `${signs().ellipsis} and ${rows.length - shown.size} more; make the window taller`;
  return [...rows.filter((row) => shown.has(row)).map(({ line }) => line), ...(most === 0 ? [] : [more])];
}
