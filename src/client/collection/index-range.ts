/** Translates the ranges and cursors of queries to positions in an index. */

import {
  INDEX_VALUES_BYTES_MAX,
  PAGE_DOCUMENTS_MAX,
} from '../../core/machine/features/collection/collection-limits.ts';
import type {
  DocumentKey,
  IndexDefinition,
  IndexSpan,
} from '../../core/machine/features/collection/collection-types.ts';
import type { JsonObject } from '../../core/machine/features/collection/document-json.ts';
import {
  encodeKey,
  encodeTextPrefix,
  encodeValue,
  INDEX_END,
  indexValues,
  primaryIndex,
} from '../../core/machine/features/collection/index-keys.ts';
import { prefixEnd } from '../../core/records/records.ts';
import { orderedKey } from '../../lib/base/binary-string.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { hashOf } from '../../lib/base/hash.ts';
import { isRecord } from '../../lib/base/is-object.ts';
import { toTypedJson } from '../../lib/codec/typed-json.ts';
import type { ReadOptions } from '../options.ts';
import { PagedItems } from '../paged-items.ts';
import { INDEXABLE_ADVICE } from './collection-errors.ts';
import type { DefinedCollection, IndexValue } from './define-collection.ts';

/** Bounds on the first field of an index that `equal` leaves open. They select only values of their own type. */
export interface ValueBounds<Value> {
  readonly gt?: NonNullable<Value> | undefined;
  readonly gte?: NonNullable<Value> | undefined;
  readonly lt?: NonNullable<Value> | undefined;
  readonly lte?: NonNullable<Value> | undefined;
  /** Selects text by its prefix. An alphabetical index ignores case and accents here. */
  readonly startsWith?: ([Extract<Value, string>] extends [never] ? never : string) | undefined;
}

/** A part of an index: `equal` has the values of its first fields, and the bounds apply to the next field. */
export type IndexRange<Values, Equal extends readonly unknown[] = readonly []> = Values extends readonly [
  infer Next,
  ...infer Rest,
]
  ? | ((Equal extends readonly [] ? { readonly equal?: Equal } : { readonly equal: Equal }) &
        ValueBounds<Next>)
    | IndexRange<Rest, readonly [...Equal, Next]>
  : Values extends readonly []
    ? { readonly equal: Equal } & ValueBounds<never>
    : AnyIndexRange;

/** A part of an index whose types are unknown. */
export interface AnyIndexRange extends ValueBounds<IndexValue> {
  readonly equal?: readonly IndexValue[] | undefined;
}

/** Selects one page of a query. */
export interface PageOptions {
  /** Maximum number of documents, up to 1,000; 100 by default. A page also ends after about 1 MiB. */
  readonly limit?: number | undefined;
  /** Whether to read in descending order. */
  readonly reverse?: boolean | undefined;
  /** The `cursor` of the previous page of the same query. */
  readonly cursor?: string | undefined;
}

/** A page of documents. */
export interface DocumentPage<Document> {
  readonly documents: readonly Document[];
  /** Continues the query with the next page; undefined on the last page. It is safe in URLs. */
  readonly cursor: string | undefined;
  /** Revision of the store that the page reflects. */
  readonly revision: number;
}

export const RANGE_OPTIONS = {
  equal: true,
  gt: true,
  gte: true,
  lt: true,
  lte: true,
  startsWith: true,
} as const;
export const PAGE_OPTIONS = { limit: true, reverse: true, cursor: true } as const;

/** The options of any query, without the types of its index. */
export type QueryOptions = AnyIndexRange & PageOptions & ReadOptions;

/** Drops the types that the caller's compiler has checked. */
export function untyped(options: unknown): QueryOptions {
  if (options === undefined || options === null) return {};
  if (isRecord(options)) return options;
  throw new StoreError('BAD_REQUEST', 'the options of a query must be an object, such as { equal: [value] }');
}

/** Yields the documents of all pages of a query. */
export function scanPages<Document>(
  options: QueryOptions,
  query: (page: QueryOptions) => Promise<DocumentPage<Document>>,
): AsyncGenerator<Document, void, undefined> {
  let next: QueryOptions | undefined = { ...options, limit: options.limit ?? PAGE_DOCUMENTS_MAX };
  return new PagedItems(async () => {
    if (next === undefined) return undefined;
    const { documents, cursor } = await query(next);
    next = cursor === undefined ? undefined : { ...next, cursor };
    return documents;
  });
}

const LIMIT_DEFAULT = 100;
const FINGERPRINT_LENGTH = 7;
const TYPE_ADVICE =
  'Convert the value. If the schema stores it in this form, let the schema accept its own output.';

/**
 * Returns the positions that a range of an index selects; without an index, of the primary key.
 *
 * @throws StoreError INDEX_UNKNOWN, BAD_REQUEST
 */
