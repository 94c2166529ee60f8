/** Reads documents from JSON or CSV. Whatever `JSON.parse` or a tag would turn into another value is reported. */

import type { UntypedCollection } from '../../../../src/client/collection/collections-client.ts';
import { DocumentShape } from '../../../../src/client/collection/document-shape.ts';
import { own } from '../../../../src/client/collection/plain-objects.ts';
import { isDocumentKey } from '../../../../src/core/machine/features/collection/collection-fields.ts';
import {
  DOCUMENT_DEPTH_MAX,
  DOCUMENT_KEY_BYTES_MAX,
} from '../../../../src/core/machine/features/collection/collection-limits.ts';
import type { DocumentKey } from '../../../../src/core/machine/features/collection/collection-types.ts';
import { errorMessage } from '../../../../src/lib/base/errors.ts';
import { isObject, isRecord } from '../../../../src/lib/base/is-object.ts';
import { fromTaggedValue, toTypedJson } from '../../../../src/lib/codec/typed-json.ts';
import { parseDate } from '../../../../src/lib/text/timestamp.ts';
import { CommandFailure } from '../../../output/failure.ts';
import { shorten } from '../../../output/output.ts';
import { parseChunk, readJsonChunks } from '../../../shared/transfer/json-chunks.ts';
import { type Conversion, convertFields } from './convert-fields.ts';
import { fromExtendedJson } from './extended-json.ts';
import { withNumerals } from './numerals.ts';
import { readCsv, type SourceRecord } from './read-csv.ts';

/** A document, with the line of the file on which it starts. */
export interface ReadDocument {
  readonly line: number;
  readonly key: DocumentKey;
  readonly document: UntypedCollection['document'];
}

/** Consecutive documents of a file, and the errors among them, which name their lines. */
export interface DocumentBatch {
  readonly documents: readonly ReadDocument[];
  readonly errors: readonly string[];
  /** Whether the rest of the file cannot be read after the last error. */
  readonly isUnreadable?: boolean;
}

export type Format = 'json' | 'mongodb' | 'csv';

/** Says how to read a file. */
export interface DocumentSource {
  /** Name and key field of the collection. */
  readonly name: string;
  readonly key: string;
  /** Undefined for JSON in which a document with the field `_id` is MongoDB Extended JSON. */
  readonly format: Format | undefined;
  readonly conversion: Conversion;
}

/** A batch ends at this many documents or errors, or this many characters. */
const BATCH_DOCUMENTS_MAX = 500;
const BATCH_LENGTH_MAX = 2 * 1024 * 1024;

/**
 * Yields a file in batches. Only the keys stay in memory, to detect one that occurs twice.
 *
 * @param file - path, or `-` for standard input
 */
export async function* readDocuments(
  file: string,
  { name, key: keyField, format, conversion }: DocumentSource,
): AsyncGenerator<DocumentBatch, void, undefined> {
  const shape = new DocumentShape(name, 'any');
  const lineByKey = new Map<DocumentKey, number>();
  let batch = emptyBatch();
  const add = (json: unknown, line: number): void => {
    const warn: Conversion['warn'] = (subject, message) =>
      conversion.warn(subject, `line ${line}: ${message}`);
    const document = convertFields(shape.created(valueOf(json, format)), { ...conversion, warn });
    const key = keyOf(document, keyField);
    const first = lineByKey.get(key);
    if (first !== undefined) throw new Error(`its key ${JSON.stringify(key)} is also on line ${first}`);
    batch.length += shape.serialize(document).length;
    lineByKey.set(key, line);
    batch.documents.push({ line, key, document });
  };
  const attempt = <Result>(line: number, read: () => Result): Result | undefined => {
    try {
      return read();
    } catch (error) {
      batch.errors.push(`line ${line}: ${errorMessage(error)}`);
      return undefined;
    }
  };
  try {
    for await (const { line, parse } of format === 'csv' ? readCsv(file) : readJson(file)) {
      for (const json of attempt(line, parse) ?? [undefined]) {
        if (json !== undefined) attempt(line, () => add(json, line));
        const { documents, errors, length } = batch;
        if (documents.length + errors.length < BATCH_DOCUMENTS_MAX && length < BATCH_LENGTH_MAX) continue;
        yield batch;
        batch = emptyBatch();
      }
    }
  } catch (error) {
    if (!(error instanceof CommandFailure)) throw error;
    yield { ...batch, errors: [...batch.errors, error.message], isUnreadable: true };
    return;
  }
  yield batch;
}

