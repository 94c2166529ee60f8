/**
 * Gives a type to a value that a person has typed. The cluster knows no schema, so the stored values decide: `10115`
 * is a number where an index holds numbers, and text where it holds postal codes.
 */

import { parseExactJson } from '../../lib/codec/exact-json.ts';
import { parseDate } from '../../lib/text/timestamp.ts';
import type { ReadOptions } from '../options.ts';
import type { Collection } from './collection.ts';
import type { UntypedCollection } from './collections-client.ts';
import type { IndexValue } from './define-collection.ts';
import type { AnyIndexRange, AnyOf } from './index-range.ts';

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
  { collection, index, equal, read }: IndexField,
): Promise<IndexValue | undefined> {
  const occurs = async (range: AnyIndexRange): Promise<boolean> =>
    (await collection.scan(index, { ...read, ...range, limit: 1 }).next()).done !== true;
  for (const value of readings) {
    // A bound selects only the values of its own type.
    const ranges =
      value === null
        ? [{ equal: [...equal, null] }]
        : [
            { equal, gte: value },
            { equal, lt: value },
          ];
    if ((await Promise.all(ranges.map(occurs))).includes(true)) return value;
  }
  return undefined;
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
