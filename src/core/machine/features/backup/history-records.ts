/**
 * Records by which pruning recognizes a history that the cluster has lost in a rollback, by key:
 * - `n<plan>`: the plan's `KnownNames`
 * - `x<place>\0<file>\0<afterIndex>`: `LostFiles`
 */

import { textKey } from '../../../../lib/base/binary-string.ts';
import type { ReadRecords, Records } from '../../../records/records.ts';
import { goodRunsIn } from './backup-records.ts';
import {
  BACKUP_NAMES_MAX,
  type BackupReport,
  type BackupResult,
  type KnownNames,
  type LogDestination,
  LOST_FILES_MAX,
  type LostFiles,
} from './backup-requests.ts';

/** Returns a plan's known names. They begin after its last good backup before cluster version 17. */
export function knownNamesOf(records: ReadRecords, plan: string): KnownNames {
  const known = records.get<KnownNames>(`n${plan}`);
  return known ?? { afterMs: goodRunsIn(records).find((run) => run.plan === plan)?.slotMs ?? 0, slotsMs: [] };
}

/** Remembers a name. It evicts by time, so that a name from a clock that ran ahead hides no later loss. */
export function addKnownName(
  records: Records,
  { plan, slotMs }: Pick<BackupReport, 'plan' | 'slotMs'>,
): void {
  const known = knownNamesOf(records, plan);
  const all = [...new Set([...known.slotsMs, slotMs])].sort((one, other) => one - other);
  const afterMs = Math.max(known.afterMs, ...all.slice(0, -BACKUP_NAMES_MAX));
  records.put(`n${plan}`, { afterMs, slotsMs: all.slice(-BACKUP_NAMES_MAX) } satisfies KnownNames);
}

/** A backup that was not announced may have counted as lost until its report. */
export function addReportedName(records: Records, report: BackupReport): void {
  if (report.file !== '') addKnownName(records, report);
  if (report.fault === undefined) records.delete(keyOf(report));
}

/** Returns the lost files of all plans. */
export function lostFilesIn(records: ReadRecords): readonly LostFiles[] {
  return Array.from(records.range<LostFiles>('x', 'y'), ([, lost]) => lost);
}

/** Records lost files until `forgetLost`. */
export function recordLost(records: Records, { plan, host, place, file, log }: LostFiles): BackupResult {
  if (lostFilesIn(records).length >= LOST_FILES_MAX)
    return { kind: 'refused', reason: 'too-many-lost-files' };
  const lost = { plan, host, place, file, ...(log && { log }) };
  records.put(keyOf(lost), lost);
  return { kind: 'recorded' };
}

/** Deletes the records of the lost files at a destination. */
export function forgetLost(records: Records, { place, files }: LogDestination): BackupResult {
  for (const lost of lostFilesIn(records))
    if (lost.place === place && lost.file.startsWith(files)) records.delete(keyOf(lost));
  return { kind: 'recorded' };
}

function keyOf({ place, file, log }: LostFiles): string {
  return `x${textKey(`${place}\0${file}`)}\0${log?.afterIndex ?? ''}`;
}
