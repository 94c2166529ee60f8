/** Flags and parsers for points in time, and for the period between two of them. */

import { type Command, InvalidArgumentError } from 'commander';
import { DAY_MS, MINUTE_MS } from '../../src/lib/base/time-units.ts';
import { type DayNumber, TimeZone } from '../../src/lib/calendar/time-zone.ts';
import { readDuration } from '../../src/lib/text/duration.ts';
import { parseTimestamp } from '../../src/lib/text/timestamp.ts';
import { badUsage } from '../output/failure.ts';
import { printWarning } from '../output/output.ts';

/** Flags that select a time range, in ms since the Unix epoch. */
export interface PeriodFlags {
  readonly since?: number;
  readonly until?: number;
}

/** Relative day names, mapped to their number of days before today. */
const DAYS: ReadonlyMap<string, number> = new Map([
  ['today', 0],
  ['yesterday', 1],
]);

/** What gives a relative or local time its meaning. */
interface Calendar {
  readonly nowMs: number;
  /** UTC if undefined. */
  readonly timeZone?: TimeZone | undefined;
}

/** Matches a time that ends with its own zone, such as `12:00Z` or `12:00+01:00`. */
const EXPLICIT_OFFSET = /:[\d.,]+ ?(?:Z|UTC|[+-][\d:]+)\s*$/i;

const SINCE_FLAG = ['--since <time>', 'from this time on: 2h, 2026-01-31 or 2026-01-31T12:00Z'] as const;
const UNTIL_FLAG = ['--until <time>', 'up to this time, or to the end of this day'] as const;

/** Adds `--since` and `--until`. */
export function addPeriodFlags(command: Command): Command {
  return command
    .option(...SINCE_FLAG, parseStart)
    .option(...UNTIL_FLAG, parseEnd)
    .hook('preAction', () => refuseReversed(command.opts<PeriodFlags>()));
}

/** Flags that select a time range in a time zone. The times are still text, since their meaning depends on the zone. */
export interface ZonedPeriodFlags {
  readonly since?: string;
  readonly until?: string;
  readonly timeZone?: TimeZone;
}

/** Adds `--since`, `--until` and `--time-zone`. `readZonedPeriod` reads them. */
export function addZonedPeriodFlags(command: Command): Command {
  return command
    .option(...SINCE_FLAG, checkTime)
    .option(...UNTIL_FLAG, checkTime)
    .option(
      '--time-zone <name>',
      'time zone of the period and of the printed times, such as Europe/Berlin (default: UTC)',
      parseTimeZone,
    );
}

/** Returns the period that the flags select. Refuses reversed dates, but not a period that ends just where it begins. */
export function readZonedPeriod({ since, until, timeZone }: ZonedPeriodFlags): PeriodFlags {
  const calendar = { nowMs: Date.now(), timeZone };
  const period: PeriodFlags = {
    ...(since !== undefined && { since: readStart(since, calendar) }),
    ...(until !== undefined && { until: readEnd(until, calendar) }),
  };
  refuseReversed(period);
  return period;
}

/** `until` is the period's last millisecond, so an empty period ends one millisecond before it begins. */
function refuseReversed({ since = 0, until = Infinity }: PeriodFlags): void {
  if (since > until + 1) throw badUsage('--since is later than --until; swap them');
  if (since > until) printWarning('--since is later than --until, so nothing matches');
}

/** Refuses an invalid time while the flags are parsed, so that the error names its flag. */
function checkTime(text: string): string {
  parseStart(text);
  return text;
}

function parseTimeZone(name: string): TimeZone {
  try {
    return new TimeZone(name);
  } catch {
    throw new InvalidArgumentError('It must be a time zone such as Europe/Berlin, or local.');
  }
}

/** Whether a timestamp is within the range that the flags select. */
export function isWithin({ since = 0, until = Infinity }: PeriodFlags, timeMs: number): boolean {
  return timeMs >= since && timeMs <= until;
}

/** Parses the start of a time range: a timestamp, a day (UTC), or a duration ago, such as `2h`. */
export function parseStart(text: string): number {
  return readStart(text, { nowMs: Date.now() });
}

/** Parses the end of a time range. A date without a time means the end of that day. */
export function parseEnd(text: string): number {
  return readEnd(text, { nowMs: Date.now() });
}

/** Parses a point in time. */
export function parseMoment(text: string): number {
  const timeMs = readTimestamp(text);
  if (timeMs !== undefined) return timeMs;
  throw new InvalidArgumentError('It must be a time such as 2026-01-31T12:00Z.');
}

function readStart(text: string, calendar: Calendar): number {
  const { nowMs, timeZone } = calendar;
  if (text.trim().toLowerCase() === 'now') return nowMs;
  const day = readDay(text, calendar);
  if (day !== undefined) return fromLocalTime(day * DAY_MS, timeZone);
  // Units are case-insensitive here, so `90M` means minutes.
  const ago = text.toLowerCase().replace(/ ago\s*$/, '');
  // Do not read a bare 0 as "0 seconds ago": some users mean the beginning of time.
  const agoMs = Number(ago) === 0 ? undefined : readDuration(ago);
  if (agoMs !== undefined) return Math.max(0, Math.round(nowMs - agoMs));
  const timeMs = readTimestamp(text);
  if (timeMs !== undefined) return EXPLICIT_OFFSET.test(text) ? timeMs : fromLocalTime(timeMs, timeZone);
  throw new InvalidArgumentError(
    'It must be a day such as 2026-01-31, a time such as 2026-01-31T12:00Z, or 2h.',
  );
}

function readEnd(text: string, calendar: Calendar): number {
  const day = readDay(text, calendar);
  // A day does not have 24 hours when daylight saving time changes.
  return day === undefined
    ? readStart(text, calendar)
    : fromLocalTime((day + 1) * DAY_MS, calendar.timeZone) - 1;
}

/** Reads a date without a time, `today` or `yesterday`. */
function readDay(text: string, { nowMs, timeZone }: Calendar): DayNumber | undefined {
  const daysAgo = DAYS.get(text.trim().toLowerCase());
  if (daysAgo !== undefined) return (timeZone?.dayOf(nowMs) ?? Math.floor(nowMs / DAY_MS)) - daysAgo;
  const timeMs = /^\d{4}-\d\d-\d\d$/.test(text.trim()) ? parseTimestamp(text) : undefined;
  return timeMs === undefined ? undefined : timeMs / DAY_MS;
}

/** Returns the timestamp of a local time, which is given as if it were UTC. */
function fromLocalTime(localMs: number, timeZone: TimeZone | undefined): number {
  if (timeZone === undefined) return localMs;
  const minutes = Math.floor((localMs % DAY_MS) / MINUTE_MS);
  return Math.max(0, timeZone.timeOf(Math.floor(localMs / DAY_MS), minutes) + (localMs % MINUTE_MS));
}

/** Also accepts an offset in whole hours, as PostgreSQL prints it: `2026-01-31 13:00:00+01`. */
function readTimestamp(text: string): number | undefined {
  return parseTimestamp(text.trim().replace(/:[\d.,]+ ?[+-]\d\d$/, '$&:00'));
}
