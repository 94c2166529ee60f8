import { type Command, InvalidArgumentError, Option } from 'commander';
import {
  BACKUP_EVERY_MS,
  type BackupSchedule,
  PLAN_NAME_LENGTH_MAX,
} from '../../../../src/core/machine/features/backup/backup-requests.ts';
import { DAY_MS } from '../../../../src/lib/base/time-units.ts';
import { indexOfName, WEEKDAYS } from '../../../../src/lib/calendar/calendar-names.ts';
import { TimeZone } from '../../../../src/lib/calendar/time-zone.ts';
import type { RetentionPolicy } from '../../../../src/operations/backup/plan/retention.ts';
import type { BackupCadence } from '../../../../src/operations/backup/plan/slots.ts';
import { dropFalseVariable } from '../../../input/drop-false-variable.ts';
import { parsePause, parseWhole, timeParser } from '../../../input/parsers.ts';
import { badUsage } from '../../../output/failure.ts';
import { addRecipientFlags, type RecipientFlags } from './key-flags.ts';

/** Flags of `kvorum backup run`. Each also has an environment variable, such as KVORUM_BACKUP_KEEP_DAILY. */
export interface RunFlags extends RecipientFlags {
  readonly to?: string;
  readonly pipe?: string;
  /** Interval between backups. */
  readonly every: Period;
  readonly at: TimeOfDay;
  readonly timeZone: TimeZone;
  readonly keepLast?: number;
  readonly keepHourly?: number;
  readonly keepDaily?: number;
  readonly keepWeekly?: number;
  readonly keepMonthly?: number;
  readonly keepYearly?: number;
  /** Whether to ship the log between full backups. */
  readonly continuous?: boolean;
  /** How long the shipped log is kept, in ms. */
  readonly keepLog?: number;
  readonly after?: string;
  /** Age of the last good backup at which an alarm is raised, in ms. */
  readonly alarmAfter?: number;
  readonly plan: string;
}

interface Period {
  readonly ms: number;
  /** The period as the user wrote it. The cluster treats a plan whose text differs as a new plan. */
  readonly text: string;
}

interface TimeOfDay {
  readonly minutes: number;
  /** Day of the week; 0 is Sunday. Undefined if the user gave no weekday. */
  readonly weekday: number | undefined;
  readonly text: string;
}

const WEEK_MS: number = 7 * DAY_MS;
/**
 * Default of `--keep-hourly` if backups run more often than daily. For other schedules the default is 0, because the
 * hourly rule would retain 24 daily backups.
 */
const DEFAULT_KEEP_HOURLY = 24;

const parsePeriod = timeParser(BACKUP_EVERY_MS);

/** Adds the flags of `kvorum backup run`, each with its environment variable. */
export function addRunOptions(command: Command): void {
  const zone = new TimeZone('UTC');
  const options = [
    new Option('--to <dir>', 'directory for the backups'),
    new Option('--pipe <command>', 'command that receives each backup on its standard input'),
    withDefault(
      new Option('--every <time>', 'interval between backups, such as 6h, 1d or 1w'),
      (text) => ({ ms: parsePeriod(text), text }),
      '1d',
    ),
    withDefault(
      new Option('--at <time>', 'time of day, with a weekday for weekly backups: "sun 03:00"'),
      parseTimeOfDay,
      '03:00',
    ),
    new Option('--time-zone <name>', 'such as Europe/Berlin, or local')
      .argParser(parseZone)
      .default(zone, 'UTC'),
    keepOption('last', 'the most recent (default: 1)'),
    keepOption('hourly', `one per hour (default: ${DEFAULT_KEEP_HOURLY} if --every is shorter than a day)`),
    keepOption('daily', 'one per day (default: 7)'),
    keepOption('weekly', 'one per week (default: 4)'),
    keepOption('monthly', 'one per month (default: 12)'),
    keepOption('yearly', 'one per year (default: 0)'),
    new Option('--continuous', 'also ship the log between backups, for point-in-time restore'),
    new Option('--keep-log <time>', 'how long to keep the shipped log in --to (default: 7d)').argParser(
      parsePause,
    ),
    new Option('--after <command>', 'command to run after each good backup'),
    new Option(
      '--alarm-after <time>',
      'raise an alarm if the last good backup is older than this (default: twice --every)',
    ).argParser(parsePeriod),
    new Option('--plan <name>', 'name of this schedule, if there are several')
      .argParser(parsePlan)
      .default('main'),
  ];
  for (const option of options) {
    const flag = option.long ?? '';
    option.env(`KVORUM_BACKUP${flag.replace(/^-/, '').replaceAll('-', '_').toUpperCase()}`);
    dropFalseVariable(command, option);
    command.addOption(option);
  }
  addRecipientFlags(command);
}

