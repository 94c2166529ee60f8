/** Functions on documents as `JSON.parse` returns them, with dates and bytes still as tagged objects (see `typed-json.ts`). */

import { isRecord } from '../../../../lib/base/is-object.ts';
import type { CollectionRefusal, IncrementField } from './collection-types.ts';

export type JsonObject = Readonly<Record<string, unknown>>;

/** Returns the fields of an object; undefined for an array or a tagged value such as `{"$date": …}`. */
export function fieldsOf(value: unknown): JsonObject | undefined {
  if (!isRecord(value)) return undefined;
  if (!looksTagged(value)) return value;
  const entries = value['$object'];
  const isEscaped =
    Array.isArray(entries) && entries.every((entry) => Array.isArray(entry) && typeof entry[0] === 'string');
  return isEscaped ? Object.fromEntries(entries) : undefined;
}

function looksTagged(object: JsonObject): boolean {
  const [first = '', second] = Object.keys(object);
  return second === undefined && TAG.test(first);
}

const TAG = /^\$(?:date|bytes|bigint|number|map|set|object)$/;

/** Returns the value at a path such as `address.city`; undefined if it is missing. */
export function valueAt(document: JsonObject, path: string): unknown {
  if (!path.includes('.')) return Object.hasOwn(document, path) ? document[path] : undefined;
  let value: unknown = document;
  for (const name of path.split('.')) {
    const fields = fieldsOf(value);
    value = fields !== undefined && Object.hasOwn(fields, name) ? fields[name] : undefined;
  }
  return value;
}

/** Merges objects recursively, as JSON Merge Patch (RFC 7396) does, except that null is a value. Then removes the paths `unset`. */
export function mergeDocuments(
  stored: JsonObject,
  changes: JsonObject,
  unset: readonly (readonly string[])[],
): JsonObject {
  const removed = new Set(unset.map((path) => JSON.stringify(path)));
  const merge = (old: JsonObject, patch: JsonObject, path: readonly string[]): JsonObject => {
    // Collects the fields in a map, since assigning a field named `__proto__` to an object would set its prototype.
    const fields = new Map(
      Object.entries(old).filter(([name]) => !removed.has(JSON.stringify([...path, name]))),
    );
    for (const [name, value] of Object.entries(patch)) {
      const before = fieldsOf(fields.get(name));
      const after = fieldsOf(value);
      fields.set(name, before && after ? merge(before, after, [...path, name]) : value);
    }
    const merged = Object.fromEntries(fields);
    return path.length > 0 && looksTagged(merged) ? { $object: [...fields] } : merged;
  };
  return merge(stored, changes, []);
}

/** Returns the result of an increment, or why it is refused. A value that is outside its bounds may move towards them. */
export function incremented(
  old: unknown,
  { field, by, min = -Infinity, max = Infinity }: Pick<IncrementField, 'field' | 'by' | 'min' | 'max'>,
): number | CollectionRefusal {
  if (typeof old !== 'number') return { reason: 'not-a-number', field };
  // Adding 0 turns -0 into 0, as the codec does.
  const value = old + by + 0;
  const isWithin =
    Math.abs(value) <= Number.MAX_SAFE_INTEGER && (value >= min || by >= 0) && (value <= max || by <= 0);
  return isWithin ? value : { reason: 'out-of-range', field, value: old + 0 };
}

/** Whether a document has the object that holds a field, or would hold it. */
export function hasParent(json: JsonObject, path: string): boolean {
  const dot = path.lastIndexOf('.');
  return dot < 0 || fieldsOf(valueAt(json, path.slice(0, dot))) !== undefined;
}
