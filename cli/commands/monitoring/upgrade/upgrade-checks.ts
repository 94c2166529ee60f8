import type { NodeReport } from '../../../../src/client/client.ts';
import { isCatchingUp } from '../../../../src/client/cluster/cluster-state.ts';
import { classifyAlarms } from '../../../../src/lib/base/classify-alarms.ts';
import { StoreError } from '../../../../src/lib/base/errors.ts';
import type { MemberReport } from '../../../../src/wire/admin-frames.ts';
import type { NodeStatus } from '../../../../src/wire/client-frames.ts';
import { formatTime } from '../../../output/output.ts';
import { describeMachine, summarizeMachines } from '../../apps/machine/describe-machines.ts';

/** The result of one pre-upgrade check. */
export interface UpgradeCheck {
  readonly check: string;
  /** `wait` means that upgrading now is not safe; `note` is only informational; `unknown`: the check lacks a permission. */
  readonly state: 'ready' | 'note' | 'wait' | 'unknown';
  readonly detail: string;
}

const BACKUP_AGE_MS = 86_400_000;

/** Returns the result of a check that the cluster has denied. */
export function deniedCheck(check: string): UpgradeCheck {
  return { check, state: 'unknown', detail: 'could not check: run this as an administrator' };
}

/** Checks whether each part of a cluster is ready for a rolling restart with the next release. */
export function upgradeChecks(
  reports: readonly NodeReport[],
  members: readonly MemberReport[],
): readonly UpgradeCheck[] {
  const statuses = reports.flatMap((report) => ('status' in report ? [report.status] : []));
  return [
    checkMembers(reports, members),
    checkReleases(statuses),
    checkVoters(members),
    checkAlarms(statuses),
    checkMachines(statuses),
    checkBackup(statuses),
  ];
}

function checkMembers(reports: readonly NodeReport[], members: readonly MemberReport[]): UpgradeCheck {
  const check = 'members';
  const problems = members.flatMap(({ id, progress }) => {
    if (!reports.some((report) => 'status' in report && report.status.nodeId === id))
      return [describeMissing(id, reports)];
    if (progress?.recentlyActive === false) return [`the leader does not hear from node ${id}`];
    return isCatchingUp({ progress }) ? [`node ${id} is catching up`] : [];
  });
  if (problems.length > 0) return { check, state: 'wait', detail: problems.join('; ') };
  return { check, state: 'ready', detail: `all ${members.length} respond and have caught up` };
}

/** Says why a member has no status. One that responds may still be refused, as a node of too old a release is. */
function describeMissing(id: number, reports: readonly NodeReport[]): string {
  const error = reports.flatMap((report) =>
    'error' in report && report.nodeId === id ? [report.error] : [],
  )[0];
  const hasResponded =
    error instanceof StoreError && error.code !== 'UNREACHABLE' && error.code !== 'TIMEOUT';
  return hasResponded ? `node ${id}: ${error.message}` : `node ${id} does not respond`;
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
    return { check, state: 'wait', detail: 'the cluster has not switched to the version of its nodes yet' };
  return { check, state: 'ready', detail: `every node runs ${[...releases].join()}` };
}

function checkVoters(members: readonly MemberReport[]): UpgradeCheck {
  const voters = members.filter(({ role }) => role !== 'learner').length;
  const check = 'voters';
  if (voters >= 3) return { check, state: 'ready', detail: `${voters}, so one may restart at a time` };
  return { check, state: 'note', detail: `only ${voters}: clients wait while a node restarts` };
}

function checkAlarms(statuses: readonly NodeStatus[]): UpgradeCheck {
  const alarms = statuses
    .flatMap(classifyAlarms)
    .filter(({ kind }) => kind !== 'node-slow')
    .map(({ code, reporter }) => `${code} on node ${reporter}`);
  if (alarms.length === 0) return { check: 'alarms', state: 'ready', detail: 'none' };
  return {
    check: 'alarms',
    state: 'wait',
    detail: `${alarms.join(', ')}; \`npx kvorum status\` shows the details`,
  };
}

function checkMachines(statuses: readonly NodeStatus[]): UpgradeCheck {
  const check = 'own machines';
  const counts = new Set(statuses.map((status) => status.counts['ownMachines'] ?? 0));
  const machines = summarizeMachines(statuses);
  const versions = machines.map(describeMachine).join('; ');
  if (machines.some(({ state }) => state === 'rolling-out'))
    return { check, state: 'wait', detail: `${versions}: give all nodes the same \`--machine\`` };
  if (counts.size <= 1)
    return { check, state: 'ready', detail: versions || `${[...counts].join()} on every node` };
  const nodeCounts = statuses.map(
    ({ nodeId, counts: each }) => `node ${nodeId} runs ${each['ownMachines'] ?? 0}`,
  );
  return { check, state: 'wait', detail: `${nodeCounts.join(', ')}: give all nodes the same \`--machine\`` };
}

function checkBackup(statuses: readonly NodeStatus[]): UpgradeCheck {
  const ages = statuses.flatMap(({ counts }) => counts['backupAgeMs'] ?? []);
  const ageMs = ages.length === 0 ? undefined : Math.min(...ages);
  // Retention would delete a scheduled backup, which may be the only way back.
  const save = 'take one that retention does not delete: `npx kvorum backup save before-upgrade.backup`';
  if (ageMs !== undefined && ageMs < BACKUP_AGE_MS)
    return { check: 'backup', state: 'ready', detail: `${formatTime(ageMs)} old; ${save}` };
  const detail =
    ageMs === undefined ? 'the cluster knows of none' : `the last good one is ${formatTime(ageMs)} old`;
  return { check: 'backup', state: 'note', detail: `${detail}; ${save}` };
}
