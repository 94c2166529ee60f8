/** The table of who takes the nodes' time, for the command line and the dashboard. */

import { latencyText, rateText } from '../../lib/metrics/format-metric.ts';
import type { CostGrouping, CostRow, CostSource } from '../../lib/metrics/node-costs.ts';
import { sizeText } from '../../lib/text/size.ts';

export interface CostColumn {
  readonly title: string;
  readonly isNumber?: boolean;
  /** The text may come from a client, and is not escaped. */
  readonly textOf: (row: CostRow) => string;
}

/** The labels of the rows that belong to no named client. */
export const COST_SOURCES: Readonly<Record<Exclude<CostSource, 'client'>, string>> = {
  hidden: '(other users)',
  replication: '(replicated writes)',
  maintenance: '(maintenance)',
  unattributed: '(unattributed)',
};

const TIME: CostColumn = { title: 'Time', isNumber: true, textOf: ({ share }) => shareText(share) };
const TRAFFIC: readonly CostColumn[] = [
  { title: 'Requests/s', isNumber: true, textOf: ({ requestsPerSecond }) => rateText(requestsPerSecond) },
  {
    title: 'Written/s',
    isNumber: true,
    textOf: ({ writtenBytesPerSecond: bytes }) => (bytes === undefined ? '–' : sizeText(Math.round(bytes))),
  },
  { title: 'Latency', isNumber: true, textOf: ({ latencyMs }) => latencyText(latencyMs) },
];
const MOSTLY: CostColumn = { title: 'Mostly', textOf: ({ mostly = '' }) => mostly };
const SOURCE: CostColumn = { title: 'Source', textOf: (row) => nameOr(row, 'clients') };

/** The columns of each grouping, after the node's name. */
export const COST_COLUMNS: Readonly<Record<CostGrouping, readonly CostColumn[]>> = {
  client: [
    TIME,
    ...TRAFFIC,
    { title: 'Client', textOf: (row) => nameOr(row, row.client) },
    { title: 'User', textOf: ({ user = '' }) => user },
    { title: 'Address', textOf: ({ address = '' }) => address },
    MOSTLY,
  ],
  user: [TIME, ...TRAFFIC, { title: 'User', textOf: (row) => nameOr(row, row.user) }, MOSTLY],
  kind: [TIME, { title: 'Kind', textOf: ({ kind = '' }) => kind }, SOURCE, MOSTLY],
  prefix: [TIME, { title: 'Prefix', textOf: ({ prefix = '–' }) => prefix }, SOURCE, MOSTLY],
};

/** Orders the rows of all nodes: the clients, the costliest first, and then the nodes' own work. */
export function compareCosts(one: CostRow, other: CostRow): number {
  return Number(isOfClients(other)) - Number(isOfClients(one)) || other.share - one.share;
}

function isOfClients({ source }: CostRow): boolean {
  return source === 'client' || source === 'hidden';
}

/** Formats a fraction of a node's time, such as `70 %`. */
export function shareText(share: number): string {
  return `${(100 * share).toFixed(share < 0.0995 ? 1 : 0)} %`;
}

function nameOr({ source }: CostRow, name = ''): string {
  return source === 'client' ? name : COST_SOURCES[source];
}
