/** Translates the ranges of queries to positions in an index. */

import {
  INDEX_VALUES_BYTES_MAX,
  QUERY_RANGES_MAX,
} from '../../../core/machine/features/collection/collection-limits.ts';
import type {
  DocumentKey,
  IndexDefinition,
  IndexSpan,
} from '../../../core/machine/features/collection/collection-types.ts';
import {
  encodeIndexed,
  encodeKey,
  encodeTextPrefix,
  endOfIndex,
  INDEX_END,
  primaryIndex,
} from '../../../core/machine/features/collection/index-keys.ts';
import { prefixEnd } from '../../../core/records/records.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { isPlain, isRecord } from '../../../lib/base/is-object.ts';
import { describeType } from '../../../lib/base/require-argument.ts';
import { tryOr } from '../../../lib/base/try-or.ts';
import { toTypedJson } from '../../../lib/codec/typed-json.ts';
import { INDEXABLE_ADVICE } from '../collection-errors.ts';
import type { DefinedCollection, IndexValue } from '../define-collection.ts';
import { copyOf, ownValue, toJson } from '../plain-objects.ts';
import { describeShape, kindOf } from '../shape/shape-variants.ts';
import { findOpenField, omissionError, OPEN_FIELD, type OpenSpan, selectingFields } from './open-field.ts';

/** Bounds on the first field of an index that `equal` leaves open. They select only values of their own type. */
export interface ValueBounds<Value> {
  readonly gt?: NonNullable<Value> | undefined;
  readonly gte?: NonNullable<Value> | undefined;
  readonly lt?: NonNullable<Value> | undefined;
  readonly lte?: NonNullable<Value> | undefined;
  /** Selects text by its prefix, which it compares as `equal` does. */
  readonly startsWith?: ([Extract<Value, string>] extends [never] ? never : string) | undefined;
  /** Selects text by its prefix, and ignores case and accents. It needs an index that is not binary. */
  readonly startsWithIgnoreCase?: ([Extract<Value, string>] extends [never] ? never : string) | undefined;
}

/** Alternatives for one value of `equal`. Create it with `anyOf`. */
export interface AnyOf<Value> {
  readonly anyOf: readonly Value[];
}

/** Selects the documents that have any of these values, merged in the order of the index's following fields. */
export function anyOf<const Values extends readonly IndexValue[]>(...values: Values): AnyOf<Values[number]> {
  return { anyOf: values, [ANY_OF]: true } as AnyOf<Values[number]>;
}

/** Marks the results of `anyOf`, also those of another copy of this package. Parsed input cannot have a symbol. */
const ANY_OF = Symbol.for('kvorum.anyOf');

export function isAnyOf(value: unknown): value is AnyOf<IndexValue> {
  return isRecord(value) && ANY_OF in value;
}

/** Returns a range that later changes of its values do not affect. */
export function copyRange<Range extends AnyIndexRange>(range: Range): Range {
  // Any other object is not copied, since the write refuses it anyway.
  if (!isPlain(range)) return range;
  const copy: Record<string, unknown> = {};
  for (const name in range) copy[name] = copyOf(range[name]);
  if (Array.isArray(range.equal))
    copy['equal'] = range.equal.map((value: unknown) =>
      isAnyOf(value) ? anyOf(...copyOf(value.anyOf)) : copyOf(value),
    );
  return copy as Range;
}

/** A part of an index: `equal` has the values of its first fields, and the bounds apply to the next field. */
export type IndexRange<Values, Equal extends readonly unknown[] = readonly []> = Values extends readonly [
  infer Next,
  ...infer Rest,
]
  ? | ((Equal extends readonly [] ? { readonly equal?: Equal } : { readonly equal: Equal }) &
        ValueBounds<Next>)
    | IndexRange<Rest, readonly [...Equal, Next | AnyOf<Next>]>
  : Values extends readonly []
    ? { readonly equal: Equal } & ValueBounds<never>
    : AnyIndexRange;

/** A part of an index whose types are unknown. */
export interface AnyIndexRange extends ValueBounds<IndexValue> {
  readonly equal?: readonly (IndexValue | AnyOf<IndexValue>)[] | undefined;
}

export const RANGE_OPTIONS = {
  equal: true,
  gt: true,
  gte: true,
  lt: true,
  lte: true,
  startsWith: true,
  startsWithIgnoreCase: true,
} as const;

