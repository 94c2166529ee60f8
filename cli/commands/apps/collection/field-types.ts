/** The types to which an import converts fields. */

import { parse } from 'csv-parse/sync';
import { parseDate } from '../../../../src/lib/text/timestamp.ts';
import { badUsage } from '../../../output/failure.ts';
import { digitsOf, isRounded, numeral, withNumerals } from './numerals.ts';

/** Converts a value, given as text. Returns undefined if it has another form. */
type Convert = (text: string) => unknown;

const BOOLEANS = new Map([
  ...['true', 't', 'yes', '1'].map((word) => [word, true] as const),
  ...['false', 'f', 'no', '0'].map((word) => [word, false] as const),
]);
const LOCAL_DATE = /^(\d\d?)[./-](\d\d?)[./-](\d{4})(?:,? (\d\d?)(:\d\d(?::\d\d)?)(?: ?([ap])m)?)?$/i;

const TYPES = {
  number: toNumber,
  bigint: (text) => (/^[+-]?\d+$/.test(text) ? BigInt(text) : undefined),
  boolean: (text) => BOOLEANS.get(text.toLowerCase()),
  date: toDate,
  json: (text) => JSON.parse(withNumerals(text)) as unknown,
  list: toList,
  bytes: toBytes,
  text: (text) => text,
  'number-comma': (text) =>
    /^[+-]?(?:\d+|\d{1,3}(?:\.\d{3})+)(?:,\d+)?$/.test(text)
      ? toNumber(text.replaceAll('.', '').replace(',', '.'))
      : undefined,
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
  | 'number-comma'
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

/**
 * Parses the values of `--type`.
 *
 * @throws CommandFailure BAD_USAGE
 */
export function parseFieldTypes(flags: readonly string[]): ReadonlyMap<string, FieldType> {
  return new Map(
    flags
      .flatMap((flag) => flag.split(','))
      .map((pair) => {
        const [, field = '', type = ''] = /^(.+)=([^=]+)$/.exec(pair) ?? [];
        if (Object.hasOwn(TYPES, type)) return [field, type as FieldType];
        throw badUsage(
          `--type needs FIELD=TYPE, not ${pair}; the types are ${Object.keys(TYPES).join(', ')}`,
        );
      }),
  );
}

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
  try {
    return TYPES[type](type === 'text' ? text : text.trim());
  } catch {
    return undefined;
  }
}

/** A number that may be rounded stays a numeral, for the caller to report. */
function toNumber(text: string): unknown {
  if (/^(?:NaN|-?Infinity)$/.test(text)) return Number(text);
  if (!/^[+-]?(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?$/i.test(text) || !Number.isFinite(Number(text)))
    return undefined;
  return isRounded(text) ? numeral(text) : Number(text);
}

/** PostgreSQL omits the minutes of a time zone. */
function toDate(text: string): Date | undefined {
  const timeMs = parseDate(text.replace(/(:\d\d(?:\.\d+)?[+-]\d\d)$/, '$1:00'));
  return timeMs === undefined ? undefined : new Date(timeMs);
}

function toLocalDate(text: string, order: 'dmy' | 'mdy'): Date | undefined {
  const [, first = '', second = '', year, hour = '0', rest = ':00', half] = LOCAL_DATE.exec(text) ?? [];
  const hours = half === undefined ? hour : (Number(hour) % 12) + (half.toLowerCase() === 'p' ? 12 : 0);
  const parts = order === 'dmy' ? [second, first, hours] : [first, second, hours];
  const [month, day, time] = parts.map((part) => String(part).padStart(2, '0'));
  return toDate(`${year}-${month}-${day}T${time}${rest}`);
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
