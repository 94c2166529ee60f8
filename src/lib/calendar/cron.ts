/** Parses cron expressions (minute, hour, day, month, weekday) with a crontab's lists, ranges, steps and English names, and `L` and `#`. */

import { StoreError } from '../base/errors.ts';
import { DAY_MS } from '../base/time-units.ts';
import { plural } from '../text/plural.ts';
import { indexOfName, MONTHS, WEEKDAYS } from './calendar-names.ts';
import { type DayNumber } from './time-zone.ts';

export interface CronFields {
  readonly minutes: readonly number[];
  readonly hours: readonly number[];
  /** Whether every hour matches. If so, an hour that repeats when daylight saving time ends matches twice. */
  readonly isHourly: boolean;
  /** Whether the expression matches this day. */
  isOn(day: DayNumber): boolean;
}

interface FieldRange {
  readonly name: string;
  readonly min: number;
  readonly max: number;
  /** Number of distinct values, if `max` repeats `min`. */
  readonly size?: number;
  /** Names for the values, starting at `min`. */
  readonly words?: readonly string[];
}

/** Whether one item of a list in a day field matches a date, which is given as midnight UTC. */
type DayTest = (date: Date) => boolean;

const MINUTE: FieldRange = { name: 'minute', min: 0, max: 59 };
const HOUR: FieldRange = { name: 'hour', min: 0, max: 23 };
const DAY: FieldRange = { name: 'day of the month', min: 1, max: 31 };
const MONTH: FieldRange = { name: 'month', min: 1, max: 12, words: MONTHS };
/** The day-of-week field. Both 0 and 7 mean Sunday. */
const WEEKDAY: FieldRange = { name: 'day of the week', min: 0, max: 7, size: 7, words: WEEKDAYS };

const MACROS: Readonly<Record<string, string>> = {
  '@hourly': '0 * * * *',
  '@daily': '0 0 * * *',
  '@midnight': '0 0 * * *',
  '@weekly': '0 0 * * 0',
  '@monthly': '0 0 1 * *',
  '@yearly': '0 0 1 1 *',
  '@annually': '0 0 1 1 *',
};

/** Days to search for a matching date. Eight years contain every date, even 29 February, which 2100 skips. */
export const DAYS_SEARCHED: number = 8 * 366;
const WEEK_DAYS = 7;

/** @throws StoreError BAD_REQUEST if the expression is invalid, or names a date that never occurs */
export function readCron(text: string): CronFields {
  const plain = text.trim().toLowerCase();
  const words = (MACROS[plain] ?? plain).split(/\s+/);
  if (words.length !== 5) throwInvalid(text, wrongLength(words.length));
  const [minute = '', hour = '', day = '', month = '', weekday = ''] = words;
  const days = readDays(text, day);
  const months = readField(text, month, MONTH);
  const weekdays = readWeekdays(text, weekday);
  // As in a crontab: if both day fields are restricted, a match in either is enough.
  const isEither = !/^[*?]/.test(day) && !/^[*?]/.test(weekday);
  const isOn = (number: DayNumber): boolean => {
    const date = new Date(number * DAY_MS);
    if (!months.includes(date.getUTCMonth() + 1)) return false;
    const isDay = days.some((matches) => matches(date));
    const isWeekday = weekdays.some((matches) => matches(date));
    return isEither ? isDay || isWeekday : isDay && isWeekday;
  };
  let comes = false;
  for (let each = 0; each < DAYS_SEARCHED && !comes; each++) comes = isOn(each);
  if (!comes) throwInvalid(text, 'this date never occurs');
  const minutes = readField(text, minute, MINUTE);
  const hours = readField(text, hour, HOUR);
  return { minutes, hours, isHourly: hours.length === HOUR.max + 1, isOn };
}

/** Parses the day-of-month field, in which `L` is the last day of the month. */
function readDays(text: string, field: string): readonly DayTest[] {
  return field.split(',').map((part): DayTest => {
    if (part === 'l') return (date) => isInLastDays(date, 1);
    const days = readField(text, part, DAY);
    return (date) => days.includes(date.getUTCDate());
  });
}

/** Parses the day-of-week field, in which `friL` is the last Friday of the month, and `fri#2` the second. */
function readWeekdays(text: string, field: string): readonly DayTest[] {
  return field.split(',').map((part): DayTest => {
    const { word, nth } = /^(?<word>\w+)(?:l|#(?<nth>\d+))$/.exec(part)?.groups ?? {};
    if (word === undefined) {
      const weekdays = readField(text, part, WEEKDAY).map((each) => each % WEEK_DAYS);
      return (date) => weekdays.includes(date.getUTCDay());
    }
    const weekday = readNumber(text, word, WEEKDAY) % WEEK_DAYS;
    if (nth === undefined) return (date) => date.getUTCDay() === weekday && isInLastDays(date, WEEK_DAYS);
    if (!/^[1-5]$/.test(nth))
      throwInvalid(text, `the week in ${JSON.stringify(part)} is not between 1 and 5`);
    return (date) => date.getUTCDay() === weekday && Math.ceil(date.getUTCDate() / WEEK_DAYS) === Number(nth);
  });
}

/** Whether a date is among the last `count` days of its month. */
function isInLastDays(date: Date, count: number): boolean {
  return new Date(date.getTime() + count * DAY_MS).getUTCMonth() !== date.getUTCMonth();
}

/** Returns the values that a field matches, in ascending order. */
function readField(text: string, field: string, range: FieldRange): readonly number[] {
  const { min, max, size = max - min + 1 } = range;
  const values = field.split(',').flatMap((part) => {
    const match = /^(?:[*?]|(?<from>\w+)(?:-(?<to>\w+))?)(?:\/(?<step>\d+))?$/.exec(part);
    if (match === null)
      return throwInvalid(text, `the ${range.name} ${JSON.stringify(part)} is not valid crontab syntax`);
    const { from, to, step } = match.groups ?? {};
    const every = step === undefined ? 1 : Number(step);
    if (every === 0) throwInvalid(text, `the step of the ${range.name} is 0`);
    const first = from === undefined ? min : readNumber(text, from, range);
    const last =
      to === undefined
        ? from === undefined || step !== undefined
          ? max
          : first
        : readNumber(text, to, range);
    // A range such as `fri-mon` or `22-2` wraps around.
    const length = last >= first ? last - first : last + size - first;
    return Array.from(
      { length: Math.floor(length / every) + 1 },
      (_, at) => min + ((first - min + at * every) % size),
    );
  });
  return [...new Set(values)].sort((one, other) => one - other);
}

function readNumber(text: string, word: string, { name, min, max, words = [] }: FieldRange): number {
  const named = indexOfName(words, word);
  const number = named === -1 ? Number(word) : named + min;
  if ((/^\d+$/.test(word) || named !== -1) && number >= min && number <= max) return number;
  const orName = words[0] === undefined ? '' : `, nor a name such as ${words[0].slice(0, 3)}`;
  return throwInvalid(text, `the ${name} ${JSON.stringify(word)} is not between ${min} and ${max}${orName}`);
}

function wrongLength(length: number): string {
  const fields = 'minute, hour, day of the month, month and day of the week';
  const seconds = length === 6 ? '. Seconds are not supported: use an interval instead' : '';
  return `it has ${plural(length, 'field')}, and needs ${fields}${seconds}`;
}

function throwInvalid(text: string, reason: string): never {
  throw new StoreError('BAD_REQUEST', `the cron expression ${JSON.stringify(text)} is invalid: ${reason}`, {
    advice: 'Write it like `30 6 * * mon-fri`, which is 6:30 from Monday to Friday.',
  });
}
