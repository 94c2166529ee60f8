/**
 * Derives SQL types from stored values. DuckDB's `from_json` rounds or nulls a value that does not fit the type that it is given,
 * so a type is chosen only after every value has been seen.
 */

import { declaredNames, fieldShape, itemShape, kindOf } from '../client/collection/shape/check-shape.ts';
import type { Shape, ShapeKind } from '../core/machine/features/collection/collection-types.ts';
import type { JsonObject } from '../core/machine/features/collection/document-json.ts';
import { parseDate } from '../lib/codec/iso-date.ts';
import { quoteName, quoteText } from './statement.ts';

/** How to load the values of a field. */
export interface Conversion {
  /** The SQL type of the result. */
  readonly type: string;
  /** The structure by which `from_json` reads a value. */
  readonly read: unknown;
  /** Returns the SQL that converts what was read; absent if that has the type already. */
  readonly convert?: (value: string) => string;
}

/** An object with more fields has data as its keys, and stays JSON. */
const STRUCT_FIELDS_MAX = 200;

/** The kinds of value in the order of a union's members, with the SQL that recognizes each in JSON. */
const KINDS = {
  number: (json: string) =>
    `json_type(${json}) IN ('BIGINT', 'UBIGINT', 'DOUBLE') OR ${isTagged(json, '$number')}`,
  bigint: (json: string) => isTagged(json, '$bigint'),
  text: (json: string) => `json_type(${json}) = 'VARCHAR'`,
  boolean: (json: string) => `json_type(${json}) = 'BOOLEAN'`,
  date: (json: string) => isTagged(json, '$date'),
  bytes: (json: string) => isTagged(json, '$bytes'),
  list: (json: string) => `json_type(${json}) = 'ARRAY'`,
  set: (json: string) => isTagged(json, '$set'),
  map: (json: string) => isTagged(json, '$map'),
  object: (json: string) => `json_type(${json}) = 'OBJECT'`,
} as const;

type Kind = keyof typeof KINDS;

/** The contents of tagged values that their SQL types hold exactly. */
const CONTENTS: Partial<Record<Kind, RegExp>> = {
  number: /^(?:NaN|-?Infinity)$/,
  bigint: /^-?\d{1,38}$/,
  bytes: /^[A-Za-z\d+/]*={0,2}$/,
  date: /^(?:\d{4}|[+-]\d{6})-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d{1,6})?(?:Z|[+-]\d\d:\d\d)$/,
};

const AS_JSON: Conversion = { type: 'JSON', read: 'JSON' };

/** Collects the kinds of the values at one path of a collection's documents. */
export class ColumnType {
  readonly fields: Map<string, ColumnType> = new Map();
  readonly #kinds = new Set<ShapeKind>();
  /** Kinds with a value that their SQL type cannot hold, such as an invalid date. They stay JSON. */
  readonly #inexact = new Set<ShapeKind>();
  readonly #items: { list?: ColumnType; set?: ColumnType } = {};
  #numbers: 'integers' | 'finite' | 'any' = 'integers';

