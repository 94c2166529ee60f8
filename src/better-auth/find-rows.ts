/** Evaluates the conditions of better-auth. Unless an index covers all of them, it only narrows the rows that are checked. */

import type { CleanedWhere } from 'better-auth/adapters';
import type { UntypedCollection } from '../client/collection/collections-client.ts';
import type { IndexValue } from '../client/collection/define-collection.ts';
import { anyOf } from '../client/collection/queries/index-range.ts';
import type { TransactionCollection } from '../client/collection/transaction-collection.ts';
import { isDocumentKey } from '../core/machine/features/collection/collection-fields.ts';
import {
  INDEX_VALUES_BYTES_MAX,
  PAGE_DOCUMENTS_MAX,
  QUERY_RANGES_MAX,
} from '../core/machine/features/collection/collection-limits.ts';
import { encodeValue } from '../core/machine/features/collection/index-keys.ts';
import { unreachable } from '../lib/base/assert.ts';
import { unlessCode } from '../lib/base/unless-code.ts';
import { warnOnce } from '../lib/process/warn-once.ts';
import type { AuthTable, Row } from './auth-tables.ts';

type Reader = Pick<TransactionCollection<UntypedCollection>, 'getMany' | 'scan' | 'query'>;
type Defined = AuthTable['defined'];

/** Number of rows after which a lookup without an index causes a warning. */
const UNINDEXED_ROWS_MAX = 1_000;

interface FindOptions {
  readonly offset: number;
  readonly limit: number;
}

/** The codes with which a limit refuses an offset or a long `anyOf`. */
const REFUSALS = ['BAD_REQUEST', 'FRAME_TOO_LARGE', 'VALUE_TOO_LARGE'] as const;
/** Number of values in an `anyOf` after a longer one was refused. */
const SHORT_LIST_VALUES = 32;

/** Returns rows that satisfy all conditions with `AND`, and one of those with `OR`. */
export async function findRows(
  reader: Reader,
  defined: Defined,
  where: readonly CleanedWhere[],
  { offset, limit }: FindOptions,
): Promise<Row[]> {
  const scan = async (ranges: number): Promise<Row[]> =>
    (await scanRows(reader, defined, where, offset + limit, ranges)).slice(offset);
  const isPage = offset > 0 && where.every(({ connector, field }) => connector !== 'OR' && field !== 'id');
  const { name, lists } = bestIndex(defined, isPage ? where : []);
  if (isPage && lists.length === where.length && (lists[0]?.length ?? 0) <= QUERY_RANGES_MAX) {
    const equal = lists.map((values) => anyOf(...values));
    const page = await unlessCode(reader.query(name, { equal, offset, limit }), ...REFUSALS);
    if (page !== undefined) return page.documents as Row[];
  }
  // The number of ranges decides the order of the rows, so it must not depend on the offset.
  return (await unlessCode(scan(QUERY_RANGES_MAX), ...REFUSALS)) ?? scan(SHORT_LIST_VALUES);
}

async function scanRows(
  reader: Reader,
  defined: Defined,
  where: readonly CleanedWhere[],
  limit: number,
  rangesMax: number,
): Promise<Row[]> {
  const all = where.filter(({ connector }) => connector !== 'OR');
  const some = where.filter(({ connector }) => connector === 'OR');
  const indexed = readByIndex(reader, defined, all, rangesMax);
  const rows: Row[] = [];
  let count = 0;
  for (const source of indexed ?? [reader.scan()])
    for await (const row of (await source) as AsyncIterable<Row | undefined>) {
      if (rows.length >= limit) return rows;
      if (++count === UNINDEXED_ROWS_MAX && indexed === undefined && where.length > 0) warn(defined, where);
      const holds = (condition: CleanedWhere): boolean => satisfies(row?.[condition.field], condition);
      if (row !== undefined && all.every(holds) && (some.length === 0 || some.some(holds))) rows.push(row);
    }
  return rows;
}

/** Returns reads that together have every row that satisfies the conditions; undefined if no index helps. */
function readByIndex(
  reader: Reader,
  defined: Defined,
  conditions: readonly CleanedWhere[],
  rangesMax: number,
): Iterable<unknown> | undefined {
  const byKey = findCondition(conditions, 'id', ['eq', 'in']);
  if (byKey !== undefined)
    return inGroups(valuesOf(byKey).filter(isDocumentKey), PAGE_DOCUMENTS_MAX, (keys) =>
      reader.getMany(keys),
    );
  const best = bestIndex(defined, conditions);
  const [first, ...rest] = best.lists;
  if (first !== undefined)
    return inGroups(rest.some((values) => values.length === 0) ? [] : first, rangesMax, (values) =>
      reader.scan(best.name, { equal: [anyOf(...values), ...rest.flat()] }),
    );
  for (const { name, on } of defined.indexes) {
    const { operator = '', value } = findCondition(conditions, on[0], ['lt', 'lte', 'gt', 'gte']) ?? {};
    if (value !== null && isIndexValue(value)) return [reader.scan(name, { [operator]: value })];
  }
  return undefined;
}

