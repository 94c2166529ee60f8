import { type Command, InvalidArgumentError, Option } from 'commander';
import {
  BACKUP_EVERY_MS,
  type BackupSchedule,
  PLAN_NAME_LENGTH_MAX,
  type RetentionPolicy,
} from '../../../../src/core/machine/features/backup/backup-requests.ts';
import { DAY_MS } from '../../../../src/lib/base/time-units.ts';
import { indexOfName, WEEKDAYS } from '../../../../src/lib/calendar/calendar-names.ts';
import { TimeZone } from '../../../../src/lib/calendar/time-zone.ts';
import type { BackupCadence } from '../../../../src/operations/backup/plan/slots.ts';
import { dropFalseVariable } from '../../../input/drop-false-variable.ts';
import { timeParser } from '../../../input/parsers.ts';
import { badUsage } from '../../../output/failure.ts';
import { type KeepFlags, keepOptions, rulesOf } from './keep-flags.ts';
import { addRecipientFlags, type RecipientFlags } from './key-flags.ts';

/** Flags of `kvorum backup run`. Each also has an environment variable, such as KVORUM_BACKUP_KEEP_DAILY. */
export interface RunFlags extends RecipientFlags, KeepFlags {
  readonly to?: string;
  readonly pipe?: string;
  /** Interval between backups. */
  readonly every: Period;
  readonly at: TimeOfDay;
  readonly timeZone: TimeZone;
  /** Whether to ship the log between full backups. */
  readonly continuous?: boolean;
  readonly after?: string;
  /** Age of the last good backup at which an alarm is raised, in ms. */
  readonly alarmAfter?: number;
  readonly plan: string;
  readonly once?: boolean;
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

const parsePeriod = timeParser(BACKUP_EVERY_MS);

/** Adds the flags of `kvorum backup run`, each with its environment variable. */
export function addRunOptions(command: Command): void {
  const options = [
    new Option('--to <dir>', 'directory or S3 address (s3://bucket/prefix) for the backups'),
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
      .default(new TimeZone('UTC'), 'UTC'),
    new Option('--continuous', 'also ship the log between backups, for point-in-time restore'),
    ...keepOptions(),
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

function parseTimeOfDay(text: string): TimeOfDay {
  const match = /^(?:([a-z]+) +)?(\d{1,2}):(\d\d)$/i.exec(text.trim());
  const hour = Number(match?.[2]);
  const minute = Number(match?.[3]);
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

export function parsePlan(text: string): string {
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
  retentionRulesOf(flags);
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
 * Returns the rules of the retention policy that the flags set.
 *
 * @throws CommandFailure if a `--keep-*` flag is given without `--to`
 */
export function retentionRulesOf(flags: RunFlags): Partial<RetentionPolicy> {
  const rules = rulesOf(flags);
  if (flags.to === undefined && Object.keys(rules).length > 0)
    throw badUsage('--keep-* needs --to; with --pipe, that command or --after must delete old backups');
  const { name: timeZone } = flags.timeZone;
  // With `--once`, UTC may be just the flag's default, which must not replace the plan's recorded time zone.
  return flags.once === true && timeZone === 'UTC' ? rules : { ...rules, timeZone };
}
