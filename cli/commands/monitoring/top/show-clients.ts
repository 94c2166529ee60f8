import { compareCosts, COST_COLUMNS } from '../../../../src/client/cluster/cost-table.ts';
import { evaluateCluster, noResponseError } from '../../../../src/client/cluster/evaluate-cluster.ts';
import { type NodeResponse, readCosts } from '../../../../src/client/cluster/read-from-nodes.ts';
import type { CostQuery, NodeCosts } from '../../../../src/lib/metrics/node-costs.ts';
import { sleep } from '../../../../src/lib/process/retry.ts';
import type { CliContext } from '../../../connection/data-command.ts';
import { drawTables, type TablesView, tallTable } from '../../../output/draw-tables.ts';
import { printJson } from '../../../output/output.ts';
import { printable } from '../../../output/printable.ts';
import { withAsciiFallback } from '../../../output/signs.ts';

/** Interval between readings, in ms. */
const INTERVAL_MS = 2_000;

/** Shows who takes each node's time, until Ctrl-C. */
export async function showClients(
  { client, call, signal }: CliContext,
  query: CostQuery,
  { once = false, json = false }: { readonly once?: boolean; readonly json?: boolean },
): Promise<void> {
  for (let drawn = 0; !signal.aborted; await sleep(INTERVAL_MS, { signal })) {
    const reports = await client.statusAll(call);
    const state = evaluateCluster({ reports });
    // An outage that begins while the table is shown does not end the command.
    if (state.respondingCount === 0 && drawn === 0) throw noResponseError(state);
    const nodes = await readCosts(client, reports, query, call);
    if (json) printJson({ by: query.by, nodes: nodes.map(flatten) });
    else drawn = drawTables(viewOf(nodes, query), drawn);
    if (once) return;
  }
}

function flatten(node: NodeResponse<NodeCosts>): object {
  if ('problem' in node) return node;
  const { body, ...rest } = node;
  return { ...rest, ...body };
}

function viewOf(nodes: readonly NodeResponse<NodeCosts>[], { by, windowMs }: CostQuery): TablesView {
  // A node that has started or erased its samples recently covers less.
  const coveredMs = Math.min(
    windowMs,
    ...nodes.map((node) => ('body' in node ? node.body.windowMs : windowMs)),
  );
  const columns = COST_COLUMNS[by];
  const rows = nodes
    .flatMap((node) => ('body' in node ? node.body.rows.map((row) => ({ row, nodeId: node.nodeId })) : []))
    .sort((one, other) => compareCosts(one.row, other.row) || one.nodeId - other.nodeId);
  const notes = nodes.flatMap((node) => {
    if ('problem' in node) return printable(`${node.endpoint} ${node.problem}`);
    return node.body.omitted === 0 ? [] : `n${node.nodeId} omits ${node.body.omitted} smaller rows`;
  });
  if (rows.some(({ row }) => row.source === 'hidden'))
    notes.push('Naming the clients of other users needs the permission cluster:audit.');
  const table = tallTable(
    ['NODE', ...columns.map(({ title }) => title.toUpperCase())],
    rows.map(({ row, nodeId }) => [
      `n${nodeId}`,
      ...columns.map(({ textOf }) => withAsciiFallback(printable(textOf(row)))),
    ]),
    rows.map(({ row }) => row.share),
  );
  return {
    head: [`Share of each node's time in the last ${Math.round(coveredMs / 1_000)} s`, ...notes],
    tables: [table],
  };
}
