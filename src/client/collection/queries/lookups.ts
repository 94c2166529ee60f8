/** Checks the arguments of `getMany`, `getBy` and `upsertBy`, inside and outside a transaction. */

import { GET_MANY_KEYS_MAX } from '../../../core/machine/features/collection/collection-limits.ts';
import type {
  CollectionQuery,
  DocumentKey,
} from '../../../core/machine/features/collection/collection-types.ts';
import type { JsonObject } from '../../../core/machine/features/collection/document-json.ts';
import { heldEntries, indexEntries } from '../../../core/machine/features/collection/index-keys.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { isObject } from '../../../lib/base/is-object.ts';
import type { CollectionChannel, PreparedWrite } from '../collection-channel.ts';
import type { DefinedCollection, IndexValue } from '../define-collection.ts';
import { valueIn } from '../plain-objects.ts';
import { indexOf, isAnyOf, enclosingSpan } from './index-range.ts';

/** The values of all fields of a unique index. The one value of an index on one field needs no list. */
export type UniqueValues<Values> = Values extends readonly [infer Only]
  ? NonNullable<Only> | readonly [NonNullable<Only>]
  : Values extends readonly [unknown, ...unknown[]]
    ? { readonly [At in keyof Values]: NonNullable<Values[At]> }
    : IndexValue | Values;

/** @throws StoreError BAD_REQUEST, KEY_INVALID */
export function getManyQuery(
  channel: CollectionChannel,
  requestedKeys: Iterable<DocumentKey>,
): CollectionQuery & { readonly kind: 'get-many' } {
  const keys =
    isObject(requestedKeys) && Symbol.iterator in requestedKeys
      ? Array.from(requestedKeys, (key) => channel.lookUp(key).key)
      : undefined;
  if (keys === undefined || keys.length > GET_MANY_KEYS_MAX)
    throw new StoreError('BAD_REQUEST', `getMany() needs a list of at most ${GET_MANY_KEYS_MAX} keys`);
  return { kind: 'get-many', collection: channel.defined.name, keyField: channel.defined.key, keys };
}

/**
 * Returns the query for the one document with these values.
 *
 * @throws StoreError BAD_REQUEST if several documents could have them; INDEX_UNKNOWN
 */
export function uniqueQuery(
  defined: DefinedCollection,
  name: string,
  values: unknown,
): { readonly equal: readonly IndexValue[]; readonly limit: number } {
  const equal = (Array.isArray(values) ? values : [values]) as readonly IndexValue[];
  const { unique, on } = enclosingSpan(defined, name, { equal }).index;
  const isExact = equal.length === on.length && equal.every((value) => value !== null && !isAnyOf(value));
  if (unique && isExact) return { equal, limit: 1 };
  const problem = unique
    ? `needs one value for each of ${on.join(', ')}, and none may be null`
    : 'needs a unique index';
  throw new StoreError('BAD_REQUEST', `getBy() of ${name} ${problem}`, {
    advice: 'Use query() to read several documents.',
    indexName: name,
  });
}

/**
 * Returns the query for the one document that has the same values as a new one.
 *
 * @throws StoreError BAD_REQUEST if the index would allow a second such document; INDEX_UNKNOWN
 */
export function sameValuesQuery(
  defined: DefinedCollection,
  name: string,
  { document, write }: PreparedWrite,
): ReturnType<typeof uniqueQuery> {
  const index = indexOf(defined, name);
  const invalid = (problem: string): StoreError =>
    new StoreError('BAD_REQUEST', `upsertBy() of ${name} needs ${problem}`, { indexName: name });
  if (!index.unique || index.each !== undefined) throw invalid('a unique index that is not on a list');
  const [entry] = heldEntries(indexEntries(index, JSON.parse(write.document) as JsonObject));
  if (entry === undefined || entry.hasNull)
    throw invalid(
      `a document that belongs in that index, with values other than null for ${index.on.join(', ')}`,
    );
  return uniqueQuery(
    defined,
    name,
    index.on.map((path) => valueIn(document, path.split('.'))),
  );
}
