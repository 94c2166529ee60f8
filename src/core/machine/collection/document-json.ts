/** Functions on documents as `JSON.parse` returns them, with dates and bytes still as tagged objects (see `typed-json.ts`). */

import { isRecord } from '../../../lib/base/is-object.ts';

export type JsonObject = Readonly<Record<string, unknown>>;

/** Whether a value is an object of fields, rather than an array or a tagged value such as `{"$date": …}`. */
function hasFields(value: unknown): value is JsonObject {
  if (!isRecord(value)) return false;
  const [first, second] = Object.keys(value);
  return second !== undefined || first === undefined || !TAG.test(first);
}

const TAG = /^\$(?:date|bytes|bigint|number|map|set|object)$/;

/** Returns the value at a path such as `address.city`; undefined if it is missing. */
export function valueAt(document: JsonObject, path: string): unknown {
  if (!path.includes('.')) return Object.hasOwn(document, path) ? document[path] : undefined;
  let value: unknown = document;
  for (const name of path.split('.'))
    value = hasFields(value) && Object.hasOwn(value, name) ? value[name] : undefined;
  return value;
}

/** Merges objects recursively, as JSON Merge Patch (RFC 7396) does, except that null is a value. Then removes the paths `unset`. */
export function mergeDocuments(
  stored: JsonObject,
  given: JsonObject,
  unset: readonly (readonly string[])[],
): JsonObject {
  const removed = new Set(unset.map((path) => JSON.stringify(path)));
  const merge = (old: JsonObject, patch: JsonObject, path: readonly string[]): JsonObject => {
    // A map, since assigning a field named `__proto__` would set the prototype.
    const fields = new Map(
      Object.entries(old).filter(([name]) => !removed.has(JSON.stringify([...path, name]))),
    );
    for (const [name, value] of Object.entries(patch)) {
      const before = fields.get(name);
      fields.set(name, hasFields(before) && hasFields(value) ? merge(before, value, [...path, name]) : value);
    }
    return Object.fromEntries(fields);
  };
  return merge(stored, given, []);
}
