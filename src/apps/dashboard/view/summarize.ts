import { type ClusterState, PROBLEMS } from '../../../client/cluster/cluster-state.ts';
import type { Alert } from '../../../core/machine/features/alerts/alerts-requests.ts';
import { errorMessage, StoreError } from '../../../lib/base/errors.ts';
import { plural } from '../../../lib/text/plural.ts';
import type { Health, NodeRow, ServiceRow, UnservedRow } from '../dashboard-update.ts';
import type { ScannedQueue } from '../sources/failing-jobs.ts';
import { alarmsAbout } from './node-rows.ts';

/** The inputs of the cluster summary. */
export interface SummaryInput {
  readonly state: ClusterState;
  /** Rows of the cluster's nodes. */
  readonly nodes: readonly NodeRow[];
  readonly services: Iterable<ServiceRow>;
  readonly unserved?: readonly UnservedRow[];
  /** Other problems. */
  readonly others: readonly string[];
  /** Open alerts that are not silenced. */
  readonly alerts?: readonly Pick<Alert, 'severity'>[];
  readonly queues?: readonly ScannedQueue[];
  /** The outcome of a linearizable read. It stands in for the nodes' status if the viewer may not read that. */
  readonly probe?: { readonly error?: unknown } | undefined;
}

/** Maximum number of problems that the summary names. */
const NAMED_MAX = 3;

/** Summarizes which node is the leader, how many nodes respond, and what is wrong. */
export function summarize({
  state,
  nodes,
  services,
  unserved = [],
  others,
  alerts = [],
  queues = [],
  probe,
}: SummaryInput): {
  readonly health: Health;
  readonly text: string;
} {
  const { leader, respondingCount, fault } = state;
  if (fault?.code === 'UNREACHABLE') {
    const addresses = nodes.map(({ address }) => address).join(', ');
    return { health: 'sick', text: `No node responds at ${addresses}.` };
  }
  if (probe?.error instanceof StoreError && probe.error.code === 'DENIED')
    return { health: 'warning', text: `The cluster refuses your login: ${probe.error.message}.` };
  if (probe?.error !== undefined)
    return { health: 'sick', text: `The cluster does not serve requests: ${errorMessage(probe.error)}.` };
  const clusters = new Set(state.nodes.flatMap(({ status }) => status?.clusterId ?? []));
  const downServices = [...services].filter(({ health }) => health === 'sick').map(({ name }) => name);
  const missing = unserved.map(({ service }) => service).filter((name) => !downServices.includes(name));
  const unhealthyNodes = nodes.filter(({ health, isHeld }) => health !== 'fine' && isHeld !== true);
  const problems = (rows: readonly NodeRow[]): readonly string[] => rows.map((row) => problemOf(row, state));
  const wrong = [
    // List this first: endpoints from several clusters are a misconfiguration that makes the rest unreliable.
    ...(clusters.size > 1 ? [`the nodes belong to ${clusters.size} clusters`] : []),
    ...problems(unhealthyNodes.filter(({ behind }) => behind === undefined)),
    ...problems(unhealthyNodes.filter(({ behind }) => behind !== undefined)),
    ...(downServices.length > NAMED_MAX
      ? [`${downServices.length} services have no healthy instance`]
      : downServices.map((name) => `${name} has no healthy instance`)),
    ...(missing.length > NAMED_MAX
      ? [`${missing.length} services have a route but no instance`]
      : missing.map((name) => `${name} has a route but no instance`)),
    ...queueProblem(queues, ({ counts }) => counts.failed, 'dead letter'),
    ...queueProblem(
      queues,
      ({ failing }) => failing?.count ?? 0,
      'job that keeps failing',
      'jobs that keep failing',
    ),
    ...others,
    ...(alerts.length === 0
      ? []
      : [alerts.length === 1 ? 'an alert is firing' : `${alerts.length} alerts are firing`]),
    ...nodes.filter(({ isHeld }) => isHeld).map(({ name }) => `${name} is in maintenance mode`),
  ];
  const unled = respondingCount === 0 ? 'The leader is unknown' : 'There is no leader';
  const leads = leader === undefined ? unled : `n${leader.id} is the leader`;
  const status =
    probe === undefined
      ? `${leads}, ${respondingCount} of ${nodes.length} nodes respond`
      : 'The cluster serves requests';
  const text = `${status}, and ${wrong.length === 0 && probe !== undefined ? 'nothing that you may see is wrong' : listed(wrong)}.`;
  const isCritical =
    (leader === undefined && probe === undefined) ||
    downServices.length > 0 ||
    [...nodes, ...unserved].some(({ health }) => health === 'sick') ||
    alerts.some(({ severity }) => severity === 'critical');
  return { health: isCritical ? 'sick' : wrong.length > 0 ? 'warning' : 'fine', text };
}

function queueProblem(
  all: readonly ScannedQueue[],
  countOf: (queue: ScannedQueue) => number,
  one: string,
  many?: string,
): readonly string[] {
  const queues = all.filter((queue) => countOf(queue) > 0);
  const count = queues.reduce((sum, queue) => sum + countOf(queue), 0);
  const who = queues.length === 1 ? `the queue ${queues[0]?.queue} has` : `${queues.length} queues have`;
  return count === 0 ? [] : [`${who} ${plural(count, one, many)}`];
}

function problemOf({ name, address, notes }: NodeRow, { nodes }: ClusterState): string {
  const who = name === '' ? address : name;
  const node = nodes.find(({ endpoint }) => endpoint === address);
  const problem = node && PROBLEMS[node.condition];
  if (problem !== undefined) return `${who} ${problem}`;
  // Show only the first clause of the note. The node's row shows the rest, including the advice.
  const [note = ''] = notes;
  const [alarm] = node === undefined ? [] : alarmsAbout(node, nodes);
  const reporter = alarm === undefined ? who : `n${alarm.reporter}`;
  return `${reporter} reports: ${note.split(/[.:;](?:\s|$)| \(/)[0]?.trim()}`;
}

function listed(wrong: readonly string[]): string {
  if (wrong.length === 0) return 'nothing is wrong';
  const named = wrong.slice(0, NAMED_MAX);
  const more = wrong.length - named.length;
  if (more === 0) return named.join('; ');
  return `${named.join('; ')}; ${plural(more, 'more thing is', 'more things are')} wrong`;
}