export function spanOf(
  collection: DefinedCollection,
  indexName: string | undefined,
  { equal = [], gt, gte, lt, lte, startsWith }: AnyIndexRange,
): IndexSpan {
  const name = indexName ?? collection.key;
  const index = indexOf(collection, name);
  const invalid = (problem: string, advice?: string): StoreError =>
    new StoreError('BAD_REQUEST', `the query of ${name} ${problem}`, { advice, indexName: name });
  if (!Array.isArray(equal)) throw invalid(`needs a list for equal, with values of ${index.on.join(', ')}`);
  const hasBounds = [gt, gte, lt, lte, startsWith].some((bound) => bound !== undefined);
  if (equal.length + Number(hasBounds) > index.on.length)
    throw invalid(`has more values than the index has fields (${index.on.join(', ')})`);
  const encode = (value: IndexValue | undefined, at: number): string => {
    const field = index.on[at] ?? '';
    const encoded = encodeValue(JSON.parse(toTypedJson(value) || '{}'), index.collation);
    if (encoded === undefined) throw invalid(`has an invalid value of ${field}`, INDEXABLE_ADVICE);
    if (encoded.length > INDEX_VALUES_BYTES_MAX)
      throw invalid(`has a value of ${field} of more than ${INDEX_VALUES_BYTES_MAX} bytes`);
    const expected = collection.shape.expectedType(field, value);
    if (expected !== undefined)
      throw invalid(`needs a ${expected} for ${field}, not a ${typeof value}`, TYPE_ADVICE);
    return encoded;
  };
  const start = Array.from(equal, encode).join('');
  let [from, to] = ['', INDEX_END];
  const narrow = (low: string, high: string): void => {
    if (low > from) from = low;
    if (high < to) to = high;
  };
  if (startsWith !== undefined) {
    if (typeof startsWith !== 'string') throw invalid('needs text for startsWith');
    const prefix = encodeTextPrefix(startsWith, index.collation);
    narrow(prefix, endOf(prefix));
  }
  for (const [bound, value] of Object.entries({ gt, gte, lt, lte })) {
    if (value === undefined) continue;
    if (value === null)
      throw invalid(`has null for ${bound}`, 'Select null with `equal`. Any bound excludes it.');
    const encoded = encode(value, equal.length);
    const edge = bound === 'gt' || bound === 'lte' ? encoded + INDEX_END : encoded;
    const type = encoded.charAt(0);
    if (bound.startsWith('g')) narrow(edge, endOf(type));
    else narrow(type, edge);
  }
  return { collection: collection.name, index, from: start + from, to: start + (to < from ? from : to) };
}

/** One page of a span, as a query asks for it. */
export interface PageSpan extends IndexSpan {
  readonly limit: number;
  readonly reverse: boolean;
}

/** A query's span, which creates and reads its cursors. A cursor is a position, so writes do not move it. */
export class Pager {
  readonly #span: IndexSpan;
  readonly #reverse: boolean;
  /** The page that the options select. */
  readonly page: PageSpan;

  /** @throws StoreError BAD_REQUEST */
  constructor(span: IndexSpan, { limit = LIMIT_DEFAULT, reverse = false, cursor }: PageOptions) {
    if (!Number.isInteger(limit) || limit < 1 || limit > PAGE_DOCUMENTS_MAX) {
      const message = `limit must be a whole number from 1 to ${PAGE_DOCUMENTS_MAX}, not ${typeof limit === 'string' ? JSON.stringify(limit) : limit}`;
      throw new StoreError('BAD_REQUEST', message, { advice: 'Use the cursor, or `scan`, to read more.' });
    }
    this.#span = span;
    this.#reverse = reverse;
    const first = { limit, reverse, ...span };
    // A missing URL parameter is null or empty.
    this.page = cursor ? pageAfter(first, this.#positionOf(cursor)) : first;
  }

  /** Returns the cursor that continues after a position. */
  cursorAt(position: string | undefined): string | undefined {
    return position && Buffer.from(this.#fingerprint(position) + position, 'latin1').toString('base64url');
  }

  #positionOf(cursor: unknown): string {
    const bytes = Buffer.from(typeof cursor === 'string' ? cursor : '', 'base64url').toString('latin1');
    const position = bytes.slice(FINGERPRINT_LENGTH);
    const { from, to, index, collection } = this.#span;
    if (bytes.startsWith(this.#fingerprint(position)) && position >= from && position < to) return position;
    const message = `the cursor is not from this query of ${index.name || index.on[0]} in ${JSON.stringify(collection)}`;
    throw new StoreError('BAD_REQUEST', message, {
      advice: 'Pass a cursor unchanged, with the index, range and direction of the query that returned it.',
    });
  }

  #fingerprint(position: string): string {
    const { collection, index, from, to } = this.#span;
    const query = JSON.stringify([collection, index.name, index.on, from, to, this.#reverse, position]);
    return orderedKey(hashOf(query) >>> 0);
  }
}

/** Returns the page that follows a position. */
export function pageAfter(page: PageSpan, position: string): PageSpan {
  return page.reverse ? { ...page, to: position } : { ...page, from: `${position}\0` };
}

/** Returns a document's position in an index; undefined if it is not in the index. */
export function positionOf(index: IndexDefinition, key: DocumentKey, json: JsonObject): string | undefined {
  if (index.name === '') return encodeKey(key);
  const entry = indexValues(index, json);
  return entry.kind === 'indexed' ? entry.values + encodeKey(key) : undefined;
}

function indexOf(collection: DefinedCollection, name: string): IndexDefinition {
  if (name === collection.key) return primaryIndex(name);
  const index = collection.indexes.find((each) => each.name === name);
  if (index !== undefined) return index;
  const names = [collection.key, ...collection.indexes.map((each) => each.name)].join(', ');
  const message = `${JSON.stringify(collection.name)} has no index ${JSON.stringify(name)}`;
  throw new StoreError('INDEX_UNKNOWN', message, { advice: `Its indexes are ${names}.`, indexName: name });
}

function endOf(prefix: string): string {
  return prefixEnd(prefix) ?? INDEX_END;
}