function withDefault<T>(option: Option, parse: (text: string) => T, text: string): Option {
  return option.argParser(parse).default(parse(text), text);
}

function keepOption(period: keyof RetentionPolicy, what: string): Option {
  return new Option(`--keep-${period} <count>`, `backups to keep in --to: ${what}`).argParser(parseWhole);
}

function parseTimeOfDay(text: string): TimeOfDay {
  const match = /^(?:([a-z]+) +)?(\d{1,2}):(\d\d)$/i.exec(text.trim());
  const [hour, minute] = [Number(match?.[2]), Number(match?.[3])];
  const weekday = match?.[1] === undefined ? undefined : indexOfName(WEEKDAYS, match[1]);
  if (!(hour < 24 && minute < 60) || weekday === -1)
    throw new InvalidArgumentError('It must be a time such as 03:00 or "sun 03:00".');
  return { minutes: 60 * hour + minute, weekday, text };
}

function parseZone(text: string): TimeZone {
  try {
    return new TimeZone(text);
  } catch {
    throw new InvalidArgumentError('It must be UTC, local, or a name such as Europe/Berlin.');
  }
}

function parsePlan(text: string): string {
  if (/^[A-Za-z0-9][A-Za-z0-9._-]*$/.test(text) && text.length <= PLAN_NAME_LENGTH_MAX) return text;
  throw new InvalidArgumentError('It must be a name of letters, digits, dots, dashes and underscores.');
}

/** @throws CommandFailure if the flags contradict each other */
export function checkRunFlags(flags: RunFlags): void {
  const { to, pipe } = flags;
  cadenceOf(flags);
  if (to !== undefined && pipe !== undefined) throw badUsage('give --to or --pipe, not both');
  if (to === undefined && pipe === undefined)
    throw badUsage('give a destination for the backups: --to DIR or --pipe COMMAND');
  retentionPolicyOf(flags);
}

/** @throws CommandFailure if `--every` and `--at` are invalid or incompatible */
export function cadenceOf({ every, at, timeZone }: RunFlags): BackupCadence {
  if (every.ms > DAY_MS && every.ms % DAY_MS !== 0)
    throw badUsage('above 1d, --every must be a whole number of days');
  if (at.weekday !== undefined && every.ms % WEEK_MS !== 0)
    throw badUsage('--at names a weekday, so the interval must be whole weeks: --every 1w');
  return { everyMs: every.ms, atMinutes: at.minutes, weekday: at.weekday ?? 0, zone: timeZone };
}

export function scheduleOf({ every, at, timeZone, alarmAfter, plan }: RunFlags): BackupSchedule {
  const schedule = `every ${every.text} at ${at.text} ${timeZone.name}`;
  return { plan, everyMs: every.ms, lateMs: alarmAfter ?? 2 * every.ms, schedule };
}

/**
 * Returns the backup retention policy, from the `--keep-*` flags and their defaults.
 *
 * @throws CommandFailure if a `--keep-*` flag is given without `--to`
 */
export function retentionPolicyOf(flags: RunFlags): RetentionPolicy {
  const { every, keepLast, keepHourly, keepDaily, keepWeekly, keepMonthly, keepYearly, keepLog } = flags;
  const given = [keepLast, keepHourly, keepDaily, keepWeekly, keepMonthly, keepYearly, keepLog];
  if (flags.to === undefined && given.some((count) => count !== undefined))
    throw badUsage('--keep-* needs --to; with --pipe, that command or --after must delete old backups');
  return {
    last: keepLast ?? 1,
    hourly: keepHourly ?? (every.ms < DAY_MS ? DEFAULT_KEEP_HOURLY : 0),
    daily: keepDaily ?? 7,
    weekly: keepWeekly ?? 4,
    monthly: keepMonthly ?? 12,
    yearly: keepYearly ?? 0,
    ...(keepLog !== undefined && { logMs: keepLog }),
  };
}
