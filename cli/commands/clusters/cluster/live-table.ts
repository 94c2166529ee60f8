import type { LocalCluster } from '../../../../cluster/local-cluster.ts';
import type { ShopReport } from '../../../../cluster/local-shop.ts';
import { MemberReports } from '../../../../cluster/member-reports.ts';
import type { NodeReport } from '../../../../cluster/node-report.ts';
import { sleep } from '../../../../src/lib/process/retry.ts';
import { context } from '../../../context.ts';
import { fitToWindow } from '../../../output/fit-to-window.ts';
import { note, print } from '../../../output/output.ts';
import { formatLine, formatProcesses, formatShopLine, toRow } from './node-table.ts';

const REFRESH_MS = 500;

export interface LiveTableOptions {
  readonly json: boolean;
  /** Stops the display when aborted. */
  readonly signal: AbortSignal;
  /** Returns true when the display should stop. */
  readonly isFinished: () => boolean;
  /** Returns pending lines to print above the table, for example about a restarted process. Each line is returned once. */
  readonly takeMessages: () => readonly string[];
}

type Show = (nodes: readonly NodeReport[], shop: readonly ShopReport[], messages: readonly string[]) => void;

/**
 * Shows the state of the nodes and the shop until `signal` is aborted. On a terminal it redraws a table in place.
 * Otherwise it prints a line whenever a node's process state, role or term changes, or the shop's state changes.
 */
export async function showLiveTable(cluster: LocalCluster, options: LiveTableOptions): Promise<void> {
  const show = context().stdout.isTTY && !options.json ? inPlace() : onChange(options);
  const members = new MemberReports(cluster);
  while (!options.signal.aborted && !options.isFinished()) {
    const [nodes, shop] = await Promise.all([members.read(), cluster.shop.report()]);
    if (options.signal.aborted) return;
    show(nodes, shop, options.takeMessages());
    await sleep(REFRESH_MS, { signal: options.signal });
  }
}

function inPlace(): Show {
  let drawn = 0;
  return (nodes, shop, messages) => {
    const lines = fitToWindow(formatProcesses(nodes, shop, context().stdout.columns), context().stdout);
    const back = drawn === 0 ? '' : `\u001B[${drawn}A`;
    const above = messages.map((line) => `\u001B[2K${line}\n`).join('');
    // The new table may be shorter than the previous one, so also erase everything below it.
    context().stdout.write(`${back}${above}${lines.map((line) => `\u001B[2K${line}\n`).join('')}\u001B[J`);
    drawn = lines.length;
  };
}

function onChange({ json }: LiveTableOptions): Show {
  const printedLines = new Map<string | number, string>();
  let members: readonly NodeReport[] = [];
  const printIfChanged = (key: string | number, line: string, row: unknown): void => {
    if (printedLines.get(key) === line) return;
    printedLines.set(key, line);
    print(json ? JSON.stringify(row) : line);
  };
  return (nodes, shop, messages) => {
    for (const line of messages) note(line);
    const gone = members.filter(({ id }) => !nodes.some((node) => node.id === id)).map(removedNodeReport);
    members = nodes;
    for (const report of [...nodes, ...gone]) printIfChanged(report.id, formatLine(report), toRow(report));
    for (const report of shop) printIfChanged(report.name, formatShopLine(report), report);
  };
}

/** Returns the final report for a node that is no longer a member. */
function removedNodeReport({ id, address }: NodeReport): NodeReport {
  return { id, address, process: 'stopped', pid: undefined, status: undefined, member: 'removed' };
}
