/** Queries of collections. All of them are short, since a page is limited and a count reads no documents. */

import { present, unreachable } from '../../../../lib/base/assert.ts';
import { RecordSpace } from '../../../records/record-space.ts';
import { type CountedRecords, prefixEnd } from '../../../records/records.ts';
import { sizeOf } from '../../../records/size-of.ts';
import { PAGE_DOCUMENT_BYTES_MAX } from './collection-limits.ts';
import {
  COLLECTION_PREFIX,
  type CollectionRecord,
  definitionOf,
  documentPrefix,
  type DocumentRecord,
  indexPrefix,
  type IndexRecord,
  QUOTA_PREFIX,
  readCollection,
  readQuota,
  readUsage,
  Refusal,
} from './collection-records.ts';
import type {
  CollectionLimits,
  CollectionQuery,
  CollectionQueryResult,
  CollectionStatus,
  DocumentsComparison,
  IndexSpan,
  IndexStatus,
} from './collection-types.ts';
import { encodeKey } from './index-keys.ts';
import { backfilledCount, findIndex } from './indexes.ts';
import { PageText } from './page-text.ts';

export function queryCollection(records: CountedRecords, query: CollectionQuery): CollectionQueryResult {
  switch (query.kind) {
    case 'get': {
      const collection = keyedCollection(records, query.collection, query.keyField);
      const found =
        collection && records.get<DocumentRecord>(documentPrefix(collection) + encodeKey(query.key));
      return found === undefined ? { kind: 'get' } : { kind: 'get', document: found[1] };
    }
    case 'page':
      return readPage(records, query);
    case 'count':
      return { kind: 'count', count: countOf(records, locate(records, query)) };
    case 'describe': {
      const collection = readCollection(records, query.collection);
      return { kind: 'describe', ...(collection && { status: statusOf(records, collection) }) };
    }
    case 'list':
      return list(records, query);
    case 'quotas': {
      const all = records.range<CollectionLimits>(QUOTA_PREFIX, prefixEnd(QUOTA_PREFIX));
      const quotas = Array.from(all, ([key, limits]) => {
        const collection = key.slice(QUOTA_PREFIX.length);
        return { collection, ...limits, ...readUsage(records, readCollection(records, collection)) };
      });
      return { kind: 'quotas', quotas };
    }
    default:
      return unreachable(query);
  }
}

/**
 * Whether the documents of a span are as a transaction has read them. A document that entered or changed is newer than
 * the read, and if none did, one that left lowers the count.
 *
 * @param visit - called for each document that is read, with the number of keys that take as long to compare
 */
export function areDocumentsUnchanged(
  records: CountedRecords,
  comparison: DocumentsComparison,
  visit: (keys: number) => void,
): boolean {
  try {
    const range = locate(records, comparison);
    if (countOf(records, range) !== comparison.count) return false;
    if (comparison.revision === undefined) return true;
    for (const [, [revision, text]] of documentsOf(records, range, false)) {
      visit(2 + (text.length >>> 10));
      if (revision > comparison.revision) return false;
    }
    return true;
  } catch (error) {
    if (error instanceof Refusal) return false;
    throw error;
  }
}

/** Returns a collection; undefined if it does not exist. Refuses one whose key is another field. */
export function keyedCollection(
  records: CountedRecords,
  name: string,
  keyField: string | undefined,
): CollectionRecord | undefined {
  const collection = readCollection(records, name);
  if (collection === undefined || collection.key === keyField) return collection;
  throw new Refusal({ reason: 'key-conflict', stored: collection.key });
}

/** The records of a span. `prefix` is that of the index, or that of the documents for the primary key. */
interface RecordRange {
  readonly prefix: string;
  readonly documents: string;
  readonly from: string;
  readonly to: string;
}

/** Returns the records of a span; undefined for the primary key of a collection that does not exist. */
function locate(records: CountedRecords, span: IndexSpan): RecordRange | undefined {
  const { collection: name, index } = span;
  const isPrimary = index.name === '';
  const collection = isPrimary ? keyedCollection(records, name, index.on[0]) : readCollection(records, name);
  if (collection === undefined && isPrimary) return undefined;
  // Not an empty result: a live query would miss the writes of a client that creates the collection without the index.
  if (collection === undefined) throw new Refusal({ reason: 'index-unknown', index: index.name });
  const documents = documentPrefix(collection);
  const prefix = isPrimary ? documents : indexPrefix(readyIndex(records, collection, span));
  return { prefix, documents, from: prefix + span.from, to: prefix + span.to };
}

