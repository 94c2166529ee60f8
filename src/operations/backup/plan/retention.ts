import type { BackupRun, RetentionPolicy } from '../../../core/machine/features/backup/backup-requests.ts';
import { DAY_MS, HOUR_MS } from '../../../lib/base/time-units.ts';
import { TimeZone } from '../../../lib/calendar/time-zone.ts';
import { mayBeSlot } from './slots.ts';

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

/** Times in ms for which the default retention keeps any backup, and one that was taken outside the schedule. */
const RECENT_MS = { any: HOUR_MS, unscheduled: DAY_MS } as const;

/** What decides whether a pruning spares recent backups. */
export interface PruningContext {
  /** The rules that this command was given. */
  readonly given: Partial<RetentionPolicy>;
  /** The policy that the plan remembers, if its rules count as this command's. */
  readonly recorded: RetentionPolicy | undefined;
  /** The interval of the plan's schedule; undefined if it has none. */
  readonly everyMs: number | undefined;
  /** The good backups that the cluster has recorded. */
  readonly runs: readonly Pick<BackupRun, 'file' | 'wallMs'>[];
  readonly nowMs: number;
}

/**
 * Selects the recent backups, which stay because one of them may be the last before a mistake. It selects none if the
 * user has a rule that decides about the backups of one day.
 */
export function recentBackups(
  context: PruningContext,
): (backup: { readonly file: string; readonly slotMs: number }) => boolean {
  const { everyMs, runs, nowMs } = context;
  if (hasOwnRule(context)) return () => false;
  // A late backup is named after the time at which it was due.
  const late = runs.filter(({ wallMs }) => Math.abs(nowMs - wallMs) <= RECENT_MS.any).map(({ file }) => file);
  return ({ file, slotMs }) => {
    const isScheduled = everyMs !== undefined && mayBeSlot(slotMs, everyMs);
    return late.includes(file) || nowMs - slotMs <= RECENT_MS[isScheduled ? 'any' : 'unscheduled'];
  };
}

function hasOwnRule({ given, recorded = DEFAULT_RETENTION }: PruningContext): boolean {
  return (
    (given.last ?? given.hourly ?? given.daily) !== undefined ||
    recorded.last !== DEFAULT_RETENTION.last ||
    recorded.daily !== DEFAULT_RETENTION.daily ||
    ![DEFAULT_RETENTION.hourly, DEFAULT_HOURLY].includes(recorded.hourly)
  );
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