export const COUNT_ADVICE = 'To apply a filter, count the documents of `scan`.';
const LIST_ADVICE = 'An index on a list is queried by equality. Name the item, or several with anyOf().';
const ANY_OF_ADVICE = 'Select several values with anyOf(...values).';
const BINARY_ADVICE = 'Use `startsWith`, or an index of this field with the default collation.';
const TYPE_ADVICE = 'Convert the value, since the schema does not parse the values of a query.';

/**
 * Returns the positions that a range of an index selects; without an index, of the primary key. For `startsWith`, the
 * caller must also apply `prefixFilter`.
 *
 * @throws StoreError INDEX_UNKNOWN, BAD_REQUEST
 */
export function spanOf(
  collection: DefinedCollection,
  indexName: string | undefined,
  range: AnyIndexRange,
): OpenSpan {
  const span = enclosingSpan(collection, indexName, range);
  const { index } = span;
  if (index.on.length === 1 || collection.omitting?.includes(index.name) === true) return span;
  const open = findOpenField(index, range, (path) => collection.shape.mayBeMissing(path));
  if (open?.isCountable === false) throw omissionError(collection, index, open.path);
  return open === undefined ? span : { ...span, [OPEN_FIELD]: open.path };
}

/** Like `spanOf`, for a part of a range that `spanOf` has accepted. */
export function enclosingSpan(
  collection: DefinedCollection,
  indexName: string | undefined,
  range: AnyIndexRange,
): IndexSpan {
  const { equal = [] } = range;
  const values = new QueryValues(collection, indexName ?? collection.key);
  const { index } = values;
  if (!Array.isArray(equal))
    throw values.invalid(`needs a list for equal, with values of ${index.on.join(', ')}`);
  if (selectingFields(range) > index.on.length)
    throw values.invalid(`has more values than the index has fields (${index.on.join(', ')})`);
  if (index.each !== undefined && equal.length <= index.on.indexOf(index.each))
    throw values.invalid(`needs a value in equal for the list ${index.each}`, LIST_ADVICE);
  const prefixes = values.prefixes(equal);
  const { from, to } = values.bounds(range, equal.length);
  const [start = ''] = prefixes;
  if (prefixes.length === 1)
    return { collection: collection.name, index, from: start + from, to: start + to };
  return { collection: collection.name, index, from, to, prefixes };
}

/** Returns the span that has only the document with this key. */
export function keySpan({ name, key: keyField }: DefinedCollection, key: DocumentKey): IndexSpan {
  const from = encodeKey(key);
  return { collection: name, index: primaryIndex(keyField), from, to: `${from}\0` };
}

/**
 * Like `spanOf`, for a count.
 *
 * @throws StoreError BAD_REQUEST if the range could only be counted by reading it
 */
export function countedSpan(
  collection: DefinedCollection,
  indexName: string | undefined,
  range: AnyIndexRange,
): IndexSpan {
  const span = spanOf(collection, indexName, range);
  const { name, on, each } = span.index;
  const items = each === undefined ? [] : alternativesOf(range.equal?.[on.indexOf(each)]);
  if (items.length < 2 || span.prefixes === undefined) return span;
  const message = `count() of ${name} would count a document once for each of its ${each} in anyOf`;
  throw new StoreError('BAD_REQUEST', message, { advice: COUNT_ADVICE, indexName: name });
}

/**
 * Like `spanOf`, for `deleteMany` and `updateMany`.
 *
 * @throws StoreError BAD_REQUEST without the name of an index
 */
export function writtenSpan(
  collection: DefinedCollection,
  indexName: string,
  range: AnyIndexRange,
): IndexSpan {
  const span = spanOf(collection, indexName, range);
  if (typeof indexName !== 'string') {
    const advice = `For all documents, name the key field ${collection.key}.`;
    throw new StoreError('BAD_REQUEST', 'a write of many documents needs the name of an index', { advice });
  }
  return span;
}

/** Encodes and checks the values of one query. */
class QueryValues {
  readonly index: IndexDefinition;
  readonly #collection: DefinedCollection;
  readonly #name: string;

  constructor(collection: DefinedCollection, name: string) {
    this.index = indexOf(collection, name);
    this.#collection = collection;
    this.#name = name;
  }

  invalid(problem: string, advice?: string): StoreError {
    return new StoreError('BAD_REQUEST', `the query of ${this.#name} ${problem}`, {
      advice,
      indexName: this.#name,
    });
  }

