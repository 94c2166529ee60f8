import { type Command, Option } from 'commander';
import type { Alert } from '../../../src/client/alerts/alerts-client.ts';
import { silencesOf } from '../../../src/client/alerts/silences-of.ts';
import {
  type ClusterState,
  type EvaluatedNode,
  hasFailed,
  isCatchingUp,
  PROBLEMS,
} from '../../../src/client/cluster/cluster-state.ts';
import { addressesIn } from '../../../src/client/target/resolve-target.ts';
import { STATE_LIMIT_CAUSES, type StateLimitCause } from '../../../src/core/machine/framework/limits.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { plural } from '../../../src/lib/text/plural.ts';
import { rewordStored } from '../../../src/lib/text/reword-stored.ts';
import { sizeText } from '../../../src/lib/text/size.ts';
import {
  type CliContext,
  dataCommand,
  type DataFlags,
  onCluster,
  partitionAdvice,
} from '../../connection/data-command.ts';
import { context } from '../../context.ts';
import { NODE_FORMS, parseNode } from '../../input/node-name.ts';
import { notFound } from '../../output/failure.ts';
import { fitColumns, type Table } from '../../output/fit-columns.ts';
import { formatRecoverable } from '../../output/format-recoverable.ts';
import { formatTime, note, printJson, printTable } from '../../output/output.ts';
import { findNodeByName, inspectCluster } from '../../shared/inspect-cluster.ts';
import { describeMachine, summarizeMachines } from '../apps/machine/describe-machines.ts';
import { spareNotes } from '../clusters/member/spare-notes.ts';
import { checkEndpoints, checkResponse, type EndpointCheck } from './check-endpoints.ts';

/** The translation of etcdctl's `endpoint health` and `endpoint status` sets the further flags. */
interface StatusFlags extends DataFlags {
  readonly endpointCheck?: EndpointCheck['check'];
  readonly cluster?: boolean;
}

interface OpenAlert extends Pick<Alert, 'id' | 'name' | 'subject' | 'severity' | 'text' | 'sinceWallMs'> {
  readonly silenced: boolean;
  readonly clearing: boolean;
}

const ALERTS_TIMEOUT_MS = 2_000;
/** Maximum number of critical alerts that are printed. The others are only counted. */
const ALERTS_SHOWN_MAX = 10;

const HEADINGS = [
  'NODE',
  'ENDPOINT',
  'ROLE',
  'TERM',
  'LEADER',
  'COMMIT',
  'APPLIED',
  'REVISION',
  'UPTIME',
  'RELEASE',
];

/** Columns that are dropped on a narrow terminal, least important first. */
const OPTIONAL = ['APPLIED', 'LEADER', 'REVISION', 'RELEASE', 'UPTIME', 'COMMIT', 'TERM'];

/** Adds `kvorum status`, which shows the role, term and progress that every node reports. */
export function addStatusCommand(parent: Command): void {
  const command = dataCommand(parent, 'status', 'Show the role, term and progress that every node reports', [
    'npx kvorum status',
    'npx kvorum status n2',
    'npx kvorum status --json',
  ])
    .argument('[node]', `only this node, which must respond: ${NODE_FORMS}`, parseNode)
    .addOption(new Option('--endpoint-check <kind>').choices(['status', 'health']).hideHelp())
    .addOption(new Option('--cluster').hideHelp());
  onCluster(command, async ({ client, call }, node: string | undefined, flags: StatusFlags) => {
    const { source, reason } = flags.target;
    const found = await inspectCluster({ client, call });
    const state = onlyNode(node, source === 'default' ? withoutUnknownEndpoints(found) : found);
    const alerts = await openAlerts({ client, call }, state);
    if (flags.json === true)
      printJson({
        ...statusJson(state),
        target: { source, reason },
        alerts: alerts instanceof StoreError ? undefined : alerts,
      });
    else {
      const { headings, rows } = fitColumns(statusTable(state), OPTIONAL, context().stdout.columns);
      printTable(headings, rows);
      note(`endpoints from ${reason}`);
      for (const line of statusNotes(state)) note(line);
      // Without a leader, the advice of the NO_LEADER failure already mentions the partition.
      const partition = state.fault?.code === 'NO_LEADER' ? undefined : await partitionAdvice(flags);
      if (partition !== undefined) note(partition);
      // Spares are listed only if there is a learner and a leader, since a spare is a learner that a leader promotes.
      const hasSpare = state.leader && state.members?.some(({ role }) => role === 'learner');
      const stale = { ...call, consistency: 'stale' } as const;
      const spares = hasSpare ? await client.spares.list(stale).catch(() => undefined) : undefined;
      for (const line of spares === undefined ? [] : spareNotes(spares)) note(line);
      for (const line of alertNotes(alerts)) note(line);
    }
    if (state.fault !== undefined) throw state.fault;
    if (node !== undefined) state.nodes.forEach(checkResponse);
    const { endpointCheck: check, cluster = false } = flags;
    const endpoints = cluster ? undefined : addressesIn(flags.endpoints);
    if (check !== undefined) checkEndpoints(state, { check, endpoints });
  });
}

