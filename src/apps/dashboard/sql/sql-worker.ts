/** The child process that runs the statements of one sign-in on the SQL page. It has no credentials: its parent sends it the documents. */

import { type ErrorCode, StoreError } from '../../../lib/base/errors.ts';
import type { LoadedCollections, SqlDatabase } from '../../../sql/load-collections.ts';
import { cellText, isNumeric } from '../../../sql/result-text.ts';
import { SqlEngine } from '../../../sql/sql-engine.ts';
import type { SqlCell, SqlRows } from './sql-messages.ts';

export interface SqlMethods extends SqlDatabase {
  rows(statement: string, rowsMax: number): Promise<SqlRows & LoadedCollections>;
}

export interface WorkerCall {
  readonly method: keyof SqlMethods;
  readonly values: readonly unknown[];
}

export type WorkerReply =
  | { readonly result: unknown }
  | { readonly error: { readonly code: ErrorCode; readonly message: string; readonly advice: string } };

/** Length at which the text of a cell is cut. */
const CELL_LENGTH_MAX = 1_000;
/** Length of all cells, after which further rows are omitted. */
const RESULT_LENGTH_MAX = 4_000_000;
const MEMORY_CHECK_INTERVAL_MS = 20;
/** Memory of the process beside DuckDB's limit: Node.js, the engine's code, and a page of documents. */
const OVERHEAD_BYTES = 384 * 1_024 * 1_024;

const memoryBytesMax = Number(process.argv[2]);
let opened: Promise<SqlEngine> | undefined;

// `process.exit` would wait for a running statement.
const stop = (): void => void process.kill(process.pid, 'SIGKILL');
process.on('disconnect', stop);
// DuckDB's limit does not cover all its memory, such as that of one large text.
setInterval(() => {
  if (process.memoryUsage.rss() > memoryBytesMax + OVERHEAD_BYTES) stop();
}, MEMORY_CHECK_INTERVAL_MS);
process.on('message', (call: WorkerCall) => void respond(call).then((reply) => process.send?.(reply)));

async function respond({ method, values }: WorkerCall): Promise<WorkerReply> {
  try {
    const engine = await (opened ??= SqlEngine.open(memoryBytesMax));
    const target = method === 'rows' ? readRows.bind(undefined, engine) : engine[method].bind(engine);
    return { result: await Reflect.apply(target, undefined, values) };
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    return {
      error: { code: error.code, message: error.message.slice(0, CELL_LENGTH_MAX), advice: error.advice },
    };
  }
}

async function readRows(
  engine: SqlEngine,
  statement: string,
  rowsMax: number,
): Promise<SqlRows & LoadedCollections> {
  const { columns, rows: all, isTruncated, ...loaded } = await engine.query(statement, [], rowsMax);
  const rows: SqlCell[][] = [];
  let length = 0;
  for (const row of all) {
    const cells = row.map(cellOf);
    length += cells.reduce((sum, { text }) => sum + text.length + 1, 0);
    if (length > RESULT_LENGTH_MAX) break;
    rows.push(cells);
  }
  return { ...loaded, columns, rows, isTruncated: isTruncated || rows.length < all.length };
}

function cellOf(value: unknown): SqlCell {
  const whole = cellText(value);
  const text = whole.length > CELL_LENGTH_MAX ? `${whole.slice(0, CELL_LENGTH_MAX)}…` : whole;
  if (value === null) return { text, type: 'null' };
  return { text, type: isNumeric(value) ? 'number' : typeof value === 'string' ? 'text' : 'other' };
}
