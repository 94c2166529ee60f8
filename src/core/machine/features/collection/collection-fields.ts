/** Readers for the fields of collection requests. */

import { isObject, isRecord } from '../../../../lib/base/is-object.ts';
import { parseJsonOr } from '../../../../lib/base/parse-json.ts';
import { utf8Bytes } from '../../../../lib/base/utf8-bytes.ts';
import { type Field, field, withDefault } from '../../framework/field.ts';
import { malformed } from '../../framework/parse.ts';
import {
  COLLECTION_NAME_LENGTH_MAX,
  DOCUMENT_BYTES_MAX,
  DOCUMENT_DEPTH_MAX,
  DOCUMENT_KEY_BYTES_MAX,
  FIELD_PATH_LENGTH_MAX,
  INDEX_CONDITIONS_MAX,
  INDEX_FIELDS_MAX,
  INDEX_VALUES_BYTES_MAX,
  INDEXES_MAX,
  QUERY_RANGES_MAX,
  SHAPE_BYTES_MAX,
  SHAPE_DEPTH_MAX,
} from './collection-limits.ts';
import type {
  CollectionDefinition,
  DocumentKey,
  IndexDefinition,
  IndexSpan,
  ShapeKind,
} from './collection-types.ts';
import { encodeValue } from './index-keys.ts';

const NAME = { max: COLLECTION_NAME_LENGTH_MAX, pattern: /^[\w.:-]*$/, rule: 'letters, digits and _ . : -' };

/** The name of a collection or an index. */
export const collectionName: Field<string> = field.text({ ...NAME, min: 1 });

/** A name or its prefix, which may be empty. */
export const namePart: Field<string> = field.text(NAME);
export const fieldPath: Field<string> = field.text({ min: 1, max: FIELD_PATH_LENGTH_MAX });

const condition = field.object({ field: fieldPath, equals: field.text({ max: INDEX_VALUES_BYTES_MAX }) });
const index = {
  on: field.list(fieldPath, { max: INDEX_FIELDS_MAX }),
  unique: withDefault(field.boolean(), false),
  collation: withDefault(field.oneOf('alphabetical', 'caseless', 'binary'), 'alphabetical'),
  each: field.optional(fieldPath),
  missing: field.optional(field.oneOf('first', 'last')),
  where: field.optional(field.list(condition, { max: INDEX_CONDITIONS_MAX })),
};

/** The fields of an `IndexDefinition`. */
export const INDEX_FIELDS: { readonly [Name in keyof IndexDefinition]-?: Field<IndexDefinition[Name]> } = {
  name: collectionName,
  ...index,
};
const indexes = field.list(field.object(INDEX_FIELDS), { max: INDEXES_MAX });
const definitionFields = field.object({ key: fieldPath, indexes });

export const collectionDefinition: Field<CollectionDefinition> = {
  read(fields, name) {
    const definition = definitionFields.read(fields, name);
    const names = new Set([definition.key]);
    for (const each of definition.indexes) {
      if (each.on.length === 0) malformed(`the index ${each.name} must be on at least one field`);
      if (names.has(each.name))
        malformed(`the index ${each.name} is named like another index, or like the key`);
      names.add(each.name);
      if (each.each !== undefined && each.on.filter((path) => path === each.each).length !== 1)
        malformed(`the index ${each.name} must be on its list field exactly once`);
      for (const { field: path, equals } of each.where ?? [])
        if (encodeValue(parseJsonOr<unknown>(equals, undefined), 'binary') === undefined)
          malformed(`the index ${each.name} has a condition on ${path} with a value that no index can hold`);
    }
    return definition;
  },
};

const jsonText = field.text({ min: 2, max: DOCUMENT_BYTES_MAX });

export const documentText: Field<string> = {
  read(fields, name) {
    const text = jsonText.read(fields, name);
    const value = parseJsonOr<unknown>(text, undefined);
    if (!isRecord(value)) malformed(`${name} must be a JSON object`);
    // A tagged value, such as a map, adds up to three levels.
    if (isDeeperThan(value, 3 * DOCUMENT_DEPTH_MAX)) malformed(`${name} is nested too deeply`);
    return text;
  },
};

const shapeJson = field.text({ min: 2, max: SHAPE_BYTES_MAX });
const SHAPE_KINDS: Readonly<Record<ShapeKind, true>> = {
  text: true,
  number: true,
  integer: true,
  bigint: true,
  boolean: true,
  date: true,
  bytes: true,
  list: true,
  set: true,
  map: true,
  object: true,
  null: true,
  absent: true,
  any: true,
};

/** A `Shape` as JSON. Tools rely on its form. */
export const shapeText: Field<string> = {
  read(fields, name) {
    const text = shapeJson.read(fields, name);
    return isShape(parseJsonOr<unknown>(text, undefined), 0) ? text : malformed(`${name} must be a shape`);
  },
};

export const documentKey: Field<DocumentKey> = {
  read(fields, name) {
    const value = fields.any(name);
    if (isDocumentKey(value)) return value === 0 ? 0 : value;
    return malformed(
      `${name} must be a number, or text of 1 to ${DOCUMENT_KEY_BYTES_MAX} bytes`,
      'KEY_INVALID',
    );
  },
};

const bound = field.key({ min: 0, max: 2 * (INDEX_VALUES_BYTES_MAX + 2 * DOCUMENT_KEY_BYTES_MAX) });

/** The fields of an `IndexSpan`. */
export const indexSpan: { readonly [Name in keyof IndexSpan]-?: Field<IndexSpan[Name]> } = {
  collection: collectionName,
  index: field.object({ name: namePart, ...index }),
  from: bound,
  to: bound,
  prefixes: field.optional(field.list(bound, { max: QUERY_RANGES_MAX })),
};

export const finiteNumber: Field<number> = {
  read(fields, name) {
    const value = fields.any(name);
    return typeof value === 'number' && Number.isFinite(value)
      ? value + 0
      : malformed(`${name} must be a finite number`);
  },
};

/** Whether a value can be a primary key: a finite number, or text that is well-formed, not empty and not too long. */
export function isDocumentKey(key: unknown): key is DocumentKey {
  if (typeof key !== 'string') return Number.isFinite(key);
  return key !== '' && utf8Bytes(key) <= DOCUMENT_KEY_BYTES_MAX && key.isWellFormed();
}

function isShape(shape: unknown, depth: number): boolean {
  if (!Array.isArray(shape) || depth > SHAPE_DEPTH_MAX) return false;
  return shape.every((variant: unknown) => {
    if (!isRecord(variant)) return false;
    const { kind, values = [], fields = {}, items } = variant;
    if (typeof kind !== 'string' || !Object.hasOwn(SHAPE_KINDS, kind) || !isRecord(fields)) return false;
    if (!Array.isArray(values) || values.some((value) => typeof value !== 'string')) return false;
    return [...Object.values(fields), ...(items === undefined ? [] : [items])].every((inner) =>
      isShape(inner, depth + 1),
    );
  });
}

/** Whether objects and arrays are nested more than `depthMax` levels deep. */
function isDeeperThan(value: unknown, depthMax: number): boolean {
  if (!isObject(value)) return false;
  return depthMax === 0 || Object.values(value).some((inner) => isDeeperThan(inner, depthMax - 1));
}
