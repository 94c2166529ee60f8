import { unreachable } from '../../../../lib/base/assert.ts';
import type { ReadRecords, Records } from '../../../records/records.ts';
import { defineBuiltInMachine, type MachineOf, withoutEvents } from '../../framework/built-in-machine.ts';
import type { At } from '../../framework/machine.ts';
import { SINCE } from '../../framework/since.ts';
import {
  addRun,
  deletePlan,
  getPlan,
  goodRunsIn,
  markDeleted,
  plansIn,
  putPlan,
  putRetention,
  retentionsIn,
  runsIn,
} from './backup-records.ts';
import {
  BACKUP_PLANS_MAX,
  BACKUP_REQUESTS,
  type BackupCommand,
  type BackupHistory,
  type BackupList,
  type BackupResult,
  type BackupSchedule,
  type PlanRetention,
} from './backup-requests.ts';
import {
  addKnownName,
  addReportedName,
  forgetLost,
  knownNamesOf,
  lostFilesIn,
  recordLost,
} from './history-records.ts';
import { addFormerIdentity, lineageIn, recordFork } from './lineage-records.ts';
import {
  beginLog,
  checkLog,
  correctLog,
  endLog,
  extendLog,
  logRangesIn,
  pruneLog,
  shippedIndex,
} from './log-ranges.ts';

/**
 * The state machine `kvorum-backup` stores the backup schedules and the outcomes of recent runs. The backups themselves
 * are stored elsewhere. It emits no events, so a backup does not change the revision.
 */
export const backup: MachineOf<typeof BACKUP_REQUESTS> = defineBuiltInMachine(BACKUP_REQUESTS, {
  apply: (records, command, at) => withoutEvents(applyBackup(records, command, at)),
  query: (records, query) =>
    query.kind === 'list' ? listBackups(records) : readHistory(records, query.plan),
  // A full store still accepts these commands: operators need them most then, and the records have their own limits.
  mayGrow: () => false,
  retainsLogAfter: shippedIndex,
  internalCommands: { forkFrom: recordFork },
});

function applyBackup(records: Records, command: BackupCommand, at: At): BackupResult {
  switch (command.kind) {
    case 'plan':
      return plan(records, command, at);
    case 'retain':
      return retain(records, command);
    case 'adopt':
      addFormerIdentity(records, command);
      return { kind: 'adopted' };
    case 'unplan':
      endLog(records, command.plan);
      return { kind: 'unplanned', existed: deletePlan(records, command.plan) };
    case 'announce':
      addKnownName(records, command);
      return { kind: 'recorded' };
    case 'record-lost':
      return recordLost(records, command);
    case 'forget-lost':
      return forgetLost(records, command);
    case 'mark-deleted':
      markDeleted(records, command.ids);
      return { kind: 'recorded' };
    case 'report': {
      const { kind: _, ...report } = command;
      const { tookMs } = report;
      if (at.clusterVersion >= SINCE.lostHistories) addReportedName(records, report);
      addRun(records, { ...report, id: at.index, wallMs: at.wallMs - tookMs, timeMs: at.timeMs - tookMs });
      return { kind: 'reported', id: at.index };
    }
    case 'begin-log':
      return beginLog(records, command, at);
    case 'extend-log':
      return extendLog(records, command, at);
    case 'correct-log':
      return correctLog(records, command);
    case 'check-log':
      return checkLog(records, command);
    case 'end-log':
      endLog(records, command.plan);
      return { kind: 'logged' };
    case 'prune-log':
      return pruneLog(records, command);
    default:
      return unreachable(command);
  }
}

/** Stores a plan. Processes send their schedule on every start, so an identical schedule changes nothing. */
function plan(
  records: Records,
  { plan: name, everyMs, lateMs, schedule }: BackupSchedule,
  at: At,
): BackupResult {
  const before = getPlan(records, name);
  if (before === undefined && plansIn(records).length >= BACKUP_PLANS_MAX)
    return { kind: 'refused', reason: 'too-many-plans' };
  const isSame = before?.everyMs === everyMs && before.lateMs === lateMs && before.schedule === schedule;
  if (isSame) return { kind: 'planned', plan: before };
  const planned = { plan: name, everyMs, lateMs, schedule, sinceWallMs: at.wallMs, sinceMs: at.timeMs };
  putPlan(records, planned);
  return { kind: 'planned', plan: planned };
}

function retain(records: Records, command: PlanRetention): BackupResult {
  if (retentionsIn(records).filter((each) => each.plan !== command.plan).length >= BACKUP_PLANS_MAX)
    return { kind: 'refused', reason: 'too-many-plans' };
  putRetention(records, command);
  return { kind: 'retained' };
}

function listBackups(records: ReadRecords): BackupList {
  const logRanges = logRangesIn(records);
  const retentions = retentionsIn(records);
  const lineage = lineageIn(records);
  return {
    kind: 'list',
    plans: plansIn(records),
    good: goodRunsIn(records),
    runs: runsIn(records),
    ...(logRanges.length > 0 && { logRanges }),
    ...(retentions.length > 0 && { retentions }),
    ...(lineage !== undefined && { lineage }),
  };
}

function readHistory(records: ReadRecords, name: string | undefined): BackupHistory {
  return {
    kind: 'history',
    lost: lostFilesIn(records),
    ...(name !== undefined && { names: knownNamesOf(records, name) }),
  };
}
