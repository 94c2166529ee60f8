import type { DecimalSign } from '../../../lib/text/decimal-number.ts';
import { minorDigits } from '../../../lib/text/minor-digits.ts';
import { ROWS_MAX, ROWS_TO_HEADER_MAX } from './csv-limits.ts';
import { CURRENCY_HINT } from './currency.ts';
import { decodeList } from './decode-list.ts';
import { type ExportedRow, parseExportedRow } from './exported-row.ts';
import { type Column, countColumns, type ListColumns, readHeader } from './list-columns.ts';
import { type ListError, quote, unreadableList } from './list-error.ts';
import {
  CellFault,
  type NumberStyle,
  readActive,
  readDescription,
  readName,
  readPriceMinor,
  readSku,
  readStock,
} from './product-cells.ts';
import { readTable, type TableRow } from './read-table.ts';
import { fromSpreadsheetText } from './spreadsheet-text.ts';

/** A product as given in one CSV row. A field is omitted if its cell is empty or the file has no such column. */
export interface ListedProduct {
  /** Line in the file, starting at 1. */
  readonly line: number;
  readonly sku?: string;
  readonly name?: string;
  readonly description?: string;
  readonly priceMinor?: number;
  /** The desired stock quantity. */
  readonly stock?: number;
  readonly active?: boolean;
  /** The product as it was when `export` wrote the row. */
  readonly exported?: ExportedRow;
}

export interface ProductList {
  readonly products: readonly ListedProduct[];
  readonly faults: readonly ListError[];
  /** Headings of columns that are not imported. */
  readonly otherColumns: readonly string[];
}

export interface ListOptions {
  /** Encoding of a file without a byte-order mark. UTF-8 by default. */
  readonly encoding?: string;
  readonly decimal?: DecimalSign;
  /** Currency of the shop; by default EUR. */
  readonly currency?: string;
}

/**
 * Parses a product list as a spreadsheet saves it. Detects the separator and the header automatically, and skips empty
 * rows. Throws CommandFailure LIST_INVALID if the list cannot be read at all.
 */
export function readProducts(
  bytes: Uint8Array,
  { encoding, decimal, currency = 'EUR' }: ListOptions = {},
): ProductList {
  const { rows, separator } = readTable(decodeList(bytes, encoding));
  const header = findHeader(rows);
  if (rows.length - header - 1 > ROWS_MAX)
    throw unreadableList(`the list has more than ${ROWS_MAX} rows`, 'Import it in several files.');
  const { line = 1, cells = [] } = rows[header] ?? {};
  const columns = readHeader(line, cells, currency);
  const usualDecimal = separator === ';' ? ',' : '.';
  const digits = minorDigits(currency);
  const given = { ...(decimal !== undefined && { decimal }), usualDecimal, currency, digits } as const;
  const body = rows.slice(header + 1);
  const style =
    decimal === undefined ? { ...given, decimalOfPrices: decimalOfPrices(body, columns, given) } : given;
  const products: ListedProduct[] = [];
  const faults: ListError[] = [];
  for (const row of body) {
    if (row.cells.slice(columns.width).some((cell) => cell !== '')) {
      const advice = `put text that contains ${nameOf(separator)} in quotation marks`;
      faults.push({ line: row.line, message: `has more cells than the header: ${advice}` });
    } else if (mayBeShifted(row, columns, style)) {
      const message =
        'has fewer cells than the header, so its numbers may belong to other columns: do not omit any cell';
      faults.push({ line: row.line, message });
    } else {
      products.push(readProduct(row, columns, style, faults));
    }
  }
  return { products, faults, otherColumns: columns.others };
}

/** Returns the index of the header: the row with the most product column headings. */
function findHeader(rows: readonly TableRow[]): number {
  const counts = rows.slice(0, ROWS_TO_HEADER_MAX).map(({ cells }) => countColumns(cells));
  const most = Math.max(...counts, 0);
  if (most < 2) {
    throw unreadableList(
      rows.length === 0 ? 'the list is empty' : 'the list has no header row with column names',
      'It needs a row such as: sku,name,description,price,stock,active',
    );
  }
  return counts.indexOf(most);
}

