import { context } from '../context.ts';
import { fitColumns } from './fit-columns.ts';
import { printTable } from './output.ts';

/** Maps each column heading to a function that returns an item's cell. */
type Columns<Item> = Readonly<Record<string, (item: Item) => string | undefined>>;

/**
 * Prints a table with a row for each item.
 *
 * @param always - columns that are always printed, at a stable position for scripts
 * @param ifAny - further columns, printed only if at least one item has a value
 * @param optional - headings of the columns that a narrow terminal may drop, least important first
 */
export function printColumns<Item>(
  items: readonly Item[],
  always: Columns<Item>,
  ifAny: Columns<Item> = {},
  optional: readonly string[] = [],
): void {
  const used = Object.entries(ifAny).filter(([, cell]) => items.some((item) => cell(item) !== undefined));
  const columns = [...Object.entries(always), ...used];
  const table = {
    headings: columns.map(([heading]) => heading),
    rows: items.map((item) => columns.map(([, cell]) => cell(item) ?? '-')),
  };
  const { headings, rows } = fitColumns(table, optional, context().stdout.columns);
  printTable(headings, rows);
}