  /** Adds a value of typed JSON. */
  add(json: unknown): void {
    if (json === null) return;
    const kind = kindOf(json);
    this.#kinds.add(kind);
    if (typeof json === 'number') {
      if (this.#numbers === 'integers' && !Number.isSafeInteger(json)) this.#numbers = 'finite';
    } else if (Array.isArray(json)) this.#addItems('list', json);
    else if (
      typeof json === 'object' &&
      !this.#inexact.has(kind) &&
      !this.#addObject(kind, json as JsonObject)
    )
      this.#inexact.add(kind);
  }

  addFields(object: JsonObject): void {
    for (const name in object) this.field(name).add(object[name]);
  }

  field(name: string): ColumnType {
    let field = this.fields.get(name);
    if (field === undefined) this.fields.set(name, (field = new ColumnType()));
    return field;
  }

  /** Adds the fields that a shape declares. Where no document has a value, its kind counts if it has only one. */
  declare(shape: Shape): void {
    const declared = new Set(shape.map(({ kind }) => (kind === 'integer' ? 'number' : kind)));
    for (const kind of ['null', 'absent'] as const) declared.delete(kind);
    const [only = 'any'] = declared;
    if (this.#kinds.size === 0 && declared.size === 1 && only !== 'any') this.#kinds.add(only);
    for (const name of declaredNames(shape)) this.field(name).declare(fieldShape(shape, name));
    for (const kind of ['list', 'set'] as const)
      if (declared.has(kind)) (this.#items[kind] ??= new ColumnType()).declare(itemShape(shape));
  }

  /** Returns the paths that have values of several kinds. */
  mixedPaths(path: string): readonly string[] {
    if (this.#kinds.size > 1) return [path];
    if (this.#inexact.size > 0) return [];
    return [
      ...Object.values(this.#items).flatMap((items) => items.mixedPaths(`${path}[]`)),
      ...[...this.fields].flatMap(([name, field]) => field.mixedPaths(`${path}.${name}`)),
    ];
  }

  /** Values of several kinds become a UNION, since DuckDB compares JSON and VARIANT values after casts that round. */
  conversion(depth: number = 0): Conversion {
    const members = (Object.keys(KINDS) as Kind[])
      .filter((kind) => this.#kinds.has(kind))
      .map((kind) => ({
        kind,
        ...(this.#inexact.has(kind) ? AS_JSON : this.#conversionOf(kind, depth + 1)),
      }));
    if (members.length < 2) return members[0] ?? { type: '"NULL"', read: 'JSON', convert: () => 'NULL' };
    const type = `UNION(${members.map((member) => `"${member.kind}" ${member.type}`).join()})`;
    const convert = (json: string): string => {
      const cases = members.map(({ kind, ...member }) => {
        const value = convertJson(json, member, `m${depth}`);
        return `WHEN ${KINDS[kind](json)} THEN union_value("${kind}" := ${value})::${type}`;
      });
      return `CASE ${cases.join(' ')} END`;
    };
    return { type, read: 'JSON', convert };
  }

  #conversionOf(kind: Kind, depth: number): Conversion {
    switch (kind) {
      case 'number':
        if (this.#numbers !== 'any') return asType(this.#numbers === 'integers' ? 'BIGINT' : 'DOUBLE');
        return {
          ...AS_JSON,
          type: 'DOUBLE',
          convert: (json) => `coalesce(${json}->>'/$number', ${json}->>'$')::DOUBLE`,
        };
      // Unlike HUGEINT, which is also the type of a sum of integers, this type tells a result that it is a bigint.
      case 'bigint':
        return tagged('$bigint', {
          ...asType('VARCHAR'),
          type: 'DECIMAL(38, 0)',
          convert: (text) => `${text}::DECIMAL(38, 0)`,
        });
      case 'text':
        return asType('VARCHAR');
      case 'boolean':
        return asType('BOOLEAN');
      case 'date':
        return tagged('$date', {
          type: 'TIMESTAMPTZ',
          read: 'VARCHAR',
          convert: (text) => `ltrim(${text}, '+')::TIMESTAMPTZ`,
        });
      case 'bytes':
        return tagged('$bytes', { type: 'BLOB', read: 'VARCHAR', convert: (text) => `from_base64(${text})` });
      case 'list':
        return asList(this.#items.list, depth);
      case 'set':
        return tagged('$set', asList(this.#items.set, depth));
      case 'map':
        return AS_JSON;
      case 'object':
        return this.fields.size === 0 || unusableNames(this.fields).size > 0
          ? AS_JSON
          : asStruct(this.fields, depth);
    }
  }

  /** Returns false if the kind's SQL type cannot hold the value. */
  #addObject(kind: ShapeKind, object: JsonObject): boolean {
    if (kind === 'object') {
      this.addFields(object);
      // A single field `$object` is an escape, and DuckDB's binding loses a field `__proto__`.
      return (
        this.fields.size <= STRUCT_FIELDS_MAX && !this.fields.has('$object') && !this.fields.has('__proto__')
      );
    }
    const content = object[`$${kind}`];
    if (kind === 'number') this.#numbers = 'any';
    if (kind === 'set' && Array.isArray(content)) {
      this.#addItems('set', content);
      return true;
    }
    if (typeof content !== 'string' || CONTENTS[kind as Kind]?.test(content) !== true) return false;
    return kind === 'bytes'
      ? content.length % 4 === 0
      : kind !== 'date' || !Number.isNaN(parseDate(content).getTime());
  }

  #addItems(kind: 'list' | 'set', values: readonly unknown[]): void {
    const items = (this.#items[kind] ??= new ColumnType());
    for (const value of values) items.add(value);
  }
}

/** Returns the names that SQL cannot use: it ignores case, and has no name that is empty or contains NUL. */
export function unusableNames(fields: ReadonlyMap<string, unknown>): ReadonlySet<string> {
  const counts = new Map<string, number>();
  for (const name of fields.keys()) counts.set(name.toLowerCase(), (counts.get(name.toLowerCase()) ?? 0) + 1);
  return new Set(
    [...fields.keys()].filter(
      (name) => name === '' || name.includes('\0') || counts.get(name.toLowerCase()) !== 1,
    ),
  );
}

/** Returns the SQL that converts a value of type JSON. `variable` lets it parse the value only once. */
export function convertJson(json: string, { read, convert }: Conversion, variable: string): string {
  const parsed = `from_json(${json}, ${quoteText(JSON.stringify(read))})`;
  return convert === undefined
    ? parsed
    : `list_transform([${parsed}], lambda ${variable}: ${convert(variable)})[1]`;
}

function asType(type: string): Conversion {
  return { type, read: type };
}

function tagged(tag: string, { type, read, convert = String }: Conversion): Conversion {
  return { type, read: { [tag]: read }, convert: (value) => convert(`${value}."${tag}"`) };
}

function asList(items: ColumnType | undefined, depth: number): Conversion {
  const { type, read, convert } = (items ?? new ColumnType()).conversion(depth);
  const item = `i${depth}`;
  return {
    type: `${type}[]`,
    read: [read],
    ...(convert && { convert: (list) => `list_transform(${list}, lambda ${item}: ${convert(item)})` }),
  };
}

function asStruct(fields: ReadonlyMap<string, ColumnType>, depth: number): Conversion {
  const all = Array.from(fields, ([name, field]) => ({ name, ...field.conversion(depth) }));
  const pack = (struct: string): string => {
    const packed = all.map(
      ({ name, convert = String }) => `${quoteName(name)}: ${convert(`${struct}.${quoteName(name)}`)}`,
    );
    return `CASE WHEN ${struct} IS NOT NULL THEN {${packed.join()}} END`;
  };
  return {
    type: `STRUCT(${all.map(({ name, type }) => `${quoteName(name)} ${type}`).join()})`,
    read: Object.fromEntries(all.map(({ name, read }) => [name, read])),
    ...(all.some(({ convert }) => convert !== undefined) && { convert: pack }),
  };
}

function isTagged(json: string, tag: string): string {
  return `json_keys(${json}) = ['${tag}']`;
}
