import { CsvError, parse } from 'csv-parse/sync';
import { RECORD_LENGTH_MAX, tooLong } from '../../../shared/transfer/read-lines.ts';

export interface Dialect {
  readonly delimiter: string;
  /** Whether the spaces around a cell are dropped. */
  readonly trim: boolean;
  /** An unquoted cell with this text is null. */
  readonly nullText: string;
}

export type Cells = readonly (string | null)[];

export interface CsvRow {
  /** Line of the file on which the row starts, counted from 1. */
  readonly line: number;
  /** The row's lines, with their line breaks. */
  readonly lines: readonly string[];
  /** The cells, or what is wrong with a quotation mark. */
  readonly cells: Cells | 'not closed' | 'misplaced';
}

/**
 * Reads the rows of a CSV file. An invalid row takes only its first line. The stream of csv-parse would also drop the
 * valid rows between a stray opening quotation mark and the next one.
 */
export class CsvRows {
  readonly #source: AsyncIterator<string, void>;
  /** Lines to read again, the next one last. */
  readonly #unread: string[] = [];
  #line = 1;

  constructor(lines: AsyncIterator<string, void>) {
    this.#source = lines;
  }

  /**
   * Returns the next row; undefined at the end of the file.
   *
   * @param dialectOf - is given the row, or a part that starts outside a quoted cell
   */
  async next(dialectOf: (text: string) => Dialect): Promise<CsvRow | undefined> {
    const line = this.#line;
    const first = await this.#nextLine();
    if (first === undefined) return undefined;
    const split = (text: string): CsvRow['cells'] => cellsOf(text, dialectOf(text));
    const cells = split(first);
    if (cells !== 'not closed') return { line, lines: [first], cells };
    const lines = [first];
    for (let length = first.length, next; (next = await this.#nextLine()) !== undefined;) {
      lines.push(next);
      length += next.length;
      if (length > RECORD_LENGTH_MAX) throw tooLong(line);
      // The line continues a quoted cell. Parsing the whole row after each line would take quadratic time.
      if (next.includes('"') && split(`"${next}`) !== 'not closed') break;
    }
    const joined = split(lines.join(''));
    if (typeof joined !== 'string') return { line, lines, cells: joined };
    this.unread(lines.slice(1));
    return { line, lines: [first], cells };
  }

  /** Puts back the lines that were read last. */
  unread(lines: readonly string[]): void {
    for (const text of lines.toReversed()) this.#unread.push(text);
    this.#line -= lines.length;
  }

  async #nextLine(): Promise<string | undefined> {
    const text = this.#unread.pop() ?? (await this.#source.next()).value ?? undefined;
    if (text !== undefined) this.#line++;
    return text;
  }
}

/** Splits the text of one row. */
export function cellsOf(row: string, { delimiter, trim, nullText }: Dialect): CsvRow['cells'] {
  const text = row.replace(/\r?\n$|\r$/, '');
  const cast = (cell: string, { quoting }: { readonly quoting: boolean }): string | null =>
    cell === nullText && !quoting ? null : cell;
  if (!text.includes('"'))
    return text.split(delimiter).map((cell) => cast(trim ? cell.trim() : cell, { quoting: false }));
  try {
    return (parse(text, { delimiter, trim, cast }) as Cells[])[0] ?? [];
  } catch (error) {
    if (!(error instanceof CsvError)) throw error;
    return error.code === 'CSV_QUOTE_NOT_CLOSED' ? 'not closed' : 'misplaced';
  }
}
