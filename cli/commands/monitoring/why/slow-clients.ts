/** Decides whether a client, or a node's own work, is why requests are slow. */

import { shareText } from '../../../../src/client/cluster/cost-table.ts';
import { ANONYMOUS } from '../../../../src/core/machine/store/auth/auth-requests.ts';
import { latencyText, rateText } from '../../../../src/lib/metrics/format-metric.ts';
import type { CostRow, NodeCosts } from '../../../../src/lib/metrics/node-costs.ts';
import { shellQuote } from '../../../../src/lib/text/shell-quote.ts';
import { printable } from '../../../output/printable.ts';
import type { Finding } from './finding.ts';

export interface CostsOfNode {
  readonly nodeId: number;
  readonly body: NodeCosts;
}

type NodeRow = CostRow & { readonly nodeId: number };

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

/** Names who takes most of a node's time, if that is much, and requests are slow. A busy but fast node blames no client. */
export function explainCosts(nodes: readonly CostsOfNode[], slowMs: number): Finding | undefined {
  const slow = findSlowClients(nodes, slowMs);
  const [first] = rankByTime(nodes).filter(({ nodeId }) => slow.some((each) => each.nodeId === nodeId));
  if (first === undefined || first.share < COSTLY_SHARE) return undefined;
  const cost = `takes ${shareText(first.share)} of the time of n${first.nodeId}, mostly with ${printable(first.mostly ?? '')}`;
  const isAlone = first.source === 'client' && slow.every((each) => nameOf(each) === nameOf(first));
  const name = nameOf(first);
  return {
    answer: `${name.charAt(0).toUpperCase()}${name.slice(1)} ${cost}.${isAlone ? ' Only its own requests are slow.' : ''}`,
    evidence: describeClients(nodes, slowMs),
    next: adviseOn(first),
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

/** Lists the clients that take the most time, and those that wait longest. */
export function describeClients(nodes: readonly CostsOfNode[], slowMs: number): Finding['evidence'] {
  const rows = [
    ...rankByTime(nodes).slice(0, LISTED_MAX),
    ...findSlowClients(nodes, slowMs).slice(0, LISTED_MAX),
  ];
  return [...new Map(rows.map((row) => [`${nameOf(row)} at n${row.nodeId}`, describeRow(row)]))];
}

/** A follower's replicated writes repeat what the leader attributes to its clients. */
function rankByTime(nodes: readonly CostsOfNode[]): readonly NodeRow[] {
  return nodes
    .flatMap(({ nodeId, body }) => body.rows.map((row) => ({ ...row, nodeId })))
    .filter(({ source, share }) => source !== 'unattributed' && source !== 'replication' && share > 0)
    .sort((one, other) => other.share - one.share);
}

function nameOf({ source, client = '', user = '', address = '' }: CostRow): string {
  if (source === 'client') return printable(`the client ${JSON.stringify(client)} (${user} at ${address})`);
  return source === 'hidden' ? 'the load of other users' : "the cluster's own maintenance";
}

function describeRow({ share, requestsPerSecond, throttledPerSecond, latencyMs, mostly }: CostRow): string {
  const parts = [
    `${shareText(share)} of the time`,
    ...(requestsPerSecond === undefined ? [] : [`${rateText(requestsPerSecond)} requests/s`]),
    ...(throttledPerSecond === undefined ? [] : [`${rateText(throttledPerSecond)} refused/s`]),
    ...(latencyMs === undefined ? [] : [`latency ${latencyText(latencyMs)}`]),
    ...(mostly === undefined ? [] : [`mostly ${printable(mostly)}`]),
  ];
  return parts.join(', ');
}

function adviseOn({ source, user = '', share, requestsPerSecond = 0, mostly = '' }: CostRow): string {
  if (source === 'hidden') return 'To see which client it is, repeat this with the permission cluster:audit.';
  if (source !== 'client') return 'It works off expiries, deletions or an index build, and ends with them.';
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
