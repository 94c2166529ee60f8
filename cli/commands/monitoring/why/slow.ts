import { setTimeout as sleep } from 'node:timers/promises';
import type { Command } from 'commander';
import { fetchStages } from '../../../../cluster/node-stages.ts';
import type { NodeReport } from '../../../../src/client/client.ts';
import { evaluateCluster, noResponseError } from '../../../../src/client/cluster/evaluate-cluster.ts';
import { classifyAlarms } from '../../../../src/lib/base/classify-alarms.ts';
import type { StageReport } from '../../../../src/node/metrics/stage-histograms.ts';
import { dataCommand, type DataFlags, onCluster } from '../../../connection/data-command.ts';
import { type Finding, printFinding } from './finding.ts';

/** One node's latency statistics for each stage of a put. */
export interface NodeStages {
  readonly nodeId: number;
  readonly role: string;
  readonly stages: readonly StageReport[];
}

/** Median latency in µs above which a stage of a put counts as slow. Ordinary server disks need a tenth of this. */
const SLOW_US = 20_000;
/** Minimum number of samples before a stage can count as slow. Fewer samples say nothing about its typical latency. */
const COUNT_MIN = 5;

const CAUSES: Readonly<Record<string, { readonly cause: string; readonly next: string }>> = {
  fdatasync: {
    cause: 'its disk is slow to sync the log',
    next: "Look for other processes that write to this disk, or move the node's data to a faster one.",
  },
  'log-write': {
    cause: 'its disk is slow to write the log',
    next: "Look for other processes that write to this disk, or move the node's data to a faster one.",
  },
  replicate: {
    cause: 'replication to a quorum is slow',
    next: 'Compare the disks above, and measure the latency between the hosts with `ping`.',
  },
  wait: {
    cause: 'requests wait for CPU time',
    next: "Check the host's load with `top`, and give the node a dedicated CPU core.",
  },
  apply: {
    cause: 'commands are slow to apply',
    next: 'Look for large transactions, range deletions, and slow custom state machines.',
  },
};

const NO_LEADER: Finding = {
  answer: 'There is no leader, so all puts wait.',
  evidence: [],
  next: 'See `npx kvorum why no-leader`.',
};

/** Adds `kvorum why slow`. */
export function addSlowCommand(parent: Command): void {
  const command = dataCommand(parent, 'slow', 'Why puts are slow', ['npx kvorum why slow']);
  onCluster(command, async ({ client, call }, flags: DataFlags) => {
    const before = await client.statusAll(call);
    await sleep(SAMPLE_WINDOW_MS, undefined, { signal: call.signal });
    const reports = await client.statusAll(call);
    const nodes: NodeStages[] = [];
    for (const report of reports) {
      if ('error' in report) continue;
      const stages = await fetchStages(client, report.endpoint, report.status.nodeId);
      const { nodeId, role } = report.status;
      if (stages !== undefined) nodes.push({ nodeId, role, stages });
    }
    const state = evaluateCluster({ reports });
    if (nodes.length === 0) throw noResponseError(state);
    if (state.leader === undefined) return printFinding(NO_LEADER, flags);
    printFinding(explainAlarms(reports) ?? explainDisks(before, reports) ?? explainSpeed(nodes), flags);
  });
}

/** Names a node that has found itself slow, the leader first. Returns undefined if none has. */
function explainAlarms(reports: readonly NodeReport[]): Finding | undefined {
  const slow = reports
    .flatMap((report) => ('status' in report ? report.status : []))
    .flatMap((status) =>
      classifyAlarms(status).map((alarm) => ({ ...alarm, nodeId: alarm.subject, role: status.role })),
    )
    .filter(({ kind }) => kind === 'node-slow');
  const first = slow.find(({ role }) => role === 'leader') ?? slow[0];
  if (first === undefined) return undefined;
  const repair = `Check the host of n${first.nodeId} for other load and for quotas, or replace the node.`;
  return {
    answer: `${first.message}.`,
    evidence: slow.map(({ nodeId, role }) => [`role of n${nodeId}`, role]),
    next:
      first.role === 'leader' ? `Move the leadership with \`npx kvorum leader transfer\`. ${repair}` : repair,
  };
}