/** Returns the decimal separator with which alone some prices can be read. Undefined if none shows it, or they disagree. */
function decimalOfPrices(
  rows: readonly TableRow[],
  columns: ListColumns,
  style: NumberStyle,
): DecimalSign | undefined {
  const shown = new Set<DecimalSign>();
  for (const cell of new Set(rows.map((row) => cellOf(row, columns, 'price')))) {
    if (!isReadable(cell, readPriceMinor, style)) continue;
    const [only, other] = (['.', ','] as const).filter((decimal) =>
      isReadable(cell, readPriceMinor, { ...style, decimal }),
    );
    if (only !== undefined && other === undefined) shown.add(only);
  }
  return shown.size === 1 ? [...shown][0] : undefined;
}

function cellOf({ cells }: TableRow, { at }: ListColumns, column: Column): string {
  return fromSpreadsheetText(cells[at.get(column) ?? Infinity]?.trim() ?? '').trim();
}

/**
 * Whether a row with too few cells may be shifted: its price or stock cell is missing, and another cell parses as one.
 * Spreadsheets omit only empty cells at the end of a row.
 */
function mayBeShifted({ cells }: TableRow, { at }: ListColumns, style: NumberStyle): boolean {
  const numbers = [
    { column: 'price', read: readPriceMinor },
    { column: 'stock', read: readStock },
  ] as const;
  const missing = numbers.filter(({ column }) => (at.get(column) ?? 0) >= cells.length);
  return cells.some(
    (cell, position) =>
      position !== at.get('sku') && missing.some(({ read }) => isReadable(cell, read, style)),
  );
}

function isReadable(
  cell: string,
  read: (cell: string, style: NumberStyle) => number,
  style: NumberStyle,
): boolean {
  try {
    read(cell, style);
    return cell !== '';
  } catch (error) {
    if (error instanceof CellFault) return false;
    throw error;
  }
}

/** Parses one row. An invalid cell is recorded as an error, and its field is omitted. */
function readProduct(
  row: TableRow,
  columns: ListColumns,
  style: NumberStyle,
  errors: ListError[],
): ListedProduct {
  const { line } = row;
  const read = <Field extends string, T>(
    column: Column,
    field: Field,
    readCell: (cell: string, style: NumberStyle) => T,
  ): { readonly [Key in Field]?: T } => {
    const cell = cellOf(row, columns, column);
    if (cell === '') return {};
    try {
      return { [field]: readCell(cell, style) } as { readonly [Key in Field]: T };
    } catch (error) {
      if (!(error instanceof CellFault)) throw error;
      errors.push({ line, message: `${column} ${quote(cell)} ${error.message}` });
      return {};
    }
  };
  return {
    line,
    ...read('sku', 'sku', readSku),
    ...read('name', 'name', readName),
    ...read('description', 'description', readDescription),
    ...read('price', 'priceMinor', readPriceMinor),
    ...read('stock', 'stock', readStock),
    ...read('active', 'active', readActive),
    ...read('exported', 'exported', readExported),
  };
}

/** Parses the cell with a row's exported state. Its prices must be in this shop's currency. */
function readExported(cell: string, { currency }: NumberStyle): ExportedRow {
  const exported = parseExportedRow(cell);
  if (exported === undefined)
    throw new CellFault('was edited: export the list again, or delete this column to import every cell');
  if (exported.currency !== currency)
    throw unreadableList(
      `the list is from a shop that uses ${exported.currency}, but this shop uses ${currency} ${CURRENCY_HINT}`,
      `Convert the prices, name their column "price (${currency})", and delete the last column, which export added.`,
    );
  return exported;
}

function nameOf(separator: string): string {
  return separator === '\t' ? 'a tab' : `"${separator}"`;
}
