/** Reads the pages of queries, and creates and checks their cursors. */

import { inspect } from 'node:util';
import {
  PAGE_DOCUMENT_BYTES_MAX,
  PAGE_DOCUMENTS_MAX,
  QUERY_SCAN_DOCUMENTS,
} from '../../../core/machine/features/collection/collection-limits.ts';
import type {
  DocumentKey,
  IndexSpan,
  SkippedPart,
} from '../../../core/machine/features/collection/collection-types.ts';
import type { JsonObject } from '../../../core/machine/features/collection/document-json.ts';
import { positionsIn } from '../../../core/machine/features/collection/index-keys.ts';
import { byteOrder, orderedKey } from '../../../lib/base/binary-string.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { hashOf } from '../../../lib/base/hash.ts';
import { tryOr } from '../../../lib/base/try-or.ts';
import { bindContext } from '../../bind-context.ts';
import { PagedItems } from '../../paged-items.ts';
import type { DefinedCollection } from '../define-collection.ts';
import type { PlainObject } from '../plain-objects.ts';
import { type AnyIndexRange, enclosingSpan, spanOf } from './index-range.ts';
import { type PrefixFilter, prefixFilter } from './prefix-filter.ts';

/** Selects one page of a query. */
export interface PageOptions {
  /** Maximum number of documents, up to 1,000; 100 by default. Without `offset`, a page also ends after about 1 MiB. */
  readonly limit?: number | undefined;
  /** Number of documents to skip, for a numbered page. It excludes `cursor` and `filter`. */
  readonly offset?: number | undefined;
  /** Whether to read in descending order. */
  readonly reverse?: boolean | undefined;
  /** The `cursor` or the `previous` of another page of the same query. */
  readonly cursor?: string | undefined;
}

/** Narrows a query in the client. */
export interface FilterOptions<Document> {
  /** Selects among the documents of the index's range. It must be synchronous, and have no side effects. */
  readonly filter?: ((document: Document) => unknown) | undefined;
}

/** Selects one page of a query that may have a filter. */
export interface FilteredPageOptions<Document> extends PageOptions, FilterOptions<Document> {
  /** Number of documents after which a filter stops reading, and returns a shorter page with a cursor; 10,000 by default. */
  readonly scanLimit?: number | undefined;
}

/** A page of documents. */
export interface DocumentPage<Document> {
  readonly documents: readonly Document[];
  /** Continues the query with the next page; undefined on the last page. It is safe in URLs. */
  readonly cursor: string | undefined;
  /** Pass it as `cursor` to read the page before this one; undefined on the first page. */
  readonly previous?: string | undefined;
  /** Revision of the store that the page reflects. A filter may need several reads, and this is that of the last. */
  readonly revision: number;
}

/** The options of any query, without the types of its index. */
export type QueryOptions = AnyIndexRange & FilteredPageOptions<never>;

/** One page of a span, as a query asks for it. */
export interface PageSpan extends IndexSpan {
  readonly limit: number;
  readonly reverse: boolean;
  readonly offset?: number;
}

/** A document with its key, and its position in a span. */
export interface Positioned {
  readonly key: DocumentKey;
  readonly position: string;
  readonly json: JsonObject;
}

/** The documents from the start of a page up to the position `last`, or up to its end if that is undefined. */
export interface ReadPage<Document = Positioned> {
  readonly documents: readonly Document[];
  /** The part before them, which may be shorter than the offset. */
  readonly skipped?: SkippedPart | undefined;
  readonly last: string | undefined;
  readonly revision: number;
}

type PageReader = (page: PageSpan) => Promise<ReadPage>;

/** How a cursor reads on from its position: in the query's order or against it, and with that position or without. */
interface Heading {
  readonly isBackward: boolean;
  readonly isInclusive: boolean;
}

const HEADINGS: readonly Heading[] = [false, true].flatMap((isInclusive) =>
  [false, true].map((isBackward) => ({ isBackward, isInclusive })),
);
const LIMIT_DEFAULT = 100;
const FINGERPRINT_LENGTH = 7;
const INVALID_FILTER = 'filter must be a synchronous function of the document';