  /** Returns the distinct encodings of `equal`, sorted. */
  prefixes(equal: readonly unknown[]): readonly string[] {
    let prefixes = [''];
    for (const [at, given] of equal.entries()) {
      const encoded = [...new Set(alternativesOf(given).map((value) => this.#encode(value, at)))].sort();
      if (prefixes.length * encoded.length > QUERY_RANGES_MAX) {
        const advice = 'Split the query, use a filter, or read keys with getMany().';
        throw this.invalid(`selects more than ${QUERY_RANGES_MAX} combinations of values with anyOf`, advice);
      }
      prefixes = prefixes.flatMap((start) => encoded.map((value) => start + value));
    }
    return prefixes;
  }

  /** Returns the positions that the bounds select, starting at this field of the index. */
  bounds(
    { gt, gte, lt, lte, startsWith, startsWithIgnoreCase }: AnyIndexRange,
    at: number,
  ): { readonly from: string; readonly to: string } {
    const end = endOfIndex(this.index);
    let from = '';
    let to = end;
    const narrow = (low: string, high: string): void => {
      if (low > from) from = low;
      if (high < to) to = high;
    };
    if (startsWithIgnoreCase !== undefined && this.index.collation === 'binary')
      throw this.invalid('cannot ignore case, since it sorts text by code point', BINARY_ADVICE);
    for (const [bound, text] of Object.entries({ startsWith, startsWithIgnoreCase })) {
      if (text === undefined) continue;
      if (typeof text !== 'string') throw this.invalid(`needs text for ${bound}`);
      this.#requireKind(text, at);
      const prefix = encodeTextPrefix(text, this.index.collation);
      narrow(prefix, endOf(prefix));
    }
    for (const [bound, value] of Object.entries({ gt, gte, lt, lte })) {
      if (value === undefined) continue;
      if (value === null)
        throw this.invalid(`has null for ${bound}`, 'Select null with `equal`. Any bound excludes it.');
      const encoded = this.#encode(value, at);
      const edge = bound === 'gt' || bound === 'lte' ? encoded + end : encoded;
      const type = encoded.charAt(0);
      if (bound.startsWith('g')) narrow(edge, endOf(type));
      else narrow(type, edge);
    }
    return { from, to: to < from ? from : to };
  }

  #encode(value: unknown, at: number): string {
    const field = this.index.on[at] ?? '';
    const encoded = encodeIndexed(JSON.parse(tryOr(() => toTypedJson(value), '') || '{}'), this.index);
    if (encoded === undefined) {
      const isList = Array.isArray(value) || Array.isArray(ownValue(value, 'anyOf'));
      const advice = isList ? ANY_OF_ADVICE : INDEXABLE_ADVICE;
      throw this.invalid(`has an invalid value of ${field}`, advice);
    }
    if (encoded.length > INDEX_VALUES_BYTES_MAX)
      throw this.invalid(`has a value of ${field} of more than ${INDEX_VALUES_BYTES_MAX} bytes`);
    this.#requireKind(value, at);
    return encoded;
  }

  #requireKind(value: unknown, at: number): void {
    const field = this.index.on[at] ?? '';
    const expected = this.#collection.shape.expectedKinds(field, value, {
      isItem: field === this.index.each,
    });
    if (expected !== undefined)
      throw this.invalid(
        `needs ${describeShape(expected)} for ${field}, not ${kindOf(toJson(value))}`,
        TYPE_ADVICE,
      );
  }
}

function alternativesOf(value: unknown): readonly unknown[] {
  return isAnyOf(value) ? value.anyOf : [value];
}

/** @throws StoreError INDEX_UNKNOWN */
export function indexOf(collection: DefinedCollection, name: string): IndexDefinition {
  if (name === collection.key) return primaryIndex(name);
  const index = collection.indexes.find((each) => each.name === name);
  if (index !== undefined) return index;
  const names = [collection.key, ...collection.indexes.map((each) => each.name)].join(', ');
  const message = `${JSON.stringify(collection.name)} has no index ${tryOr(() => JSON.stringify(name), describeType(name))}`;
  throw new StoreError('INDEX_UNKNOWN', message, { advice: `Its indexes are ${names}.`, indexName: name });
}

function endOf(prefix: string): string {
  return prefixEnd(prefix) ?? INDEX_END;
}
