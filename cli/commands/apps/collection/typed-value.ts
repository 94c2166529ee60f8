/** Reads index values and documents from the command line. */

import { toTypedValue } from '../../../../src/apps/importer/tagged-values.ts';
import type { IndexValue } from '../../../../src/client/collection/define-collection.ts';
import {
  type IndexField,
  occurs,
  readingsOf,
  storedReading,
} from '../../../../src/client/collection/queries/value-readings.ts';
import { errorMessage } from '../../../../src/lib/base/errors.ts';
import { isRecord } from '../../../../src/lib/base/is-object.ts';
import { refuseRoundedIntegers } from '../../../../src/lib/codec/exact-json.ts';
import { badUsage } from '../../../output/failure.ts';
import { note } from '../../../output/output.ts';
import { printable } from '../../../output/printable.ts';

/** Returns the first reading of a text whose type occurs in a field. If none does, a note says so. */
export async function typedValue(text: string, field: IndexField): Promise<IndexValue> {
  const readings = readingsOfWord(text);
  const stored = await storedReading(readings, field);
  if (stored !== undefined) return stored;
  if (text !== 'null' && (await occurs({ equal: field.equal }, field)))
    note(`${printable(text)} has another type than the stored values; --help shows how to write it`);
  return readings[0] ?? null;
}

/** Like `readingsOf`, but invalid typed JSON is a usage error. */
export function readingsOfWord(text: string): readonly IndexValue[] {
  return readingsOf(text, (json) => fromJson(json, json));
}

/**
 * Parses a document, or some of its fields.
 *
 * @param name - what errors call the text
 * @param select - returns the part of the parsed JSON that has the fields
 */
export function parseFields(
  name: string,
  text: string,
  select?: (json: unknown) => unknown,
): Readonly<Record<string, unknown>> {
  const fields = fromJson(name, text, select);
  if (isRecord(fields)) return fields;
  throw badUsage(`${name} needs an object, such as '{"status":"open"}'`);
}

function fromJson(name: string, text: string, select = (json: unknown) => json): unknown {
  try {
    const json: unknown = JSON.parse(text);
    refuseRoundedIntegers(text);
    return toTypedValue(select(json));
  } catch (error) {
    throw badUsage(printable(`${name} is not typed JSON: ${errorMessage(error)}`));
  }
}
