import { type ComponentChildren, type Context, createContext, type JSX } from 'preact';
import { useContext, useMemo, useState } from 'preact/hooks';
import type { Health } from '../dashboard-update.ts';
import { HealthMark } from './health-mark.tsx';
import { countText, rowCountText, type PageFilter, passesFilter } from './page-filter.ts';
import { RowOrder } from './row-order.ts';

/** Number of rows shown initially. More would delay the first paint. */
const INITIAL_ROWS = 40;
/** Number of rows that each press of the "Show more" button adds. */
const ROWS_PER_STEP = 100;

/** Whether the view's data has arrived from a reachable cluster. Otherwise, a table without rows is not known to be empty. */
export const IsKnown: Context<boolean> = createContext(true);

export interface Column<Row> {
  /** Heading of the column; empty for a column of buttons. */
  readonly title: string;
  /** Definition of the column, shown as a tooltip. */
  readonly help?: string;
  /** CSS classes of the column's cells, such as `number`. The class `optional` hides the column on small screens. */
  readonly kind?: string;
  readonly cellOf: (row: Row) => ComponentChildren;
}

export interface DataTableProps<Row> {
  readonly title: ComponentChildren;
  readonly rows: readonly Row[];
  /** Total number of rows, if the server has more than it sends. */
  readonly total?: number;
  /** Names the part of a larger set that the rows are, such as `the newest orders`. It is shown while the filter is in use. */
  readonly scope?: string;
  /** Says what a search on the server has covered. */
  readonly coverage?: string;
  /** Shown in place of the rows if there are none. */
  readonly empty?: string;
  /** CSS class of the table. `grid` keeps each row on one line, and scrolls. */
  readonly kind?: 'grid';
  /** Returns the unique key of a row. */
  readonly keyOf: (row: Row) => string;
  /** The columns. The first one is the row header. */
  readonly columns: readonly Column<Row>[];
  readonly filter?: PageFilter;
  /** Returns the strings of a row in which the text filter searches. */
  readonly wordsOf?: (row: Row) => readonly string[];
  /** Returns the problems of a row. They are shown below it at full table width, because screens may be narrow. */
  readonly notesOf?: (row: Row) => readonly ComponentChildren[];
  readonly isChosen?: (row: Row) => boolean;
  /** Whether the order of the rows has a meaning, so that unhealthy rows stay where they are. */
  readonly keepsOrder?: boolean;
}

/** A filterable table that lists unhealthy rows first. */
export function DataTable<Row extends object & { readonly health?: Health }>({
  title,
  rows,
  total = rows.length,
  scope = total > rows.length ? `the first of ${countText(total)}` : '',
  coverage = '',
  empty = 'There is nothing to show.',
  kind: tableKind,
  keyOf,
  columns,
  filter: { text, onlyWrong } = { text: '', onlyWrong: false },
  wordsOf = () => [],
  notesOf = () => [],
  isChosen = () => false,
  keepsOrder = false,
}: DataTableProps<Row>): JSX.Element {
  const [order] = useState(() => new RowOrder(keyOf));
  const [limit, setLimit] = useState(INITIAL_ROWS);
  const matching = useMemo(
    () => rows.filter((row) => passesFilter({ text, onlyWrong }, row.health ?? 'fine', wordsOf(row))),
    [rows, text, onlyWrong],
  );
  const isUnknown = !useContext(IsKnown) && rows.length === 0;
  const more = matching.length - limit;
  const isFiltered = text.trim() !== '' || onlyWrong;
  const covered =
    isFiltered && scope !== '' && !isUnknown
      ? `Searched only ${countText(rows.length)} ${rows.length === 1 ? 'row' : 'rows'}: ${scope}.`
      : coverage;
  return (
    <div
      class={`panel ${tableKind ?? ''}`}
      tabIndex={tableKind === 'grid' ? 0 : undefined}
      {...order.listeners}
    >
      <table>
        <caption>
          {title}{' '}
          <span class="count">
            ({isUnknown ? 'unknown' : rowCountText(matching.length, isFiltered ? rows.length : total)})
          </span>
          {covered !== '' && <span class="coverage"> {covered}</span>}
        </caption>
        <TableHead columns={columns} />
        <tbody>
          {(keepsOrder ? matching : order.sort(matching)).slice(0, limit).map((row) => (
            <TableRow
              key={keyOf(row)}
              row={row}
              columns={columns}
              notes={notesOf(row)}
              isChosen={isChosen(row)}
            />
          ))}
        </tbody>
      </table>
      {matching.length === 0 && !isUnknown && (
        <p class="empty">{rows.length === 0 ? empty : 'Nothing matches the filter.'}</p>
      )}
      {more > 0 && (
        <button type="button" onClick={() => setLimit(limit + ROWS_PER_STEP)}>
          Show {Math.min(ROWS_PER_STEP, more)} more of {more}
        </button>
      )}
    </div>
  );
}

function TableHead<Row>({ columns }: Pick<DataTableProps<Row>, 'columns'>): JSX.Element {
  return (
    <thead>
      <tr>
        {columns.map(({ title, kind, help }) =>
          title === '' ? (
            <td />
          ) : (
            <th key={title} scope="col" class={kind} title={help}>
              {title}
            </th>
          ),
        )}
      </tr>
    </thead>
  );
}

interface TableRowProps<Row> extends Pick<DataTableProps<Row>, 'columns'> {
  readonly row: Row;
  readonly notes: readonly ComponentChildren[];
  readonly isChosen: boolean;
}

function TableRow<Row extends object & { readonly health?: Health }>({
  row,
  columns,
  notes,
  isChosen,
}: TableRowProps<Row>): JSX.Element {
  const [first, ...others] = columns;
  return (
    <>
      <tr class={`${notes.length > 0 ? 'noted' : ''} ${isChosen ? 'chosen' : ''}`}>
        <th scope="row" class={first?.kind}>
          {row.health && <HealthMark health={row.health} />}
          {first?.cellOf(row)}
        </th>
        {others.map(({ title, kind, cellOf }) => (
          <td key={title} class={kind}>
            {cellOf(row)}
          </td>
        ))}
      </tr>
      {notes.length > 0 && (
        <tr class="notes">
          <td colSpan={columns.length}>
            {notes.map((note) => (
              <div>{note}</div>
            ))}
          </td>
        </tr>
      )}
    </>
  );
}
