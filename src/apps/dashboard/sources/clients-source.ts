import { compareCosts } from '../../../client/cluster/cost-table.ts';
import { evaluateCluster } from '../../../client/cluster/evaluate-cluster.ts';
import { readCosts } from '../../../client/cluster/read-from-nodes.ts';
import { COST_GROUPINGS, DEFAULT_COST_QUERY, PREFIX_DEPTH_MAX } from '../../../lib/metrics/node-costs.ts';
import { DASHBOARD_LIMITS } from '../dashboard-limits.ts';
import { truncateNote } from '../view/truncate-note.ts';
import { CLIENT_PERIODS, type ClientsData } from './clients-data.ts';
import { polled, type ViewSource } from './view-source.ts';

const POLL_INTERVAL_MS = 2_000;

/** Polls who takes each node's time, by the parameters `by`, `last` and `depth`. */
export const followClients: ViewSource = polled(
  POLL_INTERVAL_MS,
  async ({ client, query, signal }): Promise<ClientsData> => {
    const by = COST_GROUPINGS.find((each) => each === query.get('by')) ?? DEFAULT_COST_QUERY.by;
    const seconds = CLIENT_PERIODS.find((each) => each === Number(query.get('last'))) ?? CLIENT_PERIODS[0];
    const depth = Math.min(PREFIX_DEPTH_MAX, Math.max(1, Math.floor(Number(query.get('depth'))) || 1));
    const call = { signal, timeoutMs: DASHBOARD_LIMITS.responseTimeoutMs };
    const reports = await client.statusAll(call);
    const nodes = await readCosts(client, reports, { by, windowMs: 1_000 * seconds, depth }, call);
    const reported = nodes.filter((node) => 'body' in node).sort((one, other) => one.nodeId - other.nodeId);
    return {
      by,
      leaderId: evaluateCluster({ reports, members: undefined }).leader?.id ?? 0,
      costs: reported
        .flatMap(({ nodeId, body }) => body.rows.map((row) => ({ ...row, nodeId })))
        .sort(compareCosts),
      total: reported.reduce((sum, { body }) => sum + body.rows.length + body.omitted, 0),
      silent: nodes.flatMap((node) =>
        'problem' in node ? truncateNote(`${node.endpoint} ${node.problem}`) : [],
      ),
    };
  },
);
