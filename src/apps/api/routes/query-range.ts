/** Reads the part of an index that a query or a count selects. */

import { type TProperties, type TSchema, Type } from 'typebox';
import type { DefinedCollection, IndexValue } from '../../../client/collection/define-collection.ts';
import type { PlainObject } from '../../../client/collection/plain-objects.ts';
import {
  type AnyIndexRange,
  anyOf,
  indexOf,
  spanOf,
  enclosingSpan,
} from '../../../client/collection/queries/index-range.ts';
import { QUERY_RANGES_MAX } from '../../../core/machine/features/collection/collection-limits.ts';
import { errorMessage } from '../../../lib/base/errors.ts';
import { invalidBodyField } from '../../shared/input-validator.ts';
import { Problem } from '../../shared/problem.ts';
import { SCHEMA_ADVICE } from '../api-problem.ts';
import { optionalText, tagged } from '../field-schemas.ts';

export interface QueryRange {
  readonly index: string;
  /** Also has the other fields of the request, such as `limit`. */
  readonly range: AnyIndexRange;
}

interface QueryValue {
  readonly value: IndexValue;
  readonly pointer: string;
  /** Position of its field in the index. */
  readonly at: number;
}

const BOUNDS = ['gt', 'gte', 'lt', 'lte', 'startsWith', 'startsWithIgnoreCase'] as const;
const ADVICE = `${SCHEMA_ADVICE} Select several values like "anyOf":[["open","done"]].`;

/** Describes a value that an index holds. */
export const INDEX_VALUE: TSchema = Type.Union([
  Type.String(),
  Type.Number(),
  Type.Boolean(),
  Type.Null(),
  ...['$date', '$bytes', '$bigint', '$number'].map((tag) => tagged(tag)),
]);

/** Returns the fields of a range. Alternatives have a field of their own, so that a forwarded value cannot widen `equal`. */
export function rangeFields(value: TSchema): TProperties {
  const bound = (comparison: string): TSchema =>
    Type.Optional({ ...value, description: `The next field is ${comparison} this` });
  return {
    index: optionalText('By default, the key'),
    equal: Type.Optional(Type.Array(value, { description: 'Values of the first fields of the index' })),
    anyOf: Type.Optional(
      Type.Array(Type.Array(value, { maxItems: QUERY_RANGES_MAX }), {
        description: 'For each field after those of `equal`, a list of alternatives',
      }),
    ),
    gt: bound('greater than'),
    gte: bound('at least'),
    lt: bound('less than'),
    lte: bound('at most'),
    startsWith: optionalText('The next field starts with this'),
    startsWithIgnoreCase: optionalText('The next field starts with this, ignoring case and accents'),
  };
}

/**
 * @param fields - valid by `rangeFields`
 * @throws Problem `invalid`, StoreError BAD_REQUEST
 */
export function readRange(defined: DefinedCollection, fields: PlainObject): QueryRange {
  const {
    index = defined.key,
    equal = [],
    anyOf: lists = [],
    ...bounds
  } = fields as {
    readonly index?: string;
    readonly equal?: readonly IndexValue[];
    readonly anyOf?: readonly (readonly IndexValue[])[];
  } & Omit<AnyIndexRange, 'equal'>;
  const names = [defined.key, ...defined.indexes.map(({ name }) => name)];
  if (!names.includes(index)) throw invalidBodyField('/index', `must be one of ${names.join(', ')}`);
  const { on, collation } = indexOf(defined, index);
  if (bounds.startsWithIgnoreCase !== undefined && collation === 'binary')
    throw invalidBodyField('/startsWithIgnoreCase', 'needs an index that is not binary, so use startsWith');
  const range = { equal: [...equal, ...lists.map((list) => anyOf(...list))], ...bounds };
  const values = on.flatMap((_, at): readonly QueryValue[] => {
    if (at < equal.length) return [{ value: equal[at] ?? null, pointer: `/equal/${at}`, at }];
    if (at === range.equal.length)
      return BOUNDS.map((name) => ({ value: bounds[name] ?? null, pointer: `/${name}`, at }));
    const list = at - equal.length;
    return (lists[list] ?? []).map((value, item) => ({ value, pointer: `/anyOf/${list}/${item}`, at }));
  });
  const detail = whyInvalid(defined, index, range);
  if (detail !== undefined) {
    const isCause = ({ value, at }: QueryValue): boolean =>
      whyInvalid(defined, index, { equal: on.map((_, each) => (each === at ? value : null)) }) === detail;
    const { pointer = lists.length > 0 ? '/anyOf' : '/equal' } = values.find(isCause) ?? {};
    throw new Problem('invalid', detail, {
      advice: ADVICE,
      indexName: index,
      errors: [{ in: 'body', pointer, detail }],
    });
  }
  // Valid values may still leave an optional field open. That refusal has its own advice.
  spanOf(defined, index, range);
  return { index, range };
}

function whyInvalid(defined: DefinedCollection, index: string, range: AnyIndexRange): string | undefined {
  try {
    enclosingSpan(defined, index, range);
    return undefined;
  } catch (error) {
    return errorMessage(error);
  }
}
