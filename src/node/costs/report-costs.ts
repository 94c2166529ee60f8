/** Groups a node's samples into rows, and hides what their viewer may not see. */

import { displayText } from '../../lib/base/binary-string.ts';
import { prefixOfLevels } from '../../lib/base/key-levels.ts';
import type { CostQuery, CostRow, NodeCosts } from '../../lib/metrics/node-costs.ts';
import { type ClientLabel, type CostPeriod, createUsage, type Usage } from './cost-history.ts';
import type { DataViewer } from './data-viewer.ts';
import type { Activity } from './describe-activity.ts';

/** Maximum number of rows, by time and by latency. */
const ROWS_MAX = { costliest: 100, slowest: 10 } as const;

type Labels = Pick<CostRow, 'source' | 'client' | 'user' | 'address' | 'kind' | 'prefix'>;

export function reportCosts(period: CostPeriod, query: CostQuery, viewer: DataViewer): NodeCosts {
  const groups = new Map<string, Usage>();
  const groupOf = (labels: Labels): Usage => groups.getOrInsertComputed(JSON.stringify(labels), createUsage);
  const isByPayer = query.by === 'client' || query.by === 'user';
  let attributedMs = 0;
  for (const [label, usage] of addUp(period.usages)) {
    const { isVisible, ...payer } = readPayer(label, viewer);
    const { source, user } = payer;
    const own = isByPayer && groupOf(query.by === 'client' ? payer : { source, user });
    if (own !== false) addCounts(own, usage);
    for (const [text, ms] of usage.activities) {
      const activity = JSON.parse(text) as Activity;
      const { kind } = activity;
      const prefix = isVisible ? showPrefix(activity, query.depth, viewer) : undefined;
      const group = own || groupOf(query.by === 'kind' ? { source, kind } : { source, prefix });
      const name = prefix === undefined ? kind : `${kind} ${prefix}`;
      group.activities.set(name, (group.activities.get(name) ?? 0) + ms);
      attributedMs += ms;
    }
  }
  // A stage that has begun before the period counts wholly, so the attributed time may exceed the period.
  const wholeMs = Math.max(period.lengthMs, attributedMs, 1);
  const all = Array.from(groups, ([labels, usage]) => rowOf(JSON.parse(labels) as Labels, usage, wholeMs));
  all.sort((one, other) => other.share - one.share);
  const rest = {
    source: 'unattributed',
    share: Math.max(0, period.busyMs - attributedMs) / wholeMs,
  } as const;
  return {
    windowMs: Math.round(period.lengthMs),
    rows: [...all.slice(0, ROWS_MAX.costliest), rest],
    omitted: Math.max(0, all.length - ROWS_MAX.costliest),
    slowest: all
      .filter((row) => delayOf(row) > 0)
      .sort((one, other) => delayOf(other) - delayOf(one))
      .slice(0, ROWS_MAX.slowest),
  };
}

/** A throttled client waits in its own retries, for a time that the node does not see. */
function delayOf({ latencyMs = 0, throttledPerSecond }: CostRow): number {
  return throttledPerSecond === undefined ? latencyMs : Number.MAX_SAFE_INTEGER;
}

/** Adds up the slots first, so that each label is parsed and authorized only once. */
function addUp(slots: CostPeriod['usages']): ReadonlyMap<string, Usage> {
  const sums = new Map<string, Usage>();
  for (const slot of slots)
    for (const [label, usage] of slot) {
      const sum = sums.getOrInsertComputed(label, createUsage);
      addCounts(sum, usage);
      for (const [name, ms] of usage.activities)
        sum.activities.set(name, (sum.activities.get(name) ?? 0) + ms);
    }
  return sums;
}

function addCounts(sum: Usage, { requests, throttled, writtenBytes, latencies, latencySumMs }: Usage): void {
  sum.writtenBytes += writtenBytes;
  sum.throttled += throttled;
  sum.requests += requests;
  sum.latencies += latencies;
  sum.latencySumMs += latencySumMs;
}

/** `isVisible` says whether the viewer may see the payer's prefixes. */
function readPayer(label: string, { user, mayAudit }: DataViewer): Labels & { readonly isVisible: boolean } {
  if (label === 'replication' || label === 'maintenance') return { source: label, isVisible: mayAudit };
  const client = JSON.parse(label) as ClientLabel;
  if (mayAudit || client.user === user) return { source: 'client', ...client, isVisible: true };
  return { source: 'hidden', isVisible: false };
}

/** A level below the first is shown only to a viewer who may read its keys. */
function showPrefix(
  { keyPrefix, resource }: Activity,
  depth: number,
  viewer: DataViewer,
): string | undefined {
  if (keyPrefix === undefined) return resource;
  let level = depth;
  while (level > 1 && !viewer.mayRead(prefixOfLevels(keyPrefix, level))) level--;
  return displayText(prefixOfLevels(keyPrefix, level));
}

function rowOf(labels: Labels, usage: Usage, wholeMs: number): CostRow {
  const { requests, throttled, writtenBytes, latencies, latencySumMs, activities } = usage;
  const ranked = [...activities].sort(([, one], [, other]) => other - one);
  // Receiving and sending only accompany the requests, which say more.
  const [mostly] = ranked.find(([name]) => name !== 'receive' && name !== 'send') ?? ranked[0] ?? [];
  return {
    ...labels,
    share: ranked.reduce((sum, [, ms]) => sum + ms, 0) / wholeMs,
    requestsPerSecond: requests === 0 ? undefined : (1_000 * (requests - throttled)) / wholeMs,
    throttledPerSecond: throttled === 0 ? undefined : (1_000 * throttled) / wholeMs,
    writtenBytesPerSecond: writtenBytes === 0 ? undefined : (1_000 * writtenBytes) / wholeMs,
    latencyMs: latencies === 0 ? undefined : latencySumMs / latencies,
    mostly,
  };
}
