/** Decides whether a client, or a node's own work, is why requests are slow. */

import { shareText } from '../../../../src/client/cluster/cost-table.ts';
import { ANONYMOUS } from '../../../../src/core/machine/store/auth/auth-requests.ts';
import { latencyText, rateText } from '../../../../src/lib/metrics/format-metric.ts';
import type { CostRow, NodeCosts } from '../../../../src/lib/metrics/node-costs.ts';
import { shellQuote } from '../../../../src/lib/text/shell-quote.ts';
import { sizeText } from '../../../../src/lib/text/size.ts';
import { printable } from '../../../output/printable.ts';
import type { Finding } from './finding.ts';

export interface CostsOfNode {
  readonly nodeId: number;
  readonly body: NodeCosts;
}

/** `instances` is the number of addresses in a sum of the clients with one name and user. */
type NodeRow = CostRow & { readonly nodeId: number; readonly instances?: number };

/** The groupings in which many small clients may add up to one cause, the narrowest first. */
export const WIDER_GROUPINGS = ['user', 'prefix', 'kind'] as const;
/** Rate from which a client's writes can slow down disks and links. */
const HEAVY_BYTES_PER_SECOND = 1_024 * 1_024;
/** Share of a node's time from which one client explains why others wait. */
const COSTLY_SHARE = 0.2;
/** Number of clients that the evidence lists, by time and by latency. */
const LISTED_MAX = 3;

/** Returns the clients whose requests took longer than `slowMs`, the slowest first. */
export function findSlowClients(nodes: readonly CostsOfNode[], slowMs: number): readonly NodeRow[] {
  return nodes
    .flatMap(({ nodeId, body }) => body.slowest.map((row) => ({ ...row, nodeId })))
    .filter(({ latencyMs = 0 }) => latencyMs > slowMs)
    .sort((one, other) => (other.latencyMs ?? 0) - (one.latencyMs ?? 0));
}

/**
 * Names who takes most of a node's time, if that is much, and requests are slow: a client, or else the narrowest group of
 * clients. A busy but fast node blames no client.
 *
 * @param wider - the same time in each of `WIDER_GROUPINGS`
 */
export function explainCosts(
  nodes: readonly CostsOfNode[],
  wider: readonly (readonly CostsOfNode[])[],
  slowMs: number,
): Finding | undefined {
  const slow = findSlowClients(nodes, slowMs);
  const clients = rankByTime(nodes);
  const first = [clients, sumByName(clients), ...wider.map((each) => rankByTime(each).filter(isSpecific))]
    .flat()
    .find(({ nodeId, share }) => share >= COSTLY_SHARE && slow.some((each) => each.nodeId === nodeId));
  if (first === undefined) return undefined;
  const cost = `takes ${shareText(first.share)} of the time of n${first.nodeId}, mostly with ${printable(first.mostly ?? '')}`;
  const isAlone = first.source === 'client' && slow.every((each) => nameOf(each) === nameOf(first));
  return {
    answer: `${capitalize(nameOf(first))} ${cost}.${isAlone ? ' Only its own requests are slow.' : ''}`,
    evidence: describeClients(nodes, slowMs),
    next: adviseOn(first),
  };
}

/** Names the client, or the service, that writes most of many bytes. Storing and replicating them counts as no client's time. */
export function explainWrites(nodes: readonly CostsOfNode[]): Pick<Finding, 'answer' | 'next'> | undefined {
  const clients = rankByBytes(nodes);
  const totalBytes = sumOf(clients, 'writtenBytesPerSecond');
  const first = [...clients, ...sumByName(clients)].find(
    ({ writtenBytesPerSecond: bytes = 0 }) => bytes >= HEAVY_BYTES_PER_SECOND && bytes > totalBytes / 2,
  );
  if (first === undefined) return undefined;
  const { writtenBytesPerSecond: bytes = 0 } = first;
  return {
    answer: `${capitalize(nameOf(first))} writes ${byteRateText(bytes)}, which is ${shareText(bytes / totalBytes)} of all that the nodes store and replicate.`,
    next: "Make that client's values smaller, or write them less often.",
  };
}

/** Names a client whose requests a rate limit refuses, since its retries then take long. */
export function explainThrottling(nodes: readonly CostsOfNode[]): Finding | undefined {
  const throttled = nodes
    .flatMap(({ nodeId, body }) => body.slowest.map((row) => ({ ...row, nodeId })))
    .filter(({ throttledPerSecond }) => throttledPerSecond !== undefined);
  const [first] = throttled;
  if (first === undefined) return undefined;
  return {
    answer: `A quota refuses requests of ${nameOf(first)}, which then wait for their retries.`,
    evidence: throttled.map((row) => [`${nameOf(row)} at n${row.nodeId}`, describeRow(row)]),
    next: 'If that is not intended, raise the rate limit that `npx kvorum quota list` shows.',
  };
}

/** Lists the clients that take the most time, the one that writes most, and those that wait longest. */
export function describeClients(nodes: readonly CostsOfNode[], slowMs: number): Finding['evidence'] {
  const rows = [
    ...rankByTime(nodes).slice(0, LISTED_MAX),
    ...rankByBytes(nodes).slice(0, 1),
    ...findSlowClients(nodes, slowMs).slice(0, LISTED_MAX),
  ];
  return [...new Map(rows.map((row) => [`${nameOf(row)} at n${row.nodeId}`, describeRow(row)]))];
}

