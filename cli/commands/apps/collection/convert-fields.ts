/** Gives the fields of an imported document their types: by `--type`, and by what the application's schema accepts. */

import type { DefinedCollection } from '../../../../src/client/collection/define-collection.ts';
import { type Fieldset, isPlain, own } from '../../../../src/client/collection/plain-objects.ts';
import { type Place, valueIn, withValues } from '../../../../src/client/collection/plain-objects.ts';
import type { SchemaIssue } from '../../../../src/lib/base/errors.ts';
import { shorten } from '../../../output/output.ts';
import { type FieldType, scalarText, toType, UNAMBIGUOUS_TYPES } from './field-types.ts';
import { digitsOf, isRounded } from './numerals.ts';

export interface Conversion {
  readonly types: ReadonlyMap<string, FieldType>;
  /** The application's definition, if `--schema` names one. */
  readonly defined: DefinedCollection | undefined;
  /** Reports a problem that does not stop the import, once for each subject. */
  readonly warn: (subject: string, message: string) => void;
}

/**
 * Returns the document to store.
 *
 * @throws Error that names the field which cannot be converted, or is invalid
 */
export function convertFields(given: Fieldset, conversion: Conversion): Fieldset {
  let document = given;
  for (const [field, type] of conversion.types) {
    const place = Object.hasOwn(document, field) ? [field] : field.split('.');
    const text = scalarText(valueIn(document, place));
    if (text === undefined) continue;
    const value = text === '' && type !== 'text' ? null : toType(text, type);
    if (value === undefined)
      throw new Error(
        `${field} is ${shorten(JSON.stringify(text))}, which cannot be converted to ${type}; --help lists the types`,
      );
    document = converted(document, place, value, conversion);
  }
  const { defined } = conversion;
  if (defined !== undefined) document = fitted(document, defined, conversion);
  document = withNumbers(document, [], (digits, place) => toNumber(digits, place, conversion)) as Fieldset;
  return defined === undefined ? document : defined.shape.created(document);
}

/** Converts each field that the schema rejects to the first type that it accepts. */
function fitted(given: Fieldset, defined: DefinedCollection, conversion: Conversion): Fieldset {
  let document = given;
  const tried = new Set<string>();
  for (let places = rejectedPlaces(defined, document); places.size > 0;) {
    const untried = [...places].filter(([name]) => !tried.has(name));
    if (untried.length === 0) break;
    for (const [name, place] of untried) {
      tried.add(name);
      for (const value of readingsOf(valueIn(document, place))) {
        const rejected = rejectedPlaces(defined, withValues(document, [[place, value]]));
        if (rejected.has(name)) continue;
        // A field of JSON text may have more fields to convert.
        [document, places] = [converted(document, place, value, conversion), rejected];
        break;
      }
    }
  }
  return document;
}

/** Returns what a value can stand for. In CSV, null may also be an absent field or empty text. */
function readingsOf(value: unknown): readonly unknown[] {
  if (value === null) return [undefined, ''];
  const text = scalarText(value);
  if (text === undefined) return [];
  if (text === '') return [null, undefined];
  return UNAMBIGUOUS_TYPES.map((type) => toType(text, type)).filter((each) => each !== undefined);
}

/** Returns the places at which the schema has issues, by their names. It sees each numeral as a number. */
function rejectedPlaces({ shape }: DefinedCollection, document: unknown): ReadonlyMap<string, Place> {
  try {
    shape.created(withNumbers(document, [], Number));
    return new Map();
  } catch (error) {
    // The definition may come from another copy of this package, whose errors have another class.
    const issues = (own(error, 'issues') ?? []) as readonly SchemaIssue[];
    const places = issues.map(({ path = [] }) =>
      Array.from(path, (part) => String(typeof part === 'object' ? part.key : part)),
    );
    return new Map(places.map((place) => [JSON.stringify(place), place]));
  }
}

function converted(document: Fieldset, place: Place, value: unknown, { warn }: Conversion): Fieldset {
  const text = scalarText(valueIn(document, place)) ?? '';
  if (value instanceof Date && /:\d\d[.,]\d{3}\d*[1-9]/.test(text))
    warn(`time ${fieldOf(place)}`, `${place.join('.')}: times such as ${text} are cut to milliseconds`);
  return withValues(document, [[place, value]]) as Fieldset;
}

/** An integer that would be rounded is probably an id, so it is refused. A fraction only causes a warning. */
function toNumber(digits: string, place: Place, { warn }: Conversion): number {
  const number = Number(digits);
  const field = place.join('.');
  if (!Number.isFinite(number))
    throw new Error(`${field} is ${shorten(digits)}, which is not a finite number`);
  if (!isRounded(digits)) return number;
  if (/^[+-]?\d+$/.test(digits))
    throw new Error(
      `the number ${shorten(digits)} would be rounded; add --type ${field}=text or --type ${field}=bigint`,
    );
  warn(
    `number ${fieldOf(place)}`,
    `${field}: ${shorten(digits)} is rounded to ${number}; --type ${field}=text keeps all digits`,
  );
  return number;
}

/** Converts the numerals in a value. */
function withNumbers(
  value: unknown,
  place: Place,
  convert: (digits: string, place: Place) => number,
): unknown {
  const digits = digitsOf(value);
  if (digits !== undefined) return convert(digits, place);
  if (Array.isArray(value)) return value.map((item, at) => withNumbers(item, [...place, at], convert));
  if (value instanceof Set) return new Set(withNumbers([...value], place, convert) as unknown[]);
  if (value instanceof Map) return new Map(withNumbers([...value], place, convert) as [unknown, unknown][]);
  if (!isPlain(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, each]) => [name, withNumbers(each, [...place, name], convert)]),
  );
}

/** Names a field without the positions in its lists. */
function fieldOf(place: Place): string {
  return place.filter((name) => !/^\d+$/.test(String(name))).join('.');
}