function readyIndex(records: CountedRecords, collection: CollectionRecord, span: IndexSpan): IndexRecord {
  const index = findIndex(collection, span.index);
  if (index === undefined) throw new Refusal({ reason: 'index-unknown', index: span.index.name });
  if (index.state === 'ready') return index;
  throw new Refusal({ reason: 'index-not-ready', status: indexStatusOf(records, collection, index) });
}

function countOf(records: CountedRecords, range: RecordRange | undefined): number {
  return range === undefined ? 0 : records.count(range.from, range.to);
}

/** Yields the documents of a range, each with its record key in the index. */
function* documentsOf(
  records: CountedRecords,
  range: RecordRange | undefined,
  reverse: boolean,
): Generator<readonly [key: string, document: DocumentRecord]> {
  if (range === undefined) return;
  for (const [key, value] of records.range<DocumentRecord | number>(range.from, range.to, { reverse })) {
    const document =
      typeof value === 'number' ? records.get<DocumentRecord>(range.documents + key.slice(-value)) : value;
    yield [key, present(document, 'an index entry has its document')];
  }
}

function readPage(records: CountedRecords, query: CollectionQuery & { kind: 'page' }): CollectionQueryResult {
  const range = locate(records, query);
  const page = new PageText(query.limit);
  const isIndexScan = range !== undefined && query.index.name !== '' && records instanceof RecordSpace;
  const last = isIndexScan ? fillByScan(page, records, range, query) : fill(page, records, range, query);
  const documents = page.finish();
  return last === undefined
    ? { kind: 'page', documents }
    : { kind: 'page', documents, last: last.slice(range?.prefix.length) };
}

/** Adds the first documents of a range to a page. Returns the record key of the last one in the index, if more follow. */
function fill(
  page: PageText,
  records: CountedRecords,
  range: RecordRange | undefined,
  { reverse }: { readonly reverse: boolean },
): string | undefined {
  let last: string | undefined;
  for (const [key, [, text]] of documentsOf(records, range, reverse)) {
    if (!page.add(text)) return last;
    last = key;
  }
  return undefined;
}

/** The fast path of `fill`, for a secondary index in the current records. */
function fillByScan(
  page: PageText,
  records: RecordSpace,
  { documents: prefix, from, to }: RecordRange,
  { limit, reverse }: { readonly limit: number; readonly reverse: boolean },
): string | undefined {
  const found = records.scanIndex<DocumentRecord>({ from, to, prefix, limit: limit + 1, reverse });
  for (let at = 0; at < found.length; at++) {
    const packed = found.packedAt(at);
    const isAdded = packed === undefined ? page.add(found.valueAt(at)[1]) : page.addPacked(packed);
    if (!isAdded) return found.keyAt(at - 1);
  }
  return undefined;
}

function list(records: CountedRecords, query: CollectionQuery & { kind: 'list' }): CollectionQueryResult {
  const start = COLLECTION_PREFIX + query.prefix;
  const from = query.after < query.prefix ? start : `${COLLECTION_PREFIX}${query.after}\0`;
  const collections: CollectionStatus[] = [];
  let bytes = 0;
  for (const [, collection] of records.range<CollectionRecord>(from, prefixEnd(start))) {
    if (bytes > PAGE_DOCUMENT_BYTES_MAX / 4) return { kind: 'list', collections, more: true };
    const status = statusOf(records, collection);
    collections.push(status);
    bytes += sizeOf(status);
  }
  return { kind: 'list', collections, more: false };
}

function statusOf(records: CountedRecords, collection: CollectionRecord): CollectionStatus {
  const { name, key } = collection;
  const quota = readQuota(records, name);
  const indexes = collection.indexes.map((index) => indexStatusOf(records, collection, index));
  return { name, key, indexes, ...readUsage(records, collection), ...(quota && { quota }) };
}

function indexStatusOf(
  records: CountedRecords,
  collection: CollectionRecord,
  index: IndexRecord,
): IndexStatus {
  const { state, violations, violationCount, lackedSpace } = index;
  const status = {
    ...definitionOf(index),
    state,
    violations,
    violationCount,
    ...(lackedSpace && { lackedSpace }),
  };
  return state === 'building'
    ? { ...status, backfilled: backfilledCount(records, collection, index) }
    : status;
}
