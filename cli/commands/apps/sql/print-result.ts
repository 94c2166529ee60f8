import { formatCsvRow, toSpreadsheetText } from '../../../../src/apps/shop/csv/spreadsheet-text.ts';
import { toTypedJson } from '../../../../src/lib/codec/typed-json.ts';
import { plural } from '../../../../src/lib/text/plural.ts';
import { cellText, isNumeric } from '../../../../src/sql/result-text.ts';
import type { SqlResult } from '../../../../src/sql/sql.ts';
import { context } from '../../../context.ts';
import { note, print, printTable } from '../../../output/output.ts';
import { toStdout } from '../../../output/paged-listing.ts';
import { printable } from '../../../output/printable.ts';

export interface FormatFlags {
  readonly json?: boolean;
  readonly csv?: boolean;
}

/** Number of CSV rows that are written at once. */
const ROWS_PER_WRITE = 1_000;

/** Prints a result as a table, as one object of typed JSON, or as CSV. */
export async function printSqlResult(result: SqlResult, { json, csv }: FormatFlags): Promise<void> {
  const { columns, rows, revision } = result;
  if (json === true) return print(printable(toTypedJson(result)));
  if (csv === true) return printCsv(result);
  const texts = columns.map((name) => {
    const cells = rows.map((row) => cellText(row[name]));
    if (!rows.every((row) => row[name] === null || isNumeric(row[name]))) return cells;
    const width = cells.reduce((widest, cell) => Math.max(widest, cell.length), name.length);
    return cells.map((cell) => cell.padStart(width));
  });
  printTable(
    columns,
    rows.map((_, at) => texts.map((cells) => cells[at] ?? '')),
  );
  return note(`${plural(rows.length, 'row')}${revision === 0 ? '' : ` at revision ${revision}`}`);
}

async function printCsv({ columns, rows }: SqlResult): Promise<void> {
  const { isTTY } = context().stdout;
  const line = (values: readonly unknown[]): string => {
    const cells = values.map(csvCell);
    return formatCsvRow(isTTY ? cells.map(printable) : cells, ',');
  };
  // Spreadsheets detect UTF-8 by its byte order mark.
  await toStdout((isTTY ? '' : '\ufeff') + line(columns));
  for (let at = 0; at < rows.length; at += ROWS_PER_WRITE) {
    const lines = rows.slice(at, at + ROWS_PER_WRITE).map((row) => line(columns.map((name) => row[name])));
    await toStdout(lines.join(''));
  }
}

function csvCell(value: unknown): string {
  if (value === null) return '';
  return typeof value === 'string' ? toSpreadsheetText(value) : cellText(value);
}
