import { context } from '../context.ts';
import { dim, formatTable, print } from './output.ts';
import { printable } from './printable.ts';
import { widthOf } from './text-width.ts';
import { wrapRows } from './wrap-cells.ts';

const INDENT = '  ';

/** Prints a table whose last column holds sentences. If any row is too wide, every sentence goes below its row. */
export function printSentences(headings: readonly string[], rows: readonly (readonly string[])[]): void {
  const [head = '', ...body] = formatSentences(headings, rows, context().stdout.columns);
  print(context().stdout.isTTY ? dim(head) : head);
  for (const line of body) print(line);
}

/** @param width - terminal width; undefined or 0 if there is no terminal, in which case each row stays on one line */
export function formatSentences(
  headings: readonly string[],
  rows: readonly (readonly string[])[],
  width: number | undefined,
): readonly string[] {
  const lines = formatTable(headings, rows);
  if (!width || lines.every((line) => widthOf(line) <= width)) return lines;
  const others = headings.slice(0, -1);
  const cells = rows.map((row) => row.slice(0, -1));
  const wrapped = wrapRows(others, cells, width) ?? cells.map((row) => [row]);
  const [head = '', ...body] = formatTable(others, wrapped.flat());
  const left = [...body];
  return [
    head,
    ...wrapped.flatMap((each, at) => [
      ...left.splice(0, each.length),
      ...wrapWords(printable(rows[at]?.at(-1) ?? ''), width),
    ]),
  ];
}

/** Wraps a text at word boundaries. An overlong word, such as an address, is not split. */
function wrapWords(text: string, width: number): readonly string[] {
  const lines: string[] = [];
  let line = INDENT;
  for (const word of text.split(' ')) {
    if (line !== INDENT && widthOf(line) + 1 + widthOf(word) > width) {
      lines.push(line);
      line = INDENT;
    }
    line += line === INDENT ? word : ` ${word}`;
  }
  return line === INDENT ? lines : [...lines, line];
}