/** One page of a query. A cursor is a position, so writes do not move it. */
export class Pager {
  readonly #defined: DefinedCollection;
  readonly #index: string | undefined;
  readonly #options: QueryOptions;
  readonly #span: IndexSpan;
  /** What the given cursor holds, or where the offset ends. */
  #start: (Heading & { readonly position: string }) | undefined;
  /** The page that the options select, in the order in which it is read. */
  readonly page: PageSpan;
  /** Undefined if the range selects the whole span. */
  readonly hasPrefix: PrefixFilter | undefined;

  /** @throws StoreError BAD_REQUEST, INDEX_UNKNOWN */
  constructor(defined: DefinedCollection, index: string | undefined, options: QueryOptions) {
    const { limit = LIMIT_DEFAULT, reverse = false, cursor, scanLimit = QUERY_SCAN_DOCUMENTS } = options;
    this.#span = spanOf(defined, index, options);
    this.hasPrefix = prefixFilter(defined, index, options);
    checkLimit(limit);
    checkOffset(options);
    if (!tryOr(() => scanLimit >= 1, false))
      throw new StoreError('BAD_REQUEST', `scanLimit must be at least 1, not ${inspect(scanLimit)}`);
    this.#defined = defined;
    this.#index = index;
    // `equal` is copied, since the caller may change it before the cursor is created.
    this.#options = { ...options, reverse, equal: options.equal?.slice() };
    // Null and the empty string mean no cursor, since a missing URL parameter has one of these values.
    const start = (this.#start = cursor ? this.#readCursor(cursor) : undefined);
    const first = { limit, reverse: start?.isBackward === true ? !reverse : reverse, ...this.#span };
    this.page = start === undefined ? first : pageAfter(first, start.position, start);
  }

  /** Returns the cursor that continues after a position. */
  cursorAt(position: string | undefined): string | undefined {
    const isBackward = this.#start?.isBackward === true;
    return position && this.#writeCursor(position, { isBackward, isInclusive: false });
  }

  /** Returns the page with the documents that were read, up to the position `last` if more follow. */
  pageOf<Document>(
    documents: Document[],
    last: string | undefined,
    revision: number,
  ): DocumentPage<Document> {
    const start = this.#start;
    const onward = this.cursorAt(last);
    if (start === undefined) return { documents, cursor: onward, previous: undefined, revision };
    const { position, isBackward, isInclusive } = start;
    // The opposite cursor selects exactly what the given one has left out.
    const opposite = this.#writeCursor(position, { isBackward: !isBackward, isInclusive: !isInclusive });
    return isBackward
      ? { documents: documents.reverse(), cursor: opposite, previous: onward, revision }
      : { documents, cursor: onward, previous: opposite, revision };
  }

  /** Reads the page outside a transaction. */
  async read(
    readStored: (page: PageSpan) => Promise<ReadPage<JsonObject>>,
  ): Promise<DocumentPage<PlainObject>> {
    const readPositioned: PageReader = async (page) => {
      const stored = await readStored(page);
      return { ...stored, documents: positioned(this.#defined, page, stored.documents) };
    };
    if (this.#options.filter !== undefined || this.#options.offset !== undefined)
      return this.fill(readPositioned);
    if (this.hasPrefix !== undefined) return this.fill(readPositioned, PAGE_DOCUMENT_BYTES_MAX);
    const { documents, last, revision } = await readStored(this.page);
    const read = documents.map((json) => this.#defined.shape.read(json));
    return this.pageOf(read, last, revision);
  }

  /**
   * Reads on until the page is full, the span ends, or the filter has seen `scanLimit` documents.
   *
   * @param bytesMax - size of the documents at which the page is full too
   */
  async fill(readSpan: PageReader, bytesMax: number = Infinity): Promise<DocumentPage<PlainObject>> {
    const read = this.hasPrefix === undefined ? readSpan : withPrefix(readSpan, this.hasPrefix);
    const { filter, scanLimit = QUERY_SCAN_DOCUMENTS } = this.#options;
    const { limit } = this.page;
    const select = selector(this.#defined, filter);
    const matches = new Map<DocumentKey, PlainObject>();
    let scanned = 0;
    let bytes = 0;
    let offset = this.#options.offset ?? 0;
    const skip = (count: number, position: string): void => {
      offset -= count;
      this.#start = { position, isBackward: false, isInclusive: false };
    };
    for (let rest = this.page; ;) {
      // Each further read of a filter is larger, so that a rare match needs few round trips.
      const wanted =
        filter === undefined
          ? limit - matches.size
          : Math.min(Math.max(limit, 2 * scanned), Math.ceil(scanLimit - scanned));
      const { documents, last, revision, skipped } = await read({
        ...rest,
        ...(offset > 0 && { offset }),
        limit: Math.min(wanted, PAGE_DOCUMENTS_MAX),
      });
      if (skipped !== undefined) skip(skipped.documents, skipped.last);
      const pageUpTo = (position: string | undefined): DocumentPage<PlainObject> =>
        this.pageOf([...matches.values()], position, revision);
      for (const [at, { key, position, json }] of documents.entries()) {
        if (offset > 0) {
          skip(1, position);
          continue;
        }
        if (bytesMax < Infinity) bytes += Buffer.byteLength(JSON.stringify(json));
        const document = select(json);
        if (document !== undefined) matches.set(key, document);
        if (matches.size === limit || bytes >= bytesMax)
          return pageUpTo(at === documents.length - 1 ? last : position);
      }
      scanned += documents.length;
      if (last === undefined || (filter !== undefined && scanned >= scanLimit)) return pageUpTo(last);
      rest = pageAfter(rest, last);
    }
  }

  /** The span without `gt`, `gte`, `lt` and `lte`, which may move from page to page. */
  get #unbounded(): IndexSpan {
    const { equal, startsWith, startsWithIgnoreCase, gt, gte, lt, lte } = this.#options;
    return (gt ?? gte ?? lt ?? lte) === undefined
      ? this.#span
      : enclosingSpan(this.#defined, this.#index, { equal, startsWith, startsWithIgnoreCase });
  }

  #writeCursor(position: string, heading: Heading): string {
    const fingerprint = this.#fingerprint(this.#unbounded, position, heading);
    return Buffer.from(fingerprint + position, 'latin1').toString('base64url');
  }

  #readCursor(cursor: unknown): Heading & { readonly position: string } {
    const bytes = Buffer.from(typeof cursor === 'string' ? cursor : '', 'base64url').toString('latin1');
    const position = bytes.slice(FINGERPRINT_LENGTH);
    const span = this.#unbounded;
    const heading = HEADINGS.find((each) => bytes.startsWith(this.#fingerprint(span, position, each)));
    if (heading !== undefined && position >= span.from && position < span.to) return { position, ...heading };
    const { index, collection } = this.#span;
    const message = `the cursor is not from this query of ${index.name || index.on[0]} in ${JSON.stringify(collection)}`;
    throw new StoreError('BAD_REQUEST', message, {
      advice:
        'Pass a cursor unchanged, with the index, `equal`, `startsWith` and direction of the query that returned it.',
    });
  }

  #fingerprint(
    { collection, index, from, to, prefixes = [] }: IndexSpan,
    position: string,
    { isBackward, isInclusive }: Heading,
  ): string {
    const query = JSON.stringify([
      collection,
      index.name,
      index.on,
      from,
      to,
      this.#options.reverse,
      position,
      ...prefixes,
      ...(isBackward || isInclusive ? [isBackward, isInclusive] : []),
    ]);
    return orderedKey(hashOf(query) >>> 0);
  }
}

/**
 * Returns a reader that omits the other spellings of a prefix. Its pages may exceed their limit, and skip no offset. They
 * end with a selected document, so that no cursor reveals an omitted one.
 */
function withPrefix(read: PageReader, hasPrefix: PrefixFilter): PageReader {
  let limit = 0;
  return async ({ offset = 0, ...page }) => {
    for (let rest = page; ;) {
      // Each further read is larger, so that many omitted documents need few round trips.
      limit = Math.min(Math.max(offset + page.limit, 2 * limit), PAGE_DOCUMENTS_MAX);
      const { documents: all, last, revision } = await read({ ...rest, limit });
      const documents = all.filter(({ position }) => hasPrefix(position));
      if (last === undefined) return { documents, last, revision };
      if (documents.length > 0) return { documents, last: documents.at(-1)?.position, revision };
      rest = pageAfter(rest, last);
    }
  };
}

/** @throws StoreError BAD_REQUEST */
export function checkLimit(limit: number): void {
  if (Number.isInteger(limit) && limit >= 1 && limit <= PAGE_DOCUMENTS_MAX) return;
  const message = `limit must be a whole number from 1 to ${PAGE_DOCUMENTS_MAX}, not ${typeof limit === 'string' ? JSON.stringify(limit) : limit}`;
  throw new StoreError('BAD_REQUEST', message, { advice: 'Use the cursor, or `scan`, to read more.' });
}

function checkOffset({ offset, cursor, filter }: QueryOptions): void {
  if (offset === undefined) return;
  if (!Number.isSafeInteger(offset) || offset < 0)
    throw new StoreError(
      'BAD_REQUEST',
      `offset must be a whole number from 0, not ${typeof offset === 'string' ? JSON.stringify(offset) : String(offset)}`,
    );
  if (cursor || filter !== undefined)
    throw new StoreError('BAD_REQUEST', `offset cannot be combined with ${cursor ? 'cursor' : 'filter'}`, {
      advice: 'Omit offset, and continue with the cursor of each page.',
    });
}

/** Returns the part of a page's span that follows a position, or that begins with it. */
export function pageAfter(
  page: PageSpan,
  position: string,
  { isInclusive = false }: Partial<Heading> = {},
): PageSpan {
  const { from, to, reverse } = page;
  const edge = (reverse ? !isInclusive : isInclusive) ? position : `${position}\0`;
  const inside = edge < from ? from : edge > to ? to : edge;
  return reverse ? { ...page, to: inside } : { ...page, from: inside };
}

/** Returns the stored documents that are in a page's span, in its order. */
export function positioned(
  { key: keyField }: DefinedCollection,
  page: IndexSpan & Pick<PageSpan, 'reverse'>,
  documents: readonly JsonObject[],
): Positioned[] {
  const found = documents.flatMap((json) => {
    const key = json[keyField] as DocumentKey;
    const [position] = positionsIn(page, key, json);
    return position === undefined ? [] : { key, position, json };
  });
  return found.sort((one, other) => (page.reverse ? -1 : 1) * byteOrder(one.position, other.position));
}

/**
 * Returns a function that converts a stored document in place, and returns it if the filter selects it.
 *
 * @throws StoreError BAD_REQUEST
 */
export function selector(
  defined: DefinedCollection,
  filter: FilterOptions<never>['filter'],
): (json: JsonObject) => PlainObject | undefined {
  const { shape } = defined;
  if (filter === undefined) return (json) => shape.read(json);
  if (typeof filter !== 'function') throw new StoreError('BAD_REQUEST', INVALID_FILTER);
  return (json) => {
    const document = shape.read(json);
    const isMatch = filter(document as never);
    if (isMatch instanceof Promise) throw new StoreError('BAD_REQUEST', INVALID_FILTER);
    return isMatch ? document : undefined;
  };
}

/** Yields the documents of all pages of a query. */
export function scanPages<Options extends QueryOptions, Document>(
  options: Options,
  query: (page: Options) => Promise<DocumentPage<Document>>,
  signal?: AbortSignal,
): AsyncGenerator<Document, void, undefined> {
  let next: Options | undefined = {
    ...options,
    filter: bindContext(options.filter),
    limit: options.limit ?? PAGE_DOCUMENTS_MAX,
  };
  return new PagedItems(async () => {
    if (next === undefined) return undefined;
    // A page with an offset has no byte limit, so it reads only one document. The later pages use its cursor.
    const { documents, cursor } = await query(next.offset === undefined ? next : { ...next, limit: 1 });
    next = cursor === undefined ? undefined : { ...next, cursor, offset: undefined };
    return documents;
  }, signal);
}
