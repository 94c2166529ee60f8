/** Random documents, indexes and queries of a collection, and the same in SQL, on a table `docs (id, doc jsonb)`. */

import * as fc from 'fast-check';
import { type AnyIndexRange, anyOf } from '../../../../src/client/collection/queries/index-range.ts';
import type { Collation } from '../../../../src/core/machine/features/collection/collection-types.ts';

type Value = string | number | null;
type Field = 'team' | 'status' | 'due' | 'n' | 'tags' | 'email' | 'id';

export interface Index {
  readonly on: readonly Field[];
  readonly collation: Collation;
  readonly missing?: 'first' | 'last';
  /** Whether it has only the documents with `hidden: false`. */
  readonly isPartial: boolean;
}

export interface Query {
  /** Position among the indexes; -1 for the primary key. */
  readonly index: number;
  /** For each of the first fields, its alternatives. */
  readonly equal: readonly (readonly Value[])[];
  readonly bounds: Readonly<Partial<Record<'gt' | 'gte' | 'lt' | 'lte', Value>>>;
  readonly reverse: boolean;
  /** Whether only the keys that are no multiple of three count. */
  readonly isFiltered: boolean;
}

export const id: fc.Arbitrary<number> = fc.integer({ min: 0, max: 59 });
const VALUES: Readonly<Record<Field, fc.Arbitrary<Value>>> = {
  id,
  team: fc.nat(1),
  status: fc.constantFrom('open', 'Open', 'OPEN', 'pending', 'op'),
  due: fc.option(fc.nat(5)),
  n: fc.integer({ min: -2, max: 2 }),
  tags: fc.constantFrom('a', 'A', 'b', 'c'),
  email: fc.option(fc.tuple(fc.constantFrom('e', 'E'), id).map((parts) => parts.join(''))),
};
const TEXTS: readonly Field[] = ['status', 'tags', 'email'];

export const document: fc.Arbitrary<{ readonly id: number; readonly [field: string]: unknown }> = fc.record(
  {
    ...VALUES,
    id,
    tags: fc.array(VALUES.tags, { maxLength: 4 }),
    hidden: fc.constantFrom(false, false, true),
  },
  { requiredKeys: ['id', 'team'], noNullPrototype: true },
);

export const index: fc.Arbitrary<Index> = fc.record(
  {
    on: fc.shuffledSubarray<Field>(['team', 'status', 'due', 'n', 'tags'], { minLength: 1, maxLength: 3 }),
    collation: fc.constantFrom('alphabetical', 'caseless', 'binary'),
    missing: fc.constantFrom('first', 'last'),
    isPartial: fc.constantFrom(false, false, true),
  },
  { requiredKeys: ['on', 'collation', 'isPartial'] },
);

const PRIMARY: Index = { on: ['id'], collation: 'binary', isPartial: false };

export function queryOf(indexes: readonly Index[]): fc.Arbitrary<Query> {
  return fc
    .tuple(fc.integer({ min: -1, max: indexes.length - 1 }), fc.nat(2), fc.boolean())
    .chain(([at, wanted, isBounded]) => {
      const { on } = indexes[at] ?? PRIMARY;
      const length = Math.min(on.length, Math.max(wanted, on.indexOf('tags') + 1));
      const bound =
        isBounded && length < on.length ? VALUES[on[length]!].filter((value) => value !== null) : undefined;
      const bounds: Record<string, fc.Arbitrary<Value>> = bound === undefined
        ? {}
        : { gt: bound, lte: bound, ...(wanted === 1 && { gte: bound, lt: bound }) };
      // With three values for each other field, this stays below 1,000 combinations.
      const extra = Array.from({ length: length > 1 ? 100 : 990 }, (_, each) =>
        TEXTS.includes(on[0]!) || on[0] === 'tags' ? `e${each}` : each,
      );
      const withLongList = ([lists, isLong]: [Value[][], boolean]) =>
        lists.map((list, position) => (isLong && position === 0 ? [...list, ...extra] : list));
      return fc.record({
        index: fc.constant(at),
        equal: fc
          .tuple(
            ...on.slice(0, length).map((field) =>
              fc.array(field === 'tags' ? fc.option(VALUES.tags) : VALUES[field], {
                maxLength: 3,
                minLength: at < 0 ? 0 : 1,
              }),
            ),
          )
          .chain((lists) => fc.tuple(fc.constant(lists), fc.constantFrom(false, false, false, true)))
          .map(withLongList),
        bounds: fc.record(bounds, { requiredKeys: [] }),
        reverse: fc.boolean(),
        isFiltered: fc.constantFrom(false, false, true),
      });
    });
}

