import type { ShopReport } from '../../../../cluster/local-shop.ts';
import type { NodeReport } from '../../../../cluster/node-report.ts';
import { fitColumns } from '../../../output/fit-columns.ts';
import { formatTable } from '../../../output/output.ts';

/** State of a node as `--json` prints it. The keys are stable across releases. */
export interface NodeRow {
  readonly id: number;
  readonly address: string;
  /** State of the node's process; `elsewhere` if the node was not started from this cluster directory. */
  readonly process: 'running' | 'paused' | 'stopped' | 'elsewhere';
  readonly pid: number | undefined;
  readonly role: string | undefined;
  readonly term: number | undefined;
  readonly leader: number | undefined;
  readonly commitIndex: number | undefined;
  readonly appliedIndex: number | undefined;
  /** The node's role in the leader's member list; undefined if no leader responds. */
  readonly member: 'voter' | 'learner' | 'removed' | undefined;
}

const HEADINGS = ['NODE', 'ROLE', 'TERM', 'COMMIT', 'APPLIED', 'PID', 'ADDRESS'];

/** Columns that are dropped in a narrow terminal, least important first. */
const OPTIONAL_COLUMNS = ['APPLIED', 'PID', 'COMMIT', 'TERM'];

/** Converts a node report to the row that `--json` prints. */
export function toRow(report: NodeReport): NodeRow {
  const { id, address, process, pid, status, member } = report;
  return {
    id,
    address,
    process,
    pid,
    role: status?.role,
    term: status?.term,
    leader: status?.leader,
    commitIndex: status?.commitIndex,
    appliedIndex: status?.appliedIndex,
    member,
  };
}

/**
 * Formats the nodes, followed by the shop's processes, as the lines of a table. The headings come first.
 *
 * @param width - terminal width in columns, if the output is a terminal
 */
export function formatProcesses(
  nodes: readonly NodeReport[],
  shop: readonly ShopReport[],
  width?: number,
): readonly string[] {
  const all = { headings: HEADINGS, rows: [...nodes.map(toCells), ...shop.map(toShopCells)] };
  const { headings, rows } = fitColumns(all, OPTIONAL_COLUMNS, width);
  return formatTable(headings, rows);
}

/** Formats a node as one line, for output that is not a terminal. */
export function formatLine(report: NodeReport): string {
  const { status } = report;
  const term = status === undefined ? '' : ` term ${status.term}`;
  return `n${report.id} ${roleOf(report)}${term} ${report.address}`;
}

/** Formats a shop process as one line, for output that is not a terminal. */
export function formatShopLine(report: ShopReport): string {
  return `${report.name} ${stateOf(report)} ${report.address}`;
}

function stateOf({ process, ready }: ShopReport): string {
  if (process !== 'running') return process;
  return ready ? 'ready' : 'not ready';
}

function toShopCells(report: ShopReport): readonly string[] {
  return [report.name, stateOf(report), '-', '-', '-', String(report.pid ?? '-'), report.address];
}

/** Returns the node's role, or the reason why it reports none. */
function roleOf({ process, status, member }: NodeReport): string {
  if (member === 'removed') return 'removed';
  if (process === 'paused' || process === 'stopped') return process;
  if (status === undefined) return 'no answer';
  return member === 'learner' ? 'learner' : status.role;
}

function toCells(report: NodeReport): readonly string[] {
  const { status } = report;
  const numbers = [status?.term, status?.commitIndex, status?.appliedIndex, report.pid];
  return [`n${report.id}`, roleOf(report), ...numbers.map((value) => String(value ?? '-')), report.address];
}