function emptyBatch(): { readonly documents: ReadDocument[]; readonly errors: string[]; length: number } {
  return { documents: [], errors: [], length: 0 };
}

async function* readJson(file: string): AsyncGenerator<SourceRecord, void, undefined> {
  for await (const { line, text } of readJsonChunks(file))
    yield { line, parse: () => parseChunk(withNumerals(text), 'a JSON object') };
}

function valueOf(parsed: unknown, format: Format | undefined): unknown {
  if (format === 'csv') return parsed;
  const isExtended = format === 'mongodb' || (format === undefined && own(parsed, '_id') !== undefined);
  return toTypedValue(isExtended ? fromExtendedJson(parsed) : parsed);
}

function keyOf(document: ReadDocument['document'], field: string): DocumentKey {
  if (!Object.hasOwn(document, field)) {
    const fields = shorten(Object.keys(document).join(', ')) || 'none';
    throw new Error(`it lacks the key field ${field} (its fields: ${fields})`);
  }
  const key = document[field];
  if (isDocumentKey(key)) return key;
  const rule = `a number, or text of 1 to ${DOCUMENT_KEY_BYTES_MAX} bytes`;
  throw new Error(`its key ${field} must be ${rule}, not ${shorten(toTypedJson(key))}`);
}

const isPairs = (content: unknown): boolean =>
  Array.isArray(content) && content.every((pair) => Array.isArray(pair) && pair.length === 2);
const matches = (pattern: RegExp) => (content: unknown) =>
  typeof content === 'string' && pattern.test(content);
const isBase64 = (content: unknown): boolean =>
  typeof content === 'string' && Buffer.from(content, 'base64').toString('base64') === content;

/** For each tag of typed JSON: whether its content is valid, and a valid example. */
const TAGS = new Map<string, readonly [isValid: (content: unknown) => boolean, example: string]>([
  ['$date', [(content) => content === null || isoDateOf(content) !== undefined, '"2026-01-31T12:00:00Z"']],
  ['$bytes', [isBase64, '"AP8=" (base64)']],
  ['$bigint', [matches(/^-?\d+$/), '"42"']],
  ['$number', [matches(/^(?:NaN|-?Infinity)$/), '"NaN" or "Infinity"']],
  ['$set', [Array.isArray, '[1,2]']],
  ['$map', [isPairs, '[["a",1]]']],
  ['$object', [isPairs, '[["a",1]]']],
]);

/**
 * Converts the result of `JSON.parse` as `fromTaggedValue` does, but checks the tagged values first.
 *
 * @throws Error that names the invalid field
 */
export function toTypedValue(json: unknown): unknown {
  checkTags(json, []);
  return fromTaggedValue(json);
}

/** Also rewrites dates in UTC, since `Date` would read a time without a zone as local time. */
function checkTags(json: unknown, path: readonly string[]): void {
  const where = (): string => shorten(path.join('.')) || 'the value';
  if (typeof json === 'number' && !Number.isFinite(json)) throw new Error(`${where()} is too large a number`);
  if (!isObject(json)) return;
  // A tagged value, such as a map, adds up to three levels.
  if (path.length > 3 * DOCUMENT_DEPTH_MAX) throw new Error(`${where()} is nested too deeply`);
  const entries = Object.entries(json);
  const [tag, content] = entries[0] ?? ['', undefined];
  const [isValid, example] = (isRecord(json) && entries.length === 1 && TAGS.get(tag)) || [];
  if (isValid?.(content) === false)
    throw new Error(
      `${where()} has the ${tag} ${shorten(JSON.stringify(content))}; write it like ${example}`,
    );
  if (isValid !== undefined && tag === '$date') Object.assign(json, { $date: isoDateOf(content) ?? null });
  else for (const [name, each] of entries) checkTags(each, [...path, name]);
}

function isoDateOf(content: unknown): string | undefined {
  if (typeof content !== 'string') return undefined;
  if (new Date(content).toJSON() === content) return content;
  const timeMs = parseDate(content);
  return timeMs === undefined ? undefined : new Date(timeMs).toISOString();
}