/** Window over which the disks are compared, in ms. */
const SAMPLE_WINDOW_MS = 2_000;

/** Identifies a disk that was slow between two status reports. Returns undefined if all disks were fast or nearly idle. */
export function explainDisks(
  before: readonly NodeReport[],
  after: readonly NodeReport[],
): Finding | undefined {
  const earlier = new Map(before.map((report) => [report.endpoint, syncsOf(report)]));
  const disks = after.map((report) => {
    const { syncs, slow } = syncsOf(report);
    const { syncs: syncsBefore, slow: slowBefore } = earlier.get(report.endpoint) ?? { syncs, slow };
    const name = 'status' in report ? `n${report.status.nodeId}` : report.endpoint;
    return { name, syncs: syncs - syncsBefore, slow: slow - slowBefore };
  });
  const [worst] = disks
    .filter(({ syncs, slow }) => slow > 0 && 2 * slow >= syncs)
    .toSorted((one, other) => other.slow / other.syncs - one.slow / one.syncs);
  if (worst === undefined) return undefined;
  return {
    answer: `${worst.name} is slow: its disk took more than 100 ms for ${worst.slow} of its last ${worst.syncs} log writes.`,
    evidence: disks.map(({ name, syncs, slow }) => [
      `disk of ${name}`,
      `${slow} of ${syncs} writes took more than 100 ms`,
    ]),
    next: CAUSES['fdatasync']?.next,
  };
}

/** Returns the total and slow log syncs since the node started; 0 for a node that does not respond. */
function syncsOf(report: NodeReport): { readonly syncs: number; readonly slow: number } {
  const { logSyncs: syncs = 0, slowLogSyncs: slow = 0 } = 'status' in report ? report.status.counts : {};
  return { syncs, slow };
}

/** Identifies the slowest stage since the nodes started, and the node on which it occurs. */
export function explainSpeed(nodes: readonly NodeStages[]): Finding {
  const all = nodes.flatMap(({ nodeId, role, stages }) =>
    stages.filter(({ count }) => count > 0).map((stage) => ({ ...stage, nodeId, role })),
  );
  const evidence = all
    .toSorted((one, other) => other.p99Us - one.p99Us)
    .slice(0, 8)
    .map(({ nodeId, role, stage, p50Us, p99Us, count }): readonly [string, string] => [
      `${stage} at n${nodeId} (${role})`,
      `p50 ${milliseconds(p50Us)}, p99 ${milliseconds(p99Us)}, ${count === 1 ? 'once' : `${count} times`}`,
    ]);
  if (all.length === 0) return { answer: 'There has been no put since the nodes started.', evidence };
  // Rank `replicate` last: its latency includes the quorum's disk latency, so a slow disk is the more specific cause.
  const slow = all
    .filter(({ p50Us, count }) => p50Us > SLOW_US && count >= COUNT_MIN)
    .toSorted((one, other) => rankOf(one.stage) - rankOf(other.stage) || other.p50Us - one.p50Us)[0];
  if (slow === undefined) return { answer: 'No stage of a put is slow.', evidence };
  const { cause, next } = CAUSES[slow.stage] ?? { cause: `the stage ${slow.stage} is slow`, next: undefined };
  return {
    answer: `n${slow.nodeId} is slow: ${cause}, with a median of ${milliseconds(slow.p50Us)}.`,
    evidence,
    next,
  };
}

function rankOf(stage: string): number {
  return stage === 'replicate' ? 1 : 0;
}

function milliseconds(us: number): string {
  return `${(us / 1_000).toPrecision(3)} ms`;
}
