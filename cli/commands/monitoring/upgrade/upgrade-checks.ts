import type { NodeReport } from '../../../../src/client/client.ts';
import { isCatchingUp } from '../../../../src/client/cluster/cluster-state.ts';
import { classifyAlarms } from '../../../../src/lib/base/error-reason.ts';
import { plural } from '../../../../src/lib/text/plural.ts';
import type { MemberReport } from '../../../../src/wire/admin-frames.ts';
import type { NodeStatus } from '../../../../src/wire/client-frames.ts';
import { formatTime } from '../../../output/output.ts';
import { describeMachine, summarizeMachines } from '../../apps/machine/describe-machines.ts';

/** The result of one pre-upgrade check. */
export interface UpgradeCheck {
  readonly check: string;
  /** `wait` means that upgrading now is not safe; `note` is only informational. */
  readonly state: 'ready' | 'note' | 'wait';
  readonly detail: string;
}

const BACKUP_AGE_MS = 86_400_000;

/** Checks whether each part of a cluster is ready for a rolling restart with the next release. */
export function upgradeChecks(
  reports: readonly NodeReport[],
  members: readonly MemberReport[],
): readonly UpgradeCheck[] {
  const statuses = reports.flatMap((report) => ('status' in report ? [report.status] : []));
  return [
    checkMembers(statuses, members),
    checkReleases(statuses),
    checkVoters(members),
    checkAlarms(statuses),
    checkClients(statuses),
    checkMachines(statuses),
    checkBackup(statuses),
  ];
}

function checkMembers(statuses: readonly NodeStatus[], members: readonly MemberReport[]): UpgradeCheck {
  const check = 'members';
  const problems = members.flatMap(({ id, progress }) => {
    if (!statuses.some(({ nodeId }) => nodeId === id)) return [`node ${id} does not respond`];
    if (progress?.recentlyActive === false) return [`the leader does not hear from node ${id}`];
    return isCatchingUp({ progress }) ? [`node ${id} is catching up`] : [];
  });
  if (problems.length > 0) return { check, state: 'wait', detail: problems.join('; ') };
  return { check, state: 'ready', detail: `all ${members.length} respond and have caught up` };
}

function checkReleases(statuses: readonly NodeStatus[]): UpgradeCheck {
  const check = 'last upgrade';
  const releases = new Set(statuses.map(({ version }) => version));
  const pending = statuses.filter(({ protocol, clusterVersion }) => clusterVersion < protocol);
  if (releases.size > 1)
    return {
      check,
      state: 'wait',
      detail: `it is not finished: the nodes run ${[...releases].join(' and ')}`,
    };
  if (pending.length > 0)
    return { check, state: 'wait', detail: 'the cluster still uses the version of an earlier release' };
  return { check, state: 'ready', detail: `every node runs ${[...releases].join()}` };
}

function checkVoters(members: readonly MemberReport[]): UpgradeCheck {
  const voters = members.filter(({ role }) => role !== 'learner').length;
  const check = 'voters';
  if (voters >= 3) return { check, state: 'ready', detail: `${voters}, so one may restart at a time` };
  return { check, state: 'note', detail: `only ${voters}: clients wait while a node restarts` };
}

/** Returns the result of a check that found no problem: `ready`, or `note` if a node's release does not report the data. */
function nothingFound(check: string, detail: string, statuses: readonly NodeStatus[]): UpgradeCheck {
  const nonReporting = describeNonReportingNodes(statuses);
  return nonReporting === undefined
    ? { check, state: 'ready', detail }
    : { check, state: 'note', detail: nonReporting };
}

function describeNonReportingNodes(statuses: readonly NodeStatus[]): string | undefined {
  const nonReporting = statuses.filter((status) => !reportsCounts(status));
  if (nonReporting.length === 0) return undefined;
  const nodes = nonReporting.map(({ nodeId, version }) => `node ${nodeId} runs ${version}`);
  return `not known: ${nodes.join(', ')}, which does not report it`;
}

function reportsCounts({ counts }: NodeStatus): boolean {
  return Object.keys(counts).length > 0;
}

function checkAlarms(statuses: readonly NodeStatus[]): UpgradeCheck {
  const alarms = statuses
    .flatMap(classifyAlarms)
    .filter(({ kind }) => kind !== 'unprotected' && kind !== 'node-slow')
    .map(({ code, reporter }) => `${code} on node ${reporter}`);
  if (alarms.length === 0) return nothingFound('alarms', 'none', statuses);
  return {
    check: 'alarms',
    state: 'wait',
    detail: `${alarms.join(', ')}; \`npx kvorum status\` shows the details`,
  };
}

function checkClients(statuses: readonly NodeStatus[]): UpgradeCheck {
  const earlier = statuses.reduce((sum, { counts }) => sum + (counts['earlierClients'] ?? 0), 0);
  if (earlier === 0) return nothingFound('clients', 'none is of an earlier release', statuses);
  const detail = `${plural(earlier, 'connection is', 'connections are')} of earlier releases: they keep working; upgrade clients last`;
  return { check: 'clients', state: 'note', detail };
}

function checkMachines(statuses: readonly NodeStatus[]): UpgradeCheck {
  const check = 'own machines';
  const reporting = statuses.filter(reportsCounts);
  const counts = new Set(reporting.map((status) => status.counts['ownMachines'] ?? 0));
  const machines = summarizeMachines(statuses);
  const versions = machines.map(describeMachine).join('; ');
  if (machines.some(({ state }) => state === 'rolling-out'))
    return { check, state: 'wait', detail: `${versions}: give all nodes the same \`--machine\`` };
  if (counts.size <= 1)
    return nothingFound(check, versions || `${[...counts].join()} on every node`, statuses);
  const nodeCounts = reporting.map(
    ({ nodeId, counts: each }) => `node ${nodeId} runs ${each['ownMachines'] ?? 0}`,
  );
  return { check, state: 'wait', detail: `${nodeCounts.join(', ')}: give all nodes the same \`--machine\`` };
}

function checkBackup(statuses: readonly NodeStatus[]): UpgradeCheck {
  const ages = statuses.flatMap(({ counts }) => counts['backupAgeMs'] ?? []);
  const ageMs = ages.length === 0 ? undefined : Math.min(...ages);
  if (ageMs !== undefined && ageMs < BACKUP_AGE_MS)
    return { check: 'backup', state: 'ready', detail: `${formatTime(ageMs)} old` };
  const unknown = describeNonReportingNodes(statuses) ?? 'the cluster knows of none';
  const detail = ageMs === undefined ? unknown : `the last good one is ${formatTime(ageMs)} old`;
  return { check: 'backup', state: 'note', detail: `${detail}: \`npx kvorum backup run --once --to DIR\`` };
}
