/**
 * Records of the state machine `kvorum-backup`, by key:
 * - `p<plan>`: the plan's schedule
 * - `g<plan>`: the plan's last successful run
 * - `k<plan>`: the plan's retention policy
 * - `l`: the cluster's lineage, see `lineage-records.ts`
 * - `n<plan>`, `x…`: the plan's known names, and lost files, see `history-records.ts`
 * - `r<id>`: a run
 * - `s<id>`: a shipped range of the log, see `log-ranges.ts`
 */

import { orderedKey } from '../../../../lib/base/binary-string.ts';
import type { ReadRecords, Records } from '../../../records/records.ts';
import type { ReadSpaces } from '../../../records/spaces.ts';
import { readRootState } from '../../framework/root-records.ts';
import {
  BACKUP_RUNS_MAX,
  type BackupPlan,
  type BackupRun,
  BACKUPS,
  type PlanRetention,
} from './backup-requests.ts';

export const getPlan = (records: ReadRecords, plan: string): BackupPlan | undefined =>
  records.get<BackupPlan>(`p${plan}`);

export function plansIn(records: ReadRecords): readonly BackupPlan[] {
  return Array.from(records.range<BackupPlan>('p', 'q'), ([, plan]) => plan);
}

/** Returns the last successful run of each plan. */
export function goodRunsIn(records: ReadRecords): readonly BackupRun[] {
  return Array.from(records.range<BackupRun>('g', 'h'), ([, run]) => run);
}

/** Returns the most recent runs, newest first. */
export function runsIn(records: ReadRecords): readonly BackupRun[] {
  return Array.from(records.range<BackupRun>('r', 's', { reverse: true }), ([, run]) => run);
}

export function putPlan(records: Records, plan: BackupPlan): void {
  records.put(`p${plan.plan}`, plan);
}

export function retentionsIn(records: ReadRecords): readonly PlanRetention[] {
  return Array.from(records.range<PlanRetention>('k', 'l'), ([, retention]) => retention);
}

export function putRetention(records: Records, { plan, retention }: PlanRetention): void {
  records.put(`k${plan}`, { plan, retention });
}

/** Deletes a plan and its retention policy. Returns whether either existed. */
export function deletePlan(records: Records, plan: string): boolean {
  const hadRetention = records.delete(`k${plan}`);
  return records.delete(`p${plan}`) || hadRetention;
}

/** Stores a run, and evicts the oldest run if there are too many. */
export function addRun(records: Records, run: BackupRun): void {
  records.put(`r${orderedKey(run.id)}`, run);
  if (run.fault === undefined) records.put(`g${run.plan}`, run);
  const keys = Array.from(records.range('r', 's', { reverse: true }), ([key]) => key);
  for (const key of keys.slice(BACKUP_RUNS_MAX)) records.delete(key);
}

/** Notes that the files of these runs no longer exist. */
export function markDeleted(records: Records, ids: readonly number[]): void {
  const runs = [...records.range<BackupRun>('g', 'h'), ...records.range<BackupRun>('r', 's')];
  for (const [key, run] of runs) if (ids.includes(run.id)) records.put(key, { ...run, isDeleted: true });
}

/** The age of the last successful backup, and the overdue plans. */
export interface BackupAges {
  /** Age of the last successful backup of any plan. Undefined if there is none. */
  readonly ageMs: number | undefined;
  /** Plans whose last successful backup is older than the plan allows. */
  readonly late: readonly LatePlan[];
}

export interface LatePlan {
  readonly plan: BackupPlan;
  /** Time since the last successful backup, or since the plan was created. */
  readonly ageMs: number;
  readonly hasGood: boolean;
}

/**
 * Returns the ages of the last successful backups.
 *
 * An age is the larger of the elapsed wall clock time and the elapsed log time. Neither is enough alone: a wall clock
 * that was ahead during a backup would hide missed backups, and log time stops while there is no leader.
 *
 * @param wallMs - current wall clock time
 */
export function backupAges(spaces: ReadSpaces, wallMs: number): BackupAges {
  const records = spaces.space(BACKUPS);
  const good = goodRunsIn(records);
  const plans = plansIn(records);
  if (good.length + plans.length === 0) return { ageMs: undefined, late: [] };
  const { timeMs } = readRootState(spaces);
  const since = (begin: { readonly wallMs: number; readonly timeMs: number }): number =>
    Math.max(0, Math.round(wallMs - begin.wallMs), Math.round(timeMs - begin.timeMs));
  const late = plans.flatMap((plan): readonly LatePlan[] => {
    const last = good.find((run) => run.plan === plan.plan);
    const planMs = since({ wallMs: plan.sinceWallMs, timeMs: plan.sinceMs });
    const ageMs = last === undefined ? planMs : since(last);
    // A new schedule gets its full grace period, however old the previous schedule's backups are.
    return Math.min(ageMs, planMs) > plan.lateMs ? [{ plan, ageMs, hasGood: last !== undefined }] : [];
  });
  return { ageMs: good.length === 0 ? undefined : Math.min(...good.map(since)), late };
}
