/**
 * Gives a type to a value from the command line. The cluster knows no schema, so the stored values decide: `10115`
 * is a number where an index holds numbers, and text where it holds postal codes.
 */

import type { Collection } from '../../../../src/client/collection/collection.ts';
import type { UntypedCollection } from '../../../../src/client/collection/collections-client.ts';
import type { IndexValue } from '../../../../src/client/collection/define-collection.ts';
import type { AnyIndexRange, AnyOf } from '../../../../src/client/collection/index-range.ts';
import type { ReadOptions } from '../../../../src/client/options.ts';
import { errorMessage } from '../../../../src/lib/base/errors.ts';
import { isRecord } from '../../../../src/lib/base/is-object.ts';
import { parseDate } from '../../../../src/lib/text/timestamp.ts';
import { badUsage } from '../../../output/failure.ts';
import { note } from '../../../output/output.ts';
import { printable } from '../../../output/printable.ts';
import { toTypedValue } from './read-documents.ts';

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

/** Returns the first reading of a text whose type occurs in a field. If none does, a note says so. */
export async function typedValue(text: string, field: IndexField): Promise<IndexValue> {
  const { collection, index, equal, read } = field;
  const readings = readingsOf(text);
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
  if (text !== 'null' && (await occurs({ equal })))
    note(`${printable(text)} has another type than the stored values; --help shows how to write it`);
  return readings[0] ?? null;
}

/** Returns the values that a text can stand for, with plain text last. */
export function readingsOf(text: string): readonly IndexValue[] {
  if (/^(?:".*"|\{\s*"\$.*\})$/s.test(text)) return [fromJson(text, text) as IndexValue];
  const word = WORDS.get(text);
  if (word !== undefined) return [word, text];
  if (INTEGER.test(text))
    return [...(String(Number(text)) === text ? [Number(text)] : []), BigInt(text), text];
  if (NUMBER.test(text)) return [Number(text), text];
  const timeMs = parseDate(text);
  return timeMs === undefined ? [text] : [new Date(timeMs), text];
}

/**
 * Parses a document, or some of its fields.
 *
 * @param name - what errors call the text
 */
export function parseFields(name: string, text: string): Readonly<Record<string, unknown>> {
  const fields = fromJson(name, text);
  if (isRecord(fields)) return fields;
  throw badUsage(`${name} needs an object, such as '{"status":"open"}'`);
}

function fromJson(name: string, text: string): unknown {
  try {
    return toTypedValue(JSON.parse(text));
  } catch (error) {
    throw badUsage(printable(`${name} is not typed JSON: ${errorMessage(error)}`));
  }
}
