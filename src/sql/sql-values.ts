/** Converts parameters to DuckDB's values, and its results to the values of documents. */

import { types } from 'node:util';
import type * as DuckDB from '@duckdb/node-api';
import { fromTypedJson } from '../lib/codec/typed-json.ts';
import { invalidSql } from './statement.ts';

/** The module `@duckdb/node-api`, which is loaded only when it is used. */
export type DuckDBModule = typeof DuckDB;

/** Number of decimal digits that every JavaScript number holds exactly. */
const EXACT_DIGITS = 15;

/**
 * Returns a parameter with its SQL type.
 *
 * @throws StoreError BAD_REQUEST
 */
export function toParameter(
  duckdb: DuckDBModule,
  value: unknown,
  name: string,
): readonly [DuckDB.DuckDBValue, DuckDB.DuckDBType] {
  if (value === null) return [value, duckdb.SQLNULL];
  if (typeof value === 'string') return [value, duckdb.VARCHAR];
  if (typeof value === 'boolean') return [value, duckdb.BOOLEAN];
  if (typeof value === 'number') {
    if (!Number.isSafeInteger(value)) return [value, duckdb.DOUBLE];
    return value === (value | 0) ? [value, duckdb.INTEGER] : [BigInt(value), duckdb.BIGINT];
  }
  if (typeof value === 'bigint' && /^-?\d{1,38}$/.test(String(value)))
    return [duckdb.decimalValue(value, 38, 0), duckdb.DECIMAL(38, 0)];
  if (types.isDate(value) && !Number.isNaN(value.getTime()))
    return [duckdb.timestampTZValue(BigInt(value.getTime()) * 1_000n), duckdb.TIMESTAMPTZ];
  if (types.isUint8Array(value)) return [duckdb.blobValue(value), duckdb.BLOB];
  if (Array.isArray(value)) {
    const items = value.map((item) => toParameter(duckdb, item, name));
    const found = new Map(
      items.flatMap(([item, type]) => (item === null ? [] : [[String(type), type] as const])),
    );
    if (found.size > 1 && value.every((item) => item === null || typeof item === 'number'))
      return [duckdb.listValue(value), duckdb.LIST(duckdb.DOUBLE)];
    const [type = duckdb.SQLNULL] = found.values();
    if (found.size <= 1) return [duckdb.listValue(items.map(([item]) => item)), duckdb.LIST(type)];
  }
  throw invalidSql(
    `the parameter ${name} has no SQL type`,
    'Pass null, text, a number, a bigint, a boolean, a valid date, bytes, or a list of one of these.',
  );
}

/** Converts a value of a result. It never rounds: what no JavaScript type holds exactly becomes text. */
export function fromResult(
  duckdb: DuckDBModule,
  value: DuckDB.DuckDBValue,
  type: DuckDB.DuckDBType,
): unknown {
  if (typeof value === 'bigint') return Number.isSafeInteger(Number(value)) ? Number(value) : value;
  if (typeof value === 'string' && type.alias === 'JSON') return fromTypedJson(value);
  if (value === null || typeof value !== 'object') return value;
  const inner = (item: DuckDB.DuckDBValue | undefined, itemType: DuckDB.DuckDBType): unknown =>
    fromResult(duckdb, item ?? null, itemType);
  if (type instanceof duckdb.DuckDBListType || type instanceof duckdb.DuckDBArrayType)
    return (value as DuckDB.DuckDBListValue).items.map((item) => inner(item, type.valueType));
  if (type instanceof duckdb.DuckDBStructType) {
    if (value instanceof duckdb.DuckDBTupleValue)
      return type.entryTypes.map((each, at) => inner(value.items[at], each));
    const { entries } = value as DuckDB.DuckDBStructValue;
    return Object.fromEntries(
      type.entryNames.map((name) => [name, inner(entries[name], type.typeForEntry(name))]),
    );
  }
  if (value instanceof duckdb.DuckDBMapValue && type instanceof duckdb.DuckDBMapType)
    return new Map(
      value.entries.map((each) => [inner(each.key, type.keyType), inner(each.value, type.valueType)]),
    );
  if (value instanceof duckdb.DuckDBUnionValue && type instanceof duckdb.DuckDBUnionType)
    return inner(value.value, type.memberTypeForTag(value.tag));
  if (value instanceof duckdb.DuckDBBlobValue) return new Uint8Array(value.bytes);
  if (value instanceof duckdb.DuckDBDecimalValue) {
    if (value.width === 38 && value.scale === 0) return value.value;
    const digits = String(value.value).replaceAll(/^-|0+$/g, '');
    return digits.length <= EXACT_DIGITS ? Number(String(value)) : String(value);
  }
  if (value instanceof duckdb.DuckDBTimestampTZValue || value instanceof duckdb.DuckDBTimestampValue) {
    const date = new Date(Number(value.micros / 1_000n));
    if (!Number.isNaN(date.getTime())) return date;
  }
  return String(value);
}