/** Omits the endpoints at which nothing responds, and which no member has. */
function withoutUnknownEndpoints(state: ClusterState): ClusterState {
  return { ...state, nodes: state.nodes.filter(({ condition }) => condition !== 'unknown') };
}

function onlyNode(node: string | undefined, state: ClusterState): ClusterState {
  if (node === undefined) return state;
  const found = findNodeByName(node, state);
  if (found === undefined && state.respondingCount === 0 && state.fault !== undefined) throw state.fault;
  if (found === undefined) throw notFound(`no node is called ${node}`, '`npx kvorum status` lists them.');
  return { ...state, nodes: [found] };
}

/**
 * Reads the open alerts. Returns the error if an alert may be open but cannot be read, and undefined if the cluster's
 * own fault says more.
 */
async function openAlerts(
  { client, call }: Pick<CliContext, 'client' | 'call'>,
  { leader, fault }: ClusterState,
): Promise<readonly OpenAlert[] | StoreError | undefined> {
  if (fault !== undefined && fault.code !== 'NO_LEADER') return undefined;
  // Prefers the leader, because a partitioned node does not know the alert about itself.
  const consistency = leader?.status === undefined ? 'stale' : 'linearizable';
  const timeoutMs = Math.min(call.timeoutMs, ALERTS_TIMEOUT_MS);
  try {
    const { alerts, silences } = await client.alerts.list({ ...call, timeoutMs, consistency });
    return alerts
      .filter(({ endWallMs }) => endWallMs === undefined)
      .map(({ id, name, subject, severity, text, sinceWallMs, isClearing: clearing = false }) => {
        const silenced = silencesOf({ name, subject }, silences).length > 0;
        return { id, name, subject, severity, text: rewordStored(text), sinceWallMs, silenced, clearing };
      });
  } catch (error) {
    if (!(error instanceof StoreError) || error.code === 'ABORTED') throw error;
    return fault === undefined ? error : undefined;
  }
}

/** Names the critical alerts that are not silenced, and counts the other open alerts. */
function alertNotes(alerts: readonly OpenAlert[] | StoreError = []): readonly string[] {
  if (alerts instanceof StoreError) return [`the alerts cannot be read (${alerts.code})`];
  const shown = alerts
    .filter(({ severity, silenced }) => severity === 'critical' && !silenced)
    .slice(0, ALERTS_SHOWN_MAX);
  const rest = alerts.length - shown.length;
  const count = plural(rest, shown.length > 0 ? 'more open alert' : 'open alert');
  return [
    ...shown.map(
      ({ name, subject, text, clearing }) =>
        `critical alert ${`${name} ${subject}`.trimEnd()}${clearing ? ' is clearing, since its cause has ended. It was' : ''}: ${text}`,
    ),
    ...(rest > 0 ? [`${count}; see \`npx kvorum alert list\``] : []),
  ];
}

/**
 * Formats the status as JSON. Each node's `member` field is its membership role. That field is null if the node is
 * not a member, and absent if no node reported the member list.
 */
export function statusJson({ leader, nodes, members }: ClusterState): object {
  return {
    leader: leader?.id ?? null,
    nodes: nodes.map(({ endpoint, relayedBy, name, status, member: found, error }) => {
      const member = members && (found?.role ?? null);
      if (status !== undefined) return { endpoint, reachable: true, relayedBy, ...status, member };
      const nodeId = name === undefined ? undefined : Number(name.slice(1));
      return {
        endpoint,
        reachable: false,
        nodeId,
        member,
        error: { code: error?.code, message: error?.message },
      };
    }),
  };
}

export function statusTable({ nodes, fault }: ClusterState): Table {
  const isMixed = fault?.code === 'CLUSTER_MISMATCH';
  return {
    headings: isMixed ? [...HEADINGS, 'CLUSTER'] : HEADINGS,
    rows: nodes.map((node) => [...cellsOf(node), ...(isMixed ? [node.status?.clusterId ?? '-'] : [])]),
  };
}

function cellsOf({
  name = '-',
  endpoint,
  relayedBy,
  condition,
  role,
  status,
}: EvaluatedNode): readonly string[] {
  if (status === undefined) {
    const state = condition === 'refusing' ? 'refused' : 'unreachable';
    return [name, endpoint, state, ...Array.from({ length: 7 }, () => '-')];
  }
  const { term, leader, commitIndex, appliedIndex, revision, uptimeMs, version } = status;
  return [
    name,
    relayedBy === undefined ? endpoint : `${endpoint} (relayed)`,
    role ?? '-',
    String(term),
    leader === undefined ? '-' : `n${leader}`,
    String(commitIndex),
    String(appliedIndex),
    String(revision),
    formatTime(uptimeMs),
    version,
  ];
}

