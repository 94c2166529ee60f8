/**
 * Reads shapes. A shape describes the values that a schema allows as plain data, for tools that do not have the schema. It is
 * a list of variants, of which a value must match one. `z.object({ age: z.number().optional() })` has this shape:
 *
 * ```ts
 * [{ kind: 'object', fields: { age: [{ kind: 'number' }, { kind: 'absent' }] } }]
 * ```
 *
 * The variant `absent` means that a field may be missing. `ANY` allows every value, and the empty shape allows none, as for a
 * field that the schema does not have. Values are typed JSON as `JSON.parse` returns it: a date is `{ $date: … }`.
 */

import type {
  Shape,
  ShapeKind,
  ShapeVariant,
} from '../../../core/machine/features/collection/collection-types.ts';
import { fieldsOf } from '../../../core/machine/features/collection/document-json.ts';
import { isRecord } from '../../../lib/base/is-object.ts';

export const ANY: Shape = [{ kind: 'any' }];
export const UNKNOWN: Shape = [{ kind: 'any', isUnknown: true }];
/** The result of a function of the schema. */
export const TRANSFORMED: Shape = [{ kind: 'any', isUnknown: true, isTransformed: true }];

/** Maximum number of alternatives that a message lists. */
const ALTERNATIVES_SHOWN_MAX = 12;

const TAGGED_KINDS: Readonly<Record<string, ShapeKind>> = {
  $date: 'date',
  $bytes: 'bytes',
  $bigint: 'bigint',
  $number: 'number',
  $map: 'map',
  $set: 'set',
};

/** Whether a shape has the kind of a value, and the value itself if it lists values. It ignores the value's parts. */
export function accepts(shape: Shape, json: unknown): boolean {
  const kind = kindOf(json);
  const matchesKind = (variant: ShapeVariant): boolean =>
    variant.kind === kind || variant.kind === 'any' || (variant.kind === 'integer' && Number.isInteger(json));
  return shape.some(
    (variant) => matchesKind(variant) && variant.values?.includes(JSON.stringify(json)) !== false,
  );
}

export function hasKind(shape: Shape, kind: ShapeKind): boolean {
  return shape.some((variant) => variant.kind === kind);
}

export function isAny(shape: Shape): boolean {
  return hasKind(shape, 'any');
}

export function isNumeric({ kind }: ShapeVariant): boolean {
  return kind === 'number' || kind === 'integer';
}

/** Whether a variant of a shape, or of one of its fields or items, meets a condition. */
export function hasPart(shape: Shape, meets: (variant: ShapeVariant) => boolean | undefined): boolean {
  return shape.some(
    (variant) =>
      meets(variant) === true ||
      [variant.items ?? [], ...Object.values(variant.fields ?? {})].some((part) => hasPart(part, meets)),
  );
}

export function hasTransformedPart(shape: Shape): boolean {
  return hasPart(shape, ({ isTransformed }) => isTransformed);
}

/** Whether a shape has a part in which the schema may add fields unseen, such as a tuple or a transformed object. */
export function hasUnknownPart(shape: Shape): boolean {
  return hasPart(shape, ({ kind, isUnknown, isTransformed, fields, items }) => {
    return kind === 'any' || (isUnknown ?? (isTransformed && (fields ?? items) !== undefined));
  });
}

/**
 * Returns the shape of a field: the union of its shapes in all object variants. For `{ a: text } | { b: number }`, the field `a`
 * is `text | absent`, since the second variant lacks it, and the field `c` has the empty shape.
 */
export function fieldShape(shape: Shape, name: string): Shape {
  if (isAny(shape)) return ANY;
  const objects = shape.filter(({ kind }) => kind === 'object');
  // An object's `items` is the shape of its undeclared fields, as in a record.
  const found = objects.flatMap(({ fields = {}, items = [] }) =>
    Object.hasOwn(fields, name) ? (fields[name] ?? []) : items,
  );
  const isDeclaredByAll = objects.every(({ fields = {} }) => Object.hasOwn(fields, name));
  return found.length === 0 || isDeclaredByAll ? found : [...found, { kind: 'absent' }];
}

/**
 * Returns the objects of a shape that can accept a value, judging by the kinds and literals of its fields.
 *
 * @param fields - the value as typed JSON
 */
export function objectsFor(shape: Shape, fields: Readonly<Record<string, unknown>>): Shape {
  const objects = shape.filter(({ kind }) => kind === 'object');
  const fits = (variant: ShapeVariant): boolean =>
    Object.entries(variant.fields ?? {}).every(([name, field]) =>
      Object.hasOwn(fields, name) ? accepts(field, fields[name]) : hasKind(field, 'absent'),
    );
  return objects.length > 1 ? objects.filter(fits) : objects;
}

/** Whether a shape lists all its values, as the field does that tells the variants of a union apart. */
export function isLiteral(shape: Shape): boolean {
  return (
    shape.some(({ values }) => values !== undefined) &&
    shape.every(({ kind, values }) => values ?? kind === 'absent')
  );
}

/** Like `fieldShape`, for a path such as `address.city`. */
export function shapeAt(shape: Shape, path: string): Shape {
  return path.split('.').reduce(fieldShape, shape);
}

/** Returns what a shape's lists and sets allow as items. */
export function itemShape(shape: Shape): Shape {
  return shape.flatMap(({ kind, items = ANY }) =>
    kind === 'list' || kind === 'set' || kind === 'any' ? items : [],
  );
}

/** Returns what a shape allows in a field, or at a list position. */
export function partShape(shape: Shape, name: string | number): Shape {
  return typeof name === 'number' ? itemShape(shape) : fieldShape(shape, name);
}

/** Returns the names of the fields that a shape's objects declare. */
export function declaredNames(shape: Shape): readonly string[] {
  return [...new Set(shape.flatMap(({ fields = {} }) => Object.keys(fields)))];
}

/** Whether a shape names each field of a path. */
export function declares(shape: Shape, path: string): boolean {
  const names = path.split('.');
  return names.every((name, at) =>
    declaredNames(names.slice(0, at).reduce(fieldShape, shape)).includes(name),
  );
}

/** Describes the values of a shape, such as `"open" or "done" or null`. */
export function describeShape(shape: Shape): string {
  const all = [...new Set(shape.flatMap(({ kind, values }) => (kind === 'absent' ? [] : (values ?? kind))))];
  const more = all.length - ALTERNATIVES_SHOWN_MAX;
  const listed = more > 0 ? [...all.slice(0, ALTERNATIVES_SHOWN_MAX), `${more} more`] : all;
  return listed.join(' or ') || 'absent';
}

export function kindOf(json: unknown): ShapeKind {
  if (json === undefined) return 'absent';
  if (json === null) return 'null';
  if (typeof json === 'string') return 'text';
  if (typeof json === 'number') return 'number';
  if (typeof json === 'boolean') return 'boolean';
  if (Array.isArray(json)) return 'list';
  return (fieldsOf(json) === undefined ? TAGGED_KINDS[Object.keys(json)[0] ?? ''] : undefined) ?? 'object';
}

/** Returns the items of a list or a set. */
export function itemsOf(json: unknown): readonly unknown[] {
  const items = isRecord(json) ? json['$set'] : json;
  return Array.isArray(items) ? items : [];
}
