import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { LocalCluster } from '../../../cluster/local-cluster.ts';
import { waitUntil } from '../../../cluster/wait-until.ts';
import { connect } from '../../../src/client/client.ts';
import type { NodeId } from '../../../src/lib/base/flavor.ts';
import { CANARIES } from './canaries.ts';
import { CHECKS } from './checks/all-checks.ts';
import type { Evidence, FinalState } from './checks/evidence.ts';
import { userOf } from './checks/shop.ts';
import { compareNodes } from './compare-nodes.ts';
import type { Operation } from './history.ts';
import { readNode } from './node-reader.ts';
import { DEREGISTER_AFTER_MS, TTL_MS } from './workloads/registry.ts';
import type { Watchers } from './workloads/watchers.ts';

const CONVERGE_TIMEOUT_MS = 60_000;
const SHOWN_MAX = 5;

/** The state of the cluster after a run, once all nodes have applied every entry. */
export interface FinalClusterState {
  readonly states: ReadonlyMap<NodeId, FinalState>;
  /** Descriptions of the watches that did not see the last event. */
  readonly problems: readonly string[];
}

/**
 * Waits until every node has applied every entry, then reads the whole state of each. Call it after all workloads have
 * stopped writing.
 */
export async function readAll(
  cluster: LocalCluster,
  operations: readonly Operation[],
  watchers: Watchers,
): Promise<FinalClusterState> {
  // Wait until the last instance and the last lease have expired, even by the slowest clock.
  if (operations.some(({ workload }) => workload === 'registry' || workload === 'lease'))
    await sleep(1.7 * (TTL_MS + DEREGISTER_AFTER_MS));
  const client = connect(cluster.endpoints, { timeoutMs: CONVERGE_TIMEOUT_MS });
  const { revision } = await client.kv.put('the end', '');
  await client.close();
  const problems = await watchers.finish(revision);
  const leader = await cluster.readiness.waitUntilLed(CONVERGE_TIMEOUT_MS);
  await waitUntil({ what: 'every node to have applied all', timeoutMs: CONVERGE_TIMEOUT_MS }, async () => {
    const reports = await cluster.report();
    const commitIndex = reports.find(({ id }) => id === leader)?.status?.commitIndex;
    return (
      reports.every(({ status }) => status !== undefined && status.appliedIndex === commitIndex) || undefined
    );
  });
  const userIds = [...new Set(operations.filter(({ op }) => op === 'create-order').map(userOf))];
  const states = new Map<NodeId, FinalState>();
  for (const id of cluster.ids) states.set(id, await readNode(id, cluster.listenOf(id), userIds));
  return { states, problems };
}

/**
 * Runs every check on the run, and then on falsified evidence that the check must detect. Returns a description of each
 * problem.
 */
export function checkAll(
  { operations, ownKeys }: Pick<Evidence, 'operations' | 'ownKeys'>,
  { states, problems }: FinalClusterState,
  watchers: Watchers,
  say: (line: string) => void,
): readonly string[] {
  const [final] = states.values();
  if (final === undefined) return ['no node could be read'];
  const evidence: Evidence = { operations, ownKeys, final, watches: watchers.seen };
  if (watchers.compactions > 0)
    say(`events were compacted before a watch saw them: ${watchers.compactions} times`);
  const found = [...problems, ...compareNodes(states)];
  for (const [name, check] of Object.entries(CHECKS)) {
    const wrong = check(evidence);
    say(`${wrong.length === 0 ? 'ok  ' : 'FAIL'} ${name}`);
    found.push(...wrong.slice(0, SHOWN_MAX));
    if (wrong.length > SHOWN_MAX) found.push(`… and ${wrong.length - SHOWN_MAX} more`);
  }
  for (const { tells, check, lie } of CANARIES) {
    const lied = lie(evidence);
    if (lied !== undefined && CHECKS[check]?.(lied).length === 0)
      found.push(`a check cannot fail: '${check}' did not find ${tells}`);
  }
  return found;
}

/**
 * Returns the errors that made nodes crash. They are read from the log files, because a node may have been killed at
 * the same time. Nodes that left the cluster are included.
 */
export function readFailures(cluster: LocalCluster): readonly string[] {
  const { directory, etcd } = cluster;
  const nodeDirectories = readdirSync(directory.path).filter((name) => /^n\d+$/.test(name));
  const logs = [
    ...nodeDirectories.map((name) => [name, directory.logPath(Number(name.slice(1)))] as const),
    ...etcd.sidecars.partsOf(cluster).map(({ process }) => [process.title, process.logPath] as const),
  ];
  return logs.flatMap(([name, path]) => {
    const lines = readFileSync(path, 'utf8').split('\n');
    const line = lines.find((each) =>
      /InvariantError|Unhandled|FATAL|TypeError|RangeError|a call failed/.test(each),
    );
    return line === undefined ? [] : [`${name} failed by itself: ${line}`];
  });
}
