import type { BackupAges, LatePlan } from '../../core/machine/features/backup/backup-records.ts';
import type { Alarm } from '../../wire/client-frames.ts';

/** Returns an alarm for each backup plan whose last successful backup is too old. */
export function backupAlarms({ late }: BackupAges): readonly Alarm[] {
  return late.map((each) => ({ code: 'BACKUP_LATE', kind: 'backup-late', message: messageOf(each) }));
}

function messageOf({ plan, ageMs, hasGood }: LatePlan): string {
  const age = hasGood ? `is ${hours(ageMs)} old` : `is missing, ${hours(ageMs)} after the plan started`;
  return (
    `the last good backup of the plan ${plan.plan} ${age}, and the plan is ${plan.schedule}. ` +
    '`npx kvorum backup list` says why. If nothing takes backups, start `npx kvorum backup run`'
  );
}

function hours(timeMs: number): string {
  const count = timeMs / 3_600_000;
  return count < 48 ? `${count.toFixed(1)} hours` : `${Math.round(count / 24)} days`;
}