/** Returns the index that covers the most conditions, and the values of its first fields; or else the key. */
function bestIndex(
  { indexes }: Defined,
  conditions: readonly CleanedWhere[],
): { readonly name: string; readonly lists: readonly IndexValue[][] } {
  const candidates = indexes.map(({ name, on, unique }) => {
    const given = on.map((field, at) => findCondition(conditions, field, at === 0 ? ['eq', 'in'] : ['eq']));
    const prefix = given.slice(0, [...given, undefined].indexOf(undefined)) as CleanedWhere[];
    return { name, prefix, rank: unique && prefix.length === on.length ? on.length + 100 : prefix.length };
  });
  const [best] = candidates.filter(({ rank }) => rank > 0).sort((one, other) => other.rank - one.rank);
  return { name: best?.name ?? 'id', lists: best?.prefix.map(valuesOf) ?? [] };
}

function findCondition(
  conditions: readonly CleanedWhere[],
  name: string | undefined,
  operators: readonly string[],
): CleanedWhere | undefined {
  return conditions.find(
    ({ field, operator = 'eq', mode }) =>
      field === name && mode !== 'insensitive' && operators.includes(operator),
  );
}

function* inGroups<Item>(items: readonly Item[], size: number, read: (group: Item[]) => unknown): Generator {
  for (let at = 0; at < items.length; at += size) yield read(items.slice(at, at + size));
}

/** Returns the distinct values of `eq` or `in` that an indexed field can have. */
function valuesOf({ operator, value }: CleanedWhere): IndexValue[] {
  const values = (operator === 'in' ? (value as unknown[]) : [value]).filter(isIndexValue);
  return [...new Map(values.map((each) => [comparable(each), each])).values()];
}

function isIndexValue(value: unknown): value is IndexValue {
  if (typeof value === 'string')
    return (
      value.length <= INDEX_VALUES_BYTES_MAX &&
      (encodeValue(value, 'binary')?.length ?? Infinity) <= INDEX_VALUES_BYTES_MAX
    );
  return value === null || typeof value === 'boolean' || Number.isFinite(comparable(value));
}

/** A missing field counts as null. A condition without a value matches nothing, so that it cannot widen a deletion. */
function satisfies(stored: unknown, { operator = 'eq', value, mode }: CleanedWhere): boolean {
  if (value === undefined) return false;
  const fold = (each: unknown): unknown =>
    typeof each === 'string' && mode === 'insensitive' ? each.toLowerCase() : comparable(each);
  const have = fold(stored ?? null);
  const want = fold(value);
  const isText = typeof have === 'string' && typeof want === 'string';
  const order = have === null || typeof have !== typeof want ? Number.NaN : compareValues(have, want);
  switch (operator) {
    case 'eq':
    case 'ne':
      return (have === want) === (operator === 'eq');
    case 'in':
    case 'not_in':
      return [value].flat().map(fold).includes(have) === (operator === 'in');
    case 'contains':
      return Array.isArray(have) ? have.map(fold).includes(want) : isText && have.includes(want);
    case 'starts_with':
      return isText && have.startsWith(want);
    case 'ends_with':
      return isText && have.endsWith(want);
    case 'lt':
    case 'lte':
      return order < 0 || (order === 0 && operator === 'lte');
    case 'gt':
    case 'gte':
      return order > 0 || (order === 0 && operator === 'gte');
    default:
      return unreachable(operator);
  }
}

/** Orders two values of a field as a binary index does: null first, and text by code point. */
export function compareValues(one: unknown, other: unknown): number {
  if ((one ?? null) === null || (other ?? null) === null)
    return Number((other ?? null) === null) - Number((one ?? null) === null);
  if (typeof one !== 'string' || typeof other !== 'string') return Number(one) - Number(other);
  return Buffer.compare(Buffer.from(one), Buffer.from(other));
}

function comparable(value: unknown): unknown {
  return value instanceof Date ? value.getTime() : value;
}

function warn({ name }: Defined, where: readonly CleanedWhere[]): void {
  const fields = where.map(({ field, operator }) => `${field} (${operator})`).join(', ');
  warnOnce(
    `better-auth searches all of ${name} by ${fields}. For exact lookups, declare the field with \`index: true\`.`,
    { code: 'KVORUM_FULL_SCAN' },
  );
}
