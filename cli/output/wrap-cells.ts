import { printable } from './printable.ts';
import { widthOf } from './text-width.ts';

/** Gap between two cells, in columns. */
const GAP = 2;

/** Matches a cell that should not wrap because users copy or compare it: an id, a count, an address or a time. */
const UNBREAKABLE_CELL = /^(?:-|[\w.:+%[\]-]*\d[\w.:+%[\]-]*)?$/;

/**
 * Wraps the cells of a table until it fits the terminal. Text columns shrink first, the widest before the others, so
 * ids, numbers, addresses and times stay unbroken as long as possible.
 *
 * @param width - terminal width; undefined or 0 if there is no terminal, in which case each row stays on one line
 */
export function wrapCells(
  headings: readonly string[],
  rows: readonly (readonly string[])[],
  width: number | undefined,
): readonly (readonly string[])[] {
  return wrapRows(headings, rows, width)?.flat() ?? rows;
}

/** Wraps cells like {@link wrapCells}, and returns the lines of each row. Returns undefined if everything already fits. */
export function wrapRows(
  headings: readonly string[],
  rows: readonly (readonly string[])[],
  width: number | undefined,
): readonly (readonly (readonly string[])[])[] | undefined {
  if (!width) return undefined;
  const cells = rows.map((row) => row.map(printable));
  const wanted = headings.map((heading, column) =>
    cells.reduce((widest, row) => Math.max(widest, widthOf(row[column] ?? '')), widthOf(heading)),
  );
  const available = width - GAP * (headings.length - 1);
  if (sumOf(wanted) <= available) return undefined;
  const least = headings.map(widthOf);
  const whole = least.map((narrow, column) =>
    cells.every((row) => UNBREAKABLE_CELL.test(row[column] ?? '')) ? (wanted[column] ?? narrow) : narrow,
  );
  const widths = shrink(shrink(wanted, whole, available), least, available);
  return cells.map((row) => {
    const wrapped = row.map((cell, column) => wrapText(cell, widths[column] ?? 1));
    const height = Math.max(1, ...wrapped.map((lines) => lines.length));
    return Array.from({ length: height }, (_, line) => wrapped.map((lines) => lines[line] ?? ''));
  });
}

/** Repeatedly narrows the widest column by one character, until the table fits or all columns are at their minimum width. */
function shrink(
  preferred: readonly number[],
  least: readonly number[],
  available: number,
): readonly number[] {
  const widths = [...preferred];
  for (let over = sumOf(widths) - available; over > 0; over--) {
    const spare = widths.map((width, column) => (width > Math.max(1, least[column] ?? 1) ? width : 0));
    const widest = Math.max(...spare);
    if (widest === 0) break;
    widths[spare.indexOf(widest)] = widest - 1;
  }
  return widths;
}

function sumOf(widths: readonly number[]): number {
  return widths.reduce((sum, width) => sum + width, 0);
}

/** Wraps a text after spaces and commas. A word that is longer than a line is split at the line end. */
export function wrapText(text: string, width: number): readonly string[] {
  const fits = (line: string): boolean => widthOf(line.trimEnd()) <= width;
  const lines: string[] = [];
  let line = '';
  for (const word of text.split(/(?<=[ ,])/)) {
    if (fits(line + word)) {
      line += word;
      continue;
    }
    if (line !== '') lines.push(line);
    line = '';
    for (const character of word) {
      if (line !== '' && !fits(line + character)) {
        lines.push(line);
        line = '';
      }
      line += character;
    }
  }
  return [...lines, line].map((each) => each.trimEnd());
}
