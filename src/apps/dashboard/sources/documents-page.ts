/** Reads the documents that a page's URL selects. */

import type { Collection } from '../../../client/collection/collection.ts';
import type { UntypedCollection } from '../../../client/collection/collections-client.ts';
import type { IndexValue } from '../../../client/collection/define-collection.ts';
import { type PlainObject, ownValue } from '../../../client/collection/plain-objects.ts';
import { type AnyIndexRange, anyOf } from '../../../client/collection/queries/index-range.ts';
import { findOmittedField } from '../../../client/collection/queries/open-field.ts';
import {
  type IndexField,
  readingsOf,
  storedReading,
  typedUpToList,
} from '../../../client/collection/queries/value-readings.ts';
import type { PublishedShapes } from '../../../client/collection/shape/published-shapes.ts';
import type { ReadOptions } from '../../../client/options.ts';
import type {
  CollectionStatus,
  IndexDefinition,
} from '../../../core/machine/features/collection/collection-types.ts';
import { primaryIndex } from '../../../core/machine/features/collection/index-keys.ts';
import { type ErrorCode, StoreError } from '../../../lib/base/errors.ts';
import { truncateNote } from '../view/truncate-note.ts';
import type { DocumentsPage } from './collections-data.ts';
import { shownValue } from './document-fields.ts';
import { containsText, SEARCHED_MAX, searchText } from './view-source.ts';

const PAGE_DOCUMENTS = 25;
const COLUMNS_MAX = 30;
/** Errors that concern the selected index, values or cursor, and leave the rest of the view usable. */
const PAGE_ERRORS: readonly ErrorCode[] = ['INDEX_UNKNOWN', 'INDEX_NOT_READY', 'INDEX_FAILED', 'BAD_REQUEST'];

/** A collection, as one poll sees it. */
export interface OpenCollection {
  readonly collection: Collection<UntypedCollection>;
  readonly shapes: PublishedShapes;
  readonly status: CollectionStatus;
  readonly read: ReadOptions;
}

/**
 * Reads one page by the parameters `index`, `order` and `cursor`. `eq0`, `eq1` and so on are the values of the index's
 * first fields, `from` and `to` bound the next field, and `q` is a text that a value must contain.
 */
export async function readPage(open: OpenCollection, query: URLSearchParams): Promise<DocumentsPage> {
  const { collection, shapes, status, read } = open;
  const index = query.get('index') || status.key;
  const definition = status.indexes.find(({ name }) => name === index) ?? primaryIndex(status.key);
  const text = searchText(query);
  let searched = 0;
  const filter = (document: PlainObject): boolean => {
    searched++;
    return Object.values(document).some((value) => containsText(shownValue(value).text, text));
  };
  try {
    const range = { ...read, ...(await rangeOf(query, definition, { collection, index, read })) };
    const { documents, cursor = '' } = await collection.query(index, {
      ...range,
      ...(text !== '' && { filter, scanLimit: SEARCHED_MAX }),
      limit: PAGE_DOCUMENTS,
      reverse: query.get('order') === 'descending',
      cursor: query.get('cursor') ?? undefined,
    });
    const total = await collection.count(index, range);
    const omitted = findOmittedField(definition, range, { shapes, status }) ?? '';
    return {
      ...tableOf(documents, status.key, definition.on),
      total,
      searched,
      next: cursor,
      omitted,
      problem: '',
    };
  } catch (error) {
    if (!isPageError(error)) throw error;
    const problem = truncateNote(error.message);
    return { ...tableOf([], status.key, definition.on), total: 0, searched, next: '', omitted: '', problem };
  }
}

/**
 * Looks a text up as a key, and then in the first field of each index. Returns the URL parameters that show the result,
 * or those of a search in all documents if there is none.
 */
export async function findDocuments(
  { collection, status: { key, indexes }, read }: OpenCollection,
  text: string,
): Promise<Readonly<Record<string, string>>> {
  const usable = indexes.filter(({ state }) => state === 'ready').map(({ name }) => name);
  for (const index of [key, ...usable]) {
    try {
      const equal = [anyOf(...readingsOf(text))];
      const [first, second] = (await collection.query(index, { ...read, equal, limit: 2 })).documents;
      if (second !== undefined) return { index, eq0: text };
      if (first !== undefined) return { key: JSON.stringify(first[key]) };
    } catch (error) {
      // This index cannot hold the value, or needs more than one.
      if (!isPageError(error)) throw error;
    }
  }
  return { q: text };
}

function isPageError(error: unknown): error is StoreError {
  return error instanceof StoreError && PAGE_ERRORS.includes(error.code);
}

async function rangeOf(
  query: URLSearchParams,
  { on, each }: IndexDefinition,
  field: Omit<IndexField, 'equal'>,
): Promise<AnyIndexRange> {
  const given = on.map((_, at) => query.get(`eq${at}`) ?? '');
  const listed = each === undefined ? 0 : on.indexOf(each) + 1;
  const texts = given.slice(0, Math.max(listed, given.findLastIndex((text) => text !== '') + 1));
  if (texts.includes('')) throw new StoreError('BAD_REQUEST', `enter a value for ${on[texts.indexOf('')]}`);
  const readings = texts.slice(0, listed).map((text) => [readingsOf(text)]);
  const equal = await typedUpToList(readings, field);
  const typed = async (text: string): Promise<IndexValue> =>
    (await storedReading(readingsOf(text), { ...field, equal })) ?? readingsOf(text)[0] ?? null;
  for (const text of texts.slice(listed)) equal.push(await typed(text));
  const bound = async (text: string | null): Promise<AnyIndexRange['gte']> =>
    text ? ((await typed(text)) ?? text) : undefined;
  return { equal, gte: await bound(query.get('from')), lte: await bound(query.get('to')) };
}

/** Makes a column of the key, of each indexed path, and of the other top-level fields. */
function tableOf(
  documents: readonly PlainObject[],
  key: string,
  paths: readonly string[],
): Pick<DocumentsPage, 'fields' | 'moreFields' | 'documents'> {
  const all = [...new Set([key, ...paths, ...documents.flatMap((document) => Object.keys(document))])];
  const fields = all.slice(0, COLUMNS_MAX);
  const rows = documents.map((document) => ({
    key: JSON.stringify(document[key]),
    cells: fields.map((field) => {
      const value = (paths.includes(field) ? field.split('.') : [field]).reduce<unknown>(ownValue, document);
      const { type, text } = shownValue(value);
      return value !== undefined && { type, text: truncateNote(text) };
    }),
  }));
  return { fields, moreFields: all.length - fields.length, documents: rows };
}