function rowsOf(nodes: readonly CostsOfNode[]): readonly NodeRow[] {
  return nodes.flatMap(({ nodeId, body }) => body.rows.map((row) => ({ ...row, nodeId })));
}

/** A follower's replicated writes repeat what the leader attributes to its clients. */
function rankByTime(nodes: readonly CostsOfNode[]): readonly NodeRow[] {
  return rowsOf(nodes)
    .filter(({ source, share }) => source !== 'unattributed' && source !== 'replication' && share > 0)
    .sort((one, other) => other.share - one.share);
}

function rankByBytes(nodes: readonly CostsOfNode[]): readonly NodeRow[] {
  return rowsOf(nodes)
    .filter(({ writtenBytesPerSecond }) => writtenBytesPerSecond !== undefined)
    .sort((one, other) => (other.writtenBytesPerSecond ?? 0) - (one.writtenBytesPerSecond ?? 0));
}

/** Adds up each node's clients with the same name and user, such as the instances of a service. The costliest sum is first. */
function sumByName(rows: readonly NodeRow[]): readonly NodeRow[] {
  const groups = Map.groupBy(rows, ({ nodeId, source, client, user }) =>
    JSON.stringify([nodeId, source, client, user]),
  );
  return [...groups.values()]
    .flatMap((group) =>
      group.slice(0, 1).map((first) => ({
        ...first,
        instances: group.length,
        share: sumOf(group, 'share'),
        requestsPerSecond: sumOf(group, 'requestsPerSecond'),
        writtenBytesPerSecond: sumOf(group, 'writtenBytesPerSecond'),
      })),
    )
    .sort((one, other) => other.share - one.share);
}

function sumOf(
  rows: readonly CostRow[],
  field: 'share' | 'requestsPerSecond' | 'writtenBytesPerSecond',
): number {
  return rows.reduce((sum, row) => sum + (row[field] ?? 0), 0);
}

/** Whether a row of a wider grouping singles something out. All clients without credentials share one user. */
function isSpecific({ source, user, prefix, kind }: CostRow): boolean {
  return source === 'client' && user !== ANONYMOUS && (user ?? prefix ?? kind) !== undefined;
}

function nameOf({ source, client, user, address = '', prefix, kind = '', instances = 1 }: NodeRow): string {
  if (source !== 'client')
    return source === 'hidden' ? 'the load of other users' : "the cluster's own maintenance";
  if (user === undefined)
    return printable(`the load ${prefix === undefined ? `of ${kind}` : `on ${prefix}`} from several clients`);
  if (client === undefined) return printable(`the user ${user}`);
  return printable(
    `the client ${JSON.stringify(client)} (${user} at ${instances === 1 ? address : `${instances} addresses`})`,
  );
}

function capitalize(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

function byteRateText(bytesPerSecond: number): string {
  return `${sizeText(Math.round(bytesPerSecond))}/s`;
}

function describeRow(row: CostRow): string {
  const { share, requestsPerSecond, throttledPerSecond, writtenBytesPerSecond, latencyMs, mostly } = row;
  const parts = [
    `${shareText(share)} of the time`,
    ...(requestsPerSecond === undefined ? [] : [`${rateText(requestsPerSecond)} requests/s`]),
    ...(throttledPerSecond === undefined ? [] : [`${rateText(throttledPerSecond)} refused/s`]),
    ...(writtenBytesPerSecond === undefined ? [] : [`writes ${byteRateText(writtenBytesPerSecond)}`]),
    ...(latencyMs === undefined ? [] : [`latency ${latencyText(latencyMs)}`]),
    ...(mostly === undefined ? [] : [`mostly ${printable(mostly)}`]),
  ];
  return parts.join(', ');
}

function adviseOn({ source, user, share, requestsPerSecond = 0, mostly = '' }: CostRow): string {
  if (source === 'hidden') return 'To see which client it is, repeat this with the permission cluster:audit.';
  if (source !== 'client') return 'It works off expiries, deletions or an index build, and ends with them.';
  if (user === undefined)
    return 'Make these requests smaller or rarer. `npx kvorum top --clients` lists who sends them.';
  if (/^\S+ watch\b/.test(mostly))
    return 'Quotas do not count watches. Let it open fewer, and resume them from its last revision.';
  // At this rate, the client would take a tenth of the node's time.
  const perSecond = Math.floor((requestsPerSecond * 0.1) / share);
  if (perSecond === 0 && requestsPerSecond < 2)
    return 'Make its requests smaller. They are too few for a quota, which counts requests, to limit them.';
  const rate = `--requests ${Math.max(1, perSecond)}/s`;
  const advice = 'Make its requests smaller or rarer.';
  if (user !== ANONYMOUS)
    return `${advice} To limit its user:\n  npx kvorum quota user ${printable(shellQuote(user))} ${rate}`;
  return [
    `${advice} A quota for anonymous would limit all clients alike, so give this one a user, which works without authentication too:`,
    '  npx kvorum user add limited --no-password',
    '  npx kvorum token add limited    # start the client with this token in KVORUM_TOKEN',
    `  npx kvorum quota user limited ${rate}`,
  ].join('\n');
}
