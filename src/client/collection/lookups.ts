/** Checks the arguments of `getMany` and `getBy`, inside and outside a transaction. */

import { GET_MANY_KEYS_MAX } from '../../core/machine/features/collection/collection-limits.ts';
import type {
  CollectionQuery,
  DocumentKey,
} from '../../core/machine/features/collection/collection-types.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { isObject } from '../../lib/base/is-object.ts';
import type { CollectionChannel } from './collection-channel.ts';
import type { DefinedCollection, IndexValue } from './define-collection.ts';
import { isAnyOf, spanOf } from './index-range.ts';

/** The values of all fields of a unique index. The one value of an index on one field needs no list. */
export type UniqueValues<Values> = Values extends readonly [infer Only]
  ? NonNullable<Only> | readonly [NonNullable<Only>]
  : Values extends readonly [unknown, ...unknown[]]
    ? { readonly [At in keyof Values]: NonNullable<Values[At]> }
    : IndexValue | Values;

/** @throws StoreError BAD_REQUEST, KEY_INVALID */
export function getManyQuery(
  channel: CollectionChannel,
  given: Iterable<DocumentKey>,
): CollectionQuery & { readonly kind: 'get-many' } {
  const keys =
    isObject(given) && Symbol.iterator in given
      ? Array.from(given, (key) => channel.address(key).key)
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
  given: unknown,
): { readonly equal: readonly IndexValue[]; readonly limit: number } {
  const equal = (Array.isArray(given) ? given : [given]) as readonly IndexValue[];
  const { unique, on } = spanOf(defined, name, { equal }).index;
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
