/** The types to which an import converts fields. */

import { parse } from 'csv-parse/sync';
import { tryOr } from '../../lib/base/try-or.ts';
import { type DecimalSign, parseDecimal } from '../../lib/text/decimal-number.ts';
import { parseDate } from '../../lib/text/timestamp.ts';
import { digitsOf, isRounded, numeral, withNumerals } from './numerals.ts';

/** Converts a value, given as text. Returns undefined if it has another form. */
type Convert = (text: string) => unknown;

const BOOLEANS = new Map([
  ...['true', 't', 'yes', '1'].map((word) => [word, true] as const),
  ...['false', 'f', 'no', '0'].map((word) => [word, false] as const),
]);
const LOCAL_DATE = /^(\d\d?)[./-](\d\d?)[./-](\d{4})(?:,? (.+))?$/;
/** Such as `2026-01-31`, `2026/1/31`, `2026. 01. 31.`, `2026-Jan-31` and `2026年1月31日`, and then the time. */
const YEAR_FIRST =
  /^(\d{4})(?:[./年-] ?| )(\d\d?|[a-z]{3,9})(?:[./月-] ?| )(\d\d?)[.日]?(?:(?:T|,?\s+)(.+))?$/i;
const COMPACT_DATE = /^(\d{4})(\d\d)(\d\d)(?:[T ](.+))?$/i;
const TIME =
  /^(\d\d?)(:\d\d(?::\d\d(?:[.,]\d+)?)?)(?:\s?([ap])m)?\s?(?:Z|UTC|GMT)?(?:([+-]\d\d):?(\d\d)?)?$/i;
const MONTHS = 'january february march april may june july august september october november december'.split(
  ' ',
);

const TYPES = {
  number: toNumber,
  bigint: (text) => (/^[+-]?\d+$/.test(text) ? BigInt(text) : undefined),
  boolean: (text) => BOOLEANS.get(text.toLowerCase()),
  date: toDate,
  json: (text) => JSON.parse(withNumerals(text)) as unknown,
  list: toList,
  bytes: toBytes,
  text: (text) => text,
  'number-comma': (text) => toLocalNumber(text, ','),
  'number-point': (text) => toLocalNumber(text, '.'),
  'date-dmy': (text) => toLocalDate(text, 'dmy'),
  'date-mdy': (text) => toLocalDate(text, 'mdy'),
  'date-seconds': (text) => toEpochDate(text, 1_000),
  'date-ms': (text) => toEpochDate(text, 1),
} satisfies Record<FieldType, Convert>;

export type FieldType =
  | 'number'
  | 'bigint'
  | 'boolean'
  | 'date'
  | 'json'
  | 'list'
  | 'bytes'
  | 'text'
  | `number-${'comma' | 'point'}`
  | `date-${'dmy' | 'mdy' | 'seconds' | 'ms'}`;

/** The types that a schema can select, since no text has two meanings in one of them. */
export const UNAMBIGUOUS_TYPES: readonly FieldType[] = [
  'text',
  'number',
  'bigint',
  'boolean',
  'date',
  'list',
  'json',
  'bytes',
];

/** The types that declare a decimal mark or a date format. */
export const LOCAL_TYPES: readonly FieldType[] = ['date-dmy', 'date-mdy', 'number-comma', 'number-point'];

export const FIELD_TYPES = Object.keys(TYPES) as readonly FieldType[];

/** Returns the text of a value that can be converted; undefined for null, dates, lists and objects. */
export function scalarText(value: unknown): string | undefined {
  const isScalar =
    typeof value === 'string' ||
    typeof value === 'number' ||
    typeof value === 'bigint' ||
    typeof value === 'boolean';
  return isScalar ? String(value) : digitsOf(value);
}

/** Converts text to a type; undefined if it has another form. */
export function toType(text: string, type: FieldType): unknown {
  return tryOr(() => TYPES[type](type === 'text' ? text : text.trim()), undefined);
}

/** A number that may be rounded stays a numeral, for the caller to report. */
function toNumber(text: string): unknown {
  if (/^(?:NaN|-?Infinity)$/.test(text)) return Number(text);
  if (!/^[+-]?(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?$/i.test(text) || !Number.isFinite(Number(text)))
    return undefined;
  return isRounded(text) ? numeral(text) : Number(text);
}

function toLocalNumber(text: string, decimal: DecimalSign): unknown {
  const parsed = parseDecimal(text.replace(/^[+−-]/, ''), decimal);
  if (typeof parsed === 'string') return undefined;
  const fraction = parsed.fraction !== '' || text.includes(decimal) ? `.${parsed.fraction || '0'}` : '';
  return toNumber(`${/^[−-]/.test(text) ? '-' : ''}${parsed.whole}${fraction}`);
}

/** Reads a date with the year first, which has only one meaning. */
function toDate(text: string): Date | undefined {
  const [, year, month = '', day = '', time = ''] = YEAR_FIRST.exec(text) ?? COMPACT_DATE.exec(text) ?? [];
  const named = MONTHS.findIndex((name) => name.startsWith(month.toLowerCase())) + 1;
  const iso = time.replace(/^(\d\d)(\d\d)(\d\d)/, '$1:$2:$3');
  return year === undefined ? undefined : dateOf([year, named === 0 ? month : String(named), day], iso);
}

function toLocalDate(text: string, order: 'dmy' | 'mdy'): Date | undefined {
  const [, first = '', second = '', year = '', time = ''] = LOCAL_DATE.exec(text) ?? [];
  return dateOf(order === 'dmy' ? [year, second, first] : [year, first, second], time);
}

/** @param time - empty for midnight. PostgreSQL omits the minutes of its zone. */
function dateOf(day: readonly string[], time: string): Date | undefined {
  const [, hour, rest, half, offset, minutes = '00'] = TIME.exec(time || '0:00') ?? [];
  if (hour === undefined || (half !== undefined && Number(hour) > 12)) return undefined;
  const hours =
    half === undefined ? hour : String((Number(hour) % 12) + (half.toLowerCase() === 'p' ? 12 : 0));
  const date = day.map((part) => part.padStart(2, '0')).join('-');
  const timeMs = parseDate(
    `${date}T${hours.padStart(2, '0')}${rest}${offset === undefined ? 'Z' : `${offset}:${minutes}`}`,
  );
  return timeMs === undefined ? undefined : new Date(timeMs);
}

function toEpochDate(text: string, unitMs: number): Date | undefined {
  const date = new Date(/^-?\d+(?:\.\d+)?$/.test(text) ? Math.round(Number(text) * unitMs) : Number.NaN);
  return Number.isNaN(date.getTime()) ? undefined : date;
}

/** Reads a one-dimensional array of PostgreSQL, such as `{red,"dark blue"}`, as a list of text. */
function toList(text: string): unknown {
  if (!/^\{(?!\{).*\}$/s.test(text)) return undefined;
  return parse(text.slice(1, -1), { escape: '\\', cast: itemOf })[0] ?? [];
}

function itemOf(item: string, { quoting }: { readonly quoting: boolean }): string | null {
  return item === 'NULL' && !quoting ? null : item;
}

/** Reads the hexadecimal form of PostgreSQL, or base64. */
function toBytes(text: string): Uint8Array | undefined {
  if (/^\\x(?:[\da-f]{2})*$/i.test(text)) return new Uint8Array(Buffer.from(text.slice(2), 'hex'));
  const bytes = Buffer.from(text, 'base64');
  return bytes.toString('base64') === text ? new Uint8Array(bytes) : undefined;
}