/** Returns the name of a query's index, and its options. */
export function optionsOf({
  index: at,
  equal,
  bounds,
  reverse,
  isFiltered,
}: Query): readonly [string, AnyIndexRange & { readonly reverse: boolean }] {
  const filter = isFiltered && { filter: (row: { readonly id: number }) => row.id % 3 !== 0 };
  const values = equal.map((alternatives) =>
    alternatives.length === 1 ? (alternatives[0] ?? null) : anyOf(...alternatives),
  );
  return [at < 0 ? 'id' : `i${at}`, { equal: values, ...(bounds as AnyIndexRange), reverse, ...filter }];
}

const OPERATORS: Readonly<Record<string, string>> = { gt: '>', gte: '>=', lt: '<', lte: '<=' };

const column = (field: Field): string =>
  TEXTS.includes(field) ? `(doc->>'${field}')` : `(doc->>'${field}')::int`;

export function selectSql(indexes: readonly Index[], query: Query): string {
  const { on, collation, missing, isPartial } = indexes[query.index] ?? PRIMARY;

  const keysOf = (field: Field, value: string): readonly string[] => {
    if (!TEXTS.includes(field)) return [value];
    const [exact, lower] = [`${value} COLLATE "C"`, `lower(${value}) COLLATE "C"`];
    // Among the spellings of a word, the one in lower case comes first.
    return {
      binary: [exact],
      caseless: [lower],
      alphabetical: [lower, `${value} <> lower(${value})`, exact],
    }[collation];
  };
  const compare = (field: Field, left: string, operator: string, value: Value): string =>
    value === null
      ? `${left} IS NULL`
      : `ROW(${keysOf(field, left).join()}) ${operator} ROW(${keysOf(field, typeof value === 'string' ? `'${value}'::text` : String(value)).join()})`;
  const conditions = query.equal.map((alternatives, at) => {
    const field = on[at]!;
    const any = [
      'false',
      ...alternatives.map((value) => compare(field, field === 'tags' ? 'tag' : column(field), '=', value)),
    ].join(' OR ');
    if (field !== 'tags') return `(${any})`;
    // The outer join gives a missing or empty list one null.
    const join = missing === undefined ? 'JOIN' : 'LEFT JOIN';
    return `EXISTS (SELECT FROM (SELECT) one ${join} jsonb_array_elements_text(doc->'tags') tag ON true WHERE ${any})`;
  });
  const following = on.slice(query.equal.length);
  for (const [bound, value] of Object.entries(query.bounds))
    conditions.push(compare(following[0]!, column(following[0]!), OPERATORS[bound]!, value));
  if (missing === undefined) conditions.push(...on.map((field) => `doc ? '${field}'`));
  if (isPartial) conditions.push("doc->'hidden' = 'false'");
  if (query.isFiltered) conditions.push('id % 3 <> 0');
  const direction = `${query.reverse ? 'DESC' : 'ASC'} NULLS ${(missing === 'last') === query.reverse ? 'FIRST' : 'LAST'}`;
  const order = [...following.flatMap((field) => keysOf(field, column(field))), 'id'].map(
    (key) => `${key} ${direction}`,
  );
  return `SELECT doc FROM docs WHERE ${['true', ...conditions].join(' AND ')} ORDER BY ${order.join()}`;
}

export function uniqueSql({ collation, isPartial }: Pick<Index, 'collation' | 'isPartial'>): string {
  const email = collation === 'caseless' ? "lower(doc->>'email')" : "(doc->>'email')";
  return `CREATE UNIQUE INDEX ON docs (${email})${isPartial ? " WHERE doc->'hidden' = 'false'" : ''}`;
}