/** Returns notes on the store's usage, each node's problems, the quorum, and the age of the last backup. */
export function statusNotes({ leader, nodes, isAtRisk }: ClusterState): readonly string[] {
  // Only the leader's member list, which has the progress, shows whether a node that this host cannot reach is down.
  const hasProgress = nodes.some(({ member }) => member?.progress !== undefined);
  const lacksVoter = nodes
    .filter(({ status }) => hasProgress || status !== undefined)
    .some((node) => hasFailed(node) && node.member !== undefined && node.member.role !== 'learner');
  const statuses = nodes.flatMap(({ status }) => status ?? []);
  const { counts } = leader?.status ?? statuses[0] ?? {};
  const ages = statuses.flatMap((status) => status.counts['backupAgeMs'] ?? []);
  return [
    ...capacityNotes(counts),
    ...valuesOnDiskNotes(nodes),
    ...summarizeMachines(statuses).map((machine) => `state machine ${describeMachine(machine)}`),
    ...nodes.flatMap(noteOn),
    ...(leader !== undefined && lacksVoter && isAtRisk
      ? ['quorum at risk: one more failure stops all writes']
      : []),
    ...(ages.length > 0 ? [`last good backup: ${formatTime(Math.min(...ages))} ago`] : []),
    ...recoverableNotes(counts),
  ];
}

function recoverableNotes(counts: Readonly<Record<string, number>> = {}): readonly string[] {
  const {
    recoverableFromMs,
    recoverableFromRevision = 0,
    recoverableToMs = 0,
    recoverableToRevision = 0,
  } = counts;
  if (recoverableFromMs === undefined)
    return 'backupLogAgeMs' in counts ? ['point-in-time restore: not before the next full backup'] : [];
  const from = { wallMs: recoverableFromMs, revision: recoverableFromRevision };
  const to = { wallMs: recoverableToMs, revision: recoverableToRevision };
  const { verifiedToMs: wallMs = 0, verifiedToRevision: revision } = counts;
  const verified = revision === undefined ? undefined : { revision, wallMs };
  return [`point-in-time restore: ${formatRecoverable({ from, to }, verified)}`];
}

function noteOn({ endpoint, name = '', status, condition, member, error }: EvaluatedNode): readonly string[] {
  const problem = `it ${PROBLEMS[condition]}`;
  if (condition === 'unknown') return [`${endpoint}: ${error?.message}; no member has this address`];
  if (condition === 'out-of-reach') return [`${endpoint}: ${error?.message}; ${problem}`];
  if (status === undefined) return [`${endpoint}: ${error?.message}`];
  const alarms = status.alarms.map(({ code, message }) => `${message} (${code})`);
  const behind = `it is catching up, and ${plural(member?.progress?.entriesBehind ?? 0, 'entry', 'entries')} behind`;
  const all = [
    ...(condition === 'cut-off' ? [problem] : []),
    ...(isCatchingUp(member ?? {}) ? [behind] : []),
    ...alarms,
  ];
  return all.map((text) => `node ${name.slice(1)}: ${text}`);
}

function valuesOnDiskNotes(nodes: readonly EvaluatedNode[]): readonly string[] {
  const without = nodes.filter(({ status }) => status !== undefined && status.counts['valuesOnDisk'] !== 1);
  if (without.length === 0 || !nodes.some(({ status }) => status?.counts['valuesOnDisk'] === 1)) return [];
  const names = without.map(({ name }) => name).join(', ');
  return [`without --values-on-disk: ${names}. Documents count as memory until all voters have that option`];
}

/** Describes the storage used and what determines the storage limit. Empty if no node has reported it. */
function capacityNotes(counts: Readonly<Record<string, number>> = {}): readonly string[] {
  const { stateBytesUsed: used, stateBytesMax: max, stateLimitMember: member } = counts;
  const cause = STATE_LIMIT_CAUSES[counts['stateLimitCause'] ?? -1];
  if (used === undefined || max === undefined || member === undefined || cause === undefined) return [];
  const sources: Readonly<Record<StateLimitCause, string>> = {
    configuration: 'the limit configured on the node',
    default: 'the default until all members have reported their memory',
    memory: `limited by the memory of n${member}`,
    maximum: 'the highest automatic limit, which --limit stateBytesMax=N raises',
    data: `more than the memory of n${member} allows`,
  };
  const { diskValueBytes, diskValueBytesMax } = counts;
  const note = `records use ${sizeText(used)} of ${sizeText(max)}, ${sources[cause]}`;
  if (diskValueBytes === undefined || diskValueBytesMax === undefined) return [note];
  return [note, `values on disk use ${sizeText(diskValueBytes)} of ${sizeText(diskValueBytesMax)}`];
}
