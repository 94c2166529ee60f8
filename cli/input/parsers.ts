/** Parsers for the values of flags and arguments. */

import { type Command, InvalidArgumentError, Option } from 'commander';
import { TIMER_MS_MAX } from '../../src/lib/base/cap-timer-delays.ts';
import { errorMessage } from '../../src/lib/base/errors.ts';
import { DAY_MS } from '../../src/lib/base/time-units.ts';
import {
  describeDurations,
  type DurationRule,
  durationWithin,
  readDuration,
} from '../../src/lib/text/duration.ts';
import { readSize, SIZES } from '../../src/lib/text/size.ts';
import { parseTimestamp } from '../../src/lib/text/timestamp.ts';
import { printWarning } from '../output/output.ts';

export const PORT_MAX = 65_535;

/** Parses a port to listen on; 0 selects a free port. */
export const parseListenPort: (text: string) => number = wholeParser(0, PORT_MAX);

/** Parses a duration such as `500ms` or `1h30m` into ms. A number without a unit means seconds. */
export const parseTime: (text: string) => number = timeParser({ min: 1 });

/** Parses a duration that may also be 0, for a delay that users can disable. */
export const parsePause: (text: string) => number = timeParser({ min: 0 });

/** Flags that select a time range, in ms since the Unix epoch. */
export interface PeriodFlags {
  readonly since?: number;
  readonly until?: number;
}

/** Relative day names, mapped to their number of days before today. Days start at midnight UTC. */
const DAYS: ReadonlyMap<string, number> = new Map([
  ['today', 0],
  ['yesterday', 1],
]);

/** Creates a parser for durations within the range of `rule`. A bare number means seconds, unless `rule.plain` is set. */
export function timeParser(rule: DurationRule): (text: string) => number {
  return (text) => {
    const timeMs = durationWithin(text, { plain: 's', ...rule });
    if (timeMs !== undefined) return timeMs;
    throw new InvalidArgumentError(`It must be ${describeDurations(rule)}.`);
  };
}

/** Creates a duration flag. The help page shows its default as a user would type it. */
export function timeOption(
  flags: string,
  summary: string,
  { parse, usual }: { readonly parse: (text: string) => number; readonly usual: string },
): Option {
  return new Option(flags, summary).argParser(parse).default(parse(usual), usual);
}

/** Caps a time that is too long for a timer, which would fire at once. */
const parseTimeout = (text: string): number => Math.min(parseTime(text), TIMER_MS_MAX);

export function timeoutOption(summary: string, usual: string): Option {
  return timeOption('--timeout <time>', summary, { parse: parseTimeout, usual });
}

/** Creates a parser for whole numbers from `min` to `max`. */
export function wholeParser(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = parseWhole(text);
    if (value >= min && value <= max) return value;
    throw new InvalidArgumentError(`It must be a whole number from ${min} to ${max}.`);
  };
}

/** Parses a non-negative whole number. */
export function parseWhole(text: string): number {
  if (/^\d+$/.test(text) && Number.isSafeInteger(Number(text))) return Number(text);
  throw new InvalidArgumentError('It must be a whole number.');
}

/** Parses a whole number that may be negative. */
export function parseSigned(text: string): number {
  return text.startsWith('-') ? -parseWhole(text.slice(1)) : parseWhole(text.replace(/^\+/, ''));
}

/** Flags of a command that lists things. */
export interface LimitFlag {
  readonly limit?: number;
}

/** Adds `--limit`, which shortens a list. */
export function addLimitFlag(command: Command): Command {
  return command.option('--limit <count>', 'list at most this many', parseWhole);
}

/** Collects the values of a flag that may be given more than once. */
export function collect(text: string, before: readonly string[] | undefined): readonly string[] {
  return [...(before ?? []), text];
}

/** Adapts a parser that knows nothing of the command line, so that its error names the flag. */
export function flagParser<Value>(parse: (text: string) => Value): (text: string) => Value {
  return (text) => {
    try {
      return parse(text);
    } catch (error) {
      throw new InvalidArgumentError(errorMessage(error));
    }
  };
}

/** Adds `--since` and `--until`. */
export function addPeriodFlags(command: Command): Command {
  return command
    .option('--since <time>', 'from this time on: 2h, 2026-01-31 or 2026-01-31T12:00Z', parseStart)
    .option('--until <time>', 'up to this time, or to the end of this day', parseEnd)
    .hook('preAction', () => {
      const { since = 0, until = Infinity } = command.opts<PeriodFlags>();
      if (since > until) printWarning('--since is later than --until, so nothing matches');
    });
}

/** Whether a timestamp is within the range that the flags select. */
export function isWithin({ since = 0, until = Infinity }: PeriodFlags, timeMs: number): boolean {
  return timeMs >= since && timeMs <= until;
}

/** Parses the start of a time range: a timestamp, a day (UTC), or a duration ago, such as `2h`. */
export function parseStart(text: string): number {
  if (text.trim().toLowerCase() === 'now') return Date.now();
  const daysAgo = DAYS.get(text.trim().toLowerCase());
  if (daysAgo !== undefined) return (Math.floor(Date.now() / DAY_MS) - daysAgo) * DAY_MS;
  // Lower-case the text for backward compatibility: the first release with this flag read `90M` as minutes.
  const ago = text.toLowerCase().replace(/ ago\s*$/, '');
  // Do not read a bare 0 as "0 seconds ago": some users mean the beginning of time.
  const agoMs = Number(ago) === 0 ? undefined : readDuration(ago);
  const timeMs = agoMs === undefined ? readTimestamp(text) : Math.max(0, Math.round(Date.now() - agoMs));
  if (timeMs !== undefined) return timeMs;
  throw new InvalidArgumentError(
    'It must be a day such as 2026-01-31, a time such as 2026-01-31T12:00Z, or 2h.',
  );
}

/** Parses a point in time. */
export function parseMoment(text: string): number {
  const timeMs = readTimestamp(text);
  if (timeMs !== undefined) return timeMs;
  throw new InvalidArgumentError('It must be a time such as 2026-01-31T12:00Z.');
}

/** Parses the end of a time range. A date without a time means the end of that day. */
export function parseEnd(text: string): number {
  const isDay = /^(?:\d{4}-\d\d-\d\d|today|yesterday)$/i.test(text.trim());
  return parseStart(text) + (isDay ? DAY_MS - 1 : 0);
}

/** Also accepts an offset in whole hours, as PostgreSQL prints it: `2026-01-31 13:00:00+01`. */
function readTimestamp(text: string): number | undefined {
  return parseTimestamp(text.trim().replace(/:[\d.,]+ ?[+-]\d\d$/, '$&:00'));
}

/** Parses a size such as `64k` or `1.5GiB` into bytes. */
export function parseBytes(text: string): number {
  const bytes = readSize(text);
  if (bytes === undefined) throw new InvalidArgumentError(`It must be ${SIZES}.`);
  return bytes;
}
