/**
 * Gives a type to a value that a person has typed. A collection may have no shape, so the stored values decide: `10115`
 * is a number where an index holds numbers, and text where it holds postal codes.
 */

import { parseExactJson } from '../../../lib/codec/exact-json.ts';
import { parseDate } from '../../../lib/text/timestamp.ts';
import type { ReadOptions } from '../../options.ts';
import type { Collection } from '../collection.ts';
import type { UntypedCollection } from '../collections-client.ts';
import type { IndexValue } from '../define-collection.ts';
import { type AnyIndexRange, type AnyOf, anyOf } from './index-range.ts';

/** The field of an index that follows the fields with the values `equal`. */
export interface IndexField {
  readonly collection: Collection<UntypedCollection>;
  /** Undefined for the primary key. */
  readonly index: string | undefined;
  readonly equal: readonly (IndexValue | AnyOf<IndexValue>)[];
  readonly read: ReadOptions;
}

const NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:e[+-]?\d+)?$/i;
const INTEGER = /^-?(?:0|[1-9]\d*)$/;
const WORDS = new Map<string, IndexValue>([
  ['true', true],
  ['false', false],
  ['null', null],
]);

/** Returns the first of the readings whose type occurs in a field; undefined if none does. */
export async function storedReading(
  readings: readonly IndexValue[],
  field: IndexField,
): Promise<IndexValue | undefined> {
  const { equal } = field;
  for (const value of readings) {
    // A bound selects only the values of its own type.
    const ranges =
      value === null
        ? [{ equal: [...equal, null] }]
        : [
            { equal, gte: value },
            { equal, lt: value },
          ];
    if ((await Promise.all(ranges.map((range) => occurs(range, field)))).includes(true)) return value;
  }
  return undefined;
}

/** Whether a range of the field's index has a document. */
export async function occurs(
  range: AnyIndexRange,
  { collection, index, read }: Omit<IndexField, 'equal'>,
): Promise<boolean> {
  return (await collection.scan(index, { ...read, ...range, pageSize: 1 }).next()).done !== true;
}

/**
 * Gives types to the values up to an index's list field. Those fields allow no bounds, so it tries each reading.
 *
 * @param fields - for each field, the readings of each of its alternative values
 */
export async function typedUpToList(
  fields: readonly (readonly (readonly IndexValue[])[])[],
  field: Omit<IndexField, 'equal'>,
): Promise<IndexField['equal'][number][]> {
  const equal = fields.map((alternatives) => anyOf(...alternatives.flat()));
  for (const [at, alternatives] of fields.entries()) {
    const values = alternatives.map(async (readings) => {
      for (const value of readings)
        if (await occurs({ equal: equal.with(at, anyOf(value)) }, field)) return value;
      return readings.at(-1) ?? null;
    });
    equal[at] = anyOf(...(await Promise.all(values)));
  }
  return equal;
}

/**
 * Returns the values that a text can stand for, with plain text last. Typed JSON has only its own type.
 *
 * @param parse - reads typed JSON, and throws if it is invalid
 */
export function readingsOf(
  text: string,
  parse: (json: string) => unknown = parseExactJson,
): readonly IndexValue[] {
  if (/^(?:".*"|\{\s*"\$.*\})$/s.test(text)) return [parse(text) as IndexValue];
  const word = WORDS.get(text);
  if (word !== undefined) return [word, text];
  if (INTEGER.test(text))
    return [...(String(Number(text)) === text ? [Number(text)] : []), BigInt(text), text];
  if (NUMBER.test(text)) return [Number(text), text];
  const timeMs = parseDate(text);
  return timeMs === undefined ? [text] : [new Date(timeMs), text];
}
