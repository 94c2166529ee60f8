/** Parsers for the values of flags and arguments. */

import { type Command, InvalidArgumentError, Option } from 'commander';
import { TIMER_MS_MAX } from '../../src/lib/base/cap-timer-delays.ts';
import { errorMessage } from '../../src/lib/base/errors.ts';
import { describeDurations, type DurationRule, durationWithin } from '../../src/lib/text/duration.ts';
import { readSize, SIZES } from '../../src/lib/text/size.ts';

export const PORT_MAX = 65_535;

/** Parses a port to listen on; 0 selects a free port. */
export const parseListenPort: (text: string) => number = wholeParser(0, PORT_MAX);

/** Parses a duration such as `500ms` or `1h30m` into ms. A number without a unit means seconds. */
export const parseTime: (text: string) => number = timeParser({ min: 1 });

/** Parses a duration that may also be 0, for a delay that users can disable. */
export const parsePause: (text: string) => number = timeParser({ min: 0 });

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

/** Parses a size such as `64k` or `1.5GiB` into bytes. */
export function parseBytes(text: string): number {
  const bytes = readSize(text);
  if (bytes === undefined) throw new InvalidArgumentError(`It must be ${SIZES}.`);
  return bytes;
}
