import type { RetentionPolicy } from '../../../core/machine/features/backup/backup-requests.ts';
import { DAY_MS, HOUR_MS } from '../../../lib/base/time-units.ts';
import { TimeZone } from '../../../lib/calendar/time-zone.ts';

/** The policy of a plan for which no rule was ever given. */
export const DEFAULT_RETENTION: RetentionPolicy = {
  last: 1,
  hourly: 0,
  daily: 7,
  weekly: 4,
  monthly: 12,
  yearly: 0,
  logMs: 7 * DAY_MS,
  timeZone: 'UTC',
};

/** Default of `hourly` if backups run more often than daily. Otherwise that rule would retain 24 daily backups. */
export const DEFAULT_HOURLY = 24;

/**
 * Returns a plan's retention policy: the recorded or default rules, with the overrides applied.
 *
 * @param everyMs - the interval between the plan's backups
 */
export function retentionOf(
  recorded: RetentionPolicy | undefined,
  overrides: Partial<RetentionPolicy>,
  everyMs: number,
): RetentionPolicy {
  const hourly = everyMs < DAY_MS ? DEFAULT_HOURLY : 0;
  const before = recorded ?? DEFAULT_RETENTION;
  return { ...before, hourly: before.hourly > 0 ? before.hourly : hourly, ...overrides };
}

/** Time in ms for which a backup outside a schedule leaves earlier backups alone. */
const RECENT_BACKUP_MS: number = DAY_MS;

/**
 * Returns the time from which a backup outside a schedule deletes none, since an operator may have taken an earlier one
 * before a mistake. Returns Infinity if the caller has given a rule that decides about the backups of one day.
 */
export function keptFromMs({ last, hourly, daily }: Partial<RetentionPolicy>, nowMs: number): number {
  return (last ?? hourly ?? daily) === undefined ? nowMs - RECENT_BACKUP_MS : Infinity;
}

/** Days from Monday to Thursday: the Unix epoch began on a Thursday, but retention weeks begin on Monday. */
const DAYS_AFTER_MONDAY = 3;

type Period = Exclude<keyof RetentionPolicy, 'last' | 'logMs' | 'timeZone'>;

/** For each kind of period, a function that returns the same key for all times within one period. */
const PERIOD_KEYS: { readonly [Name in Period]: (shownMs: number, timeMs: number) => string } = {
  // Uses absolute time, because a local hour repeats when daylight saving time ends.
  hourly: (_, timeMs) => String(Math.floor(timeMs / HOUR_MS)),
  daily: (shownMs) => String(Math.floor(shownMs / DAY_MS)),
  weekly: (shownMs) => String(Math.floor((Math.floor(shownMs / DAY_MS) + DAYS_AFTER_MONDAY) / 7)),
  monthly: (shownMs) => new Date(shownMs).toISOString().slice(0, -17),
  yearly: (shownMs) => String(new Date(shownMs).getUTCFullYear()),
};

/**
 * Returns the backups that no retention rule keeps. The newest backup is always kept.
 *
 * Each rule counts only periods that have a backup, so a pause in taking backups does not cause deletions. A backup
 * belongs to the period in which it was due, even if it was taken later, such as after midnight.
 */
export function outdatedBackups<Backup extends { readonly slotMs: number }>(
  backups: readonly Backup[],
  rules: RetentionPolicy,
): readonly Backup[] {
  const zone = new TimeZone(rules.timeZone);
  const newestFirst = backups.toSorted((one, other) => other.slotMs - one.slotMs);
  const retained = new Set(newestFirst.slice(0, Math.max(1, rules.last)));
  for (const [name, periodOf] of Object.entries(PERIOD_KEYS) as [Period, (typeof PERIOD_KEYS)[Period]][]) {
    const seen = new Set<string>();
    for (const backup of newestFirst) {
      const period = periodOf(zone.wallClockMs(backup.slotMs), backup.slotMs);
      if (seen.has(period)) continue;
      if (seen.size === rules[name]) break;
      seen.add(period);
      retained.add(backup);
    }
  }
  return newestFirst.filter((backup) => !retained.has(backup));
}
