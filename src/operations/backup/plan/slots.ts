import { DAY_MS, MINUTE_MS } from '../../../lib/base/time-units.ts';
import { type DayNumber, type TimeZone } from '../../../lib/calendar/time-zone.ts';

/** Defines the times at which backups are due. */
export interface BackupCadence {
  /** Interval between backups: less than a day, or a whole number of days. */
  readonly everyMs: number;
  /** Time at which the day's first backup is due, in minutes after midnight. */
  readonly atMinutes: number;
  /** Day of the week for backups that run weekly or less often; 0 is Sunday. */
  readonly weekday: number;
  readonly zone: TimeZone;
}

/** Time slot of one backup: it starts when that backup is due, and ends when the next backup is due. */
export interface Slot {
  readonly slotMs: number;
  readonly nextMs: number;
}

const WEEK_DAYS = 7;
/** Weekday of day number 0: 1 January 1970 was a Thursday. */
const FIRST_WEEKDAY = 4;

/** Returns the latest slot that has started by `nowMs`. */
export function slotAt(cadence: BackupCadence, nowMs: number): Slot {
  const { everyMs, atMinutes, zone } = cadence;
  const days = Math.max(1, Math.round(everyMs / DAY_MS));
  let day = zone.dayOf(nowMs);
  day -= daysSinceSlot(cadence, days, day);
  // Go back while this day's slot is in the future, which is possible even on a later date after the clocks are set back.
  while (zone.timeOf(day, atMinutes) > nowMs) day -= days;
  while (zone.timeOf(day + days, atMinutes) <= nowMs) day += days;
  const beginMs = zone.timeOf(day, atMinutes);
  const endMs = zone.timeOf(day + days, atMinutes);
  if (everyMs >= DAY_MS) return { slotMs: beginMs, nextMs: endMs };
  const slotMs = beginMs + Math.floor((nowMs - beginMs) / everyMs) * everyMs;
  return { slotMs, nextMs: Math.min(slotMs + everyMs, endMs) };
}

/**
 * Whether a schedule with this interval can be due at this second of a minute. Usually, that is only the first second.
 * A backup outside the schedule is named after another one, and that is how pruning recognizes it.
 */
export function mayBeSlot(timeMs: number, everyMs: number): boolean {
  return timeMs % greatestCommonDivisor(everyMs, MINUTE_MS) === 0;
}

function greatestCommonDivisor(one: number, other: number): number {
  return other === 0 ? one : greatestCommonDivisor(other, one % other);
}

function daysSinceSlot({ weekday }: BackupCadence, days: number, day: DayNumber): number {
  const first = days % WEEK_DAYS === 0 ? weekday - FIRST_WEEKDAY : 0;
  return (((day - first) % days) + days) % days;
}

/** A backup run, with only the time at which it was due. */
export interface SlotRun {
  readonly slotMs: number;
}

/**
 * Whether the current slot still needs a backup.
 *
 * A clock that ran ahead may have recorded runs for future slots. Such a run is ignored if a newer run has an earlier
 * slot, which shows that the clock was set back.
 *
 * @param goodRuns - the successful runs, newest first
 * @param sinceMs - when the schedule took effect; earlier slots need no backup
 */
export function isDue({ slotMs, nextMs }: Slot, goodRuns: readonly SlotRun[], sinceMs: number): boolean {
  // A schedule that took effect after this slot was stored under a clock that ran ahead, and must not delay backups.
  const wasAhead = sinceMs > nextMs;
  if (slotMs < sinceMs && !wasAhead) return false;
  let earliestMs = Infinity;
  for (const run of goodRuns) {
    if (run.slotMs > earliestMs) continue;
    earliestMs = run.slotMs;
    if (run.slotMs >= slotMs && run.slotMs < nextMs) return false;
  }
  return true;
}
