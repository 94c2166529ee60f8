/** Functions on documents as applications see them, with dates and bytes as objects. */

import { isObject } from '../../lib/base/is-object.ts';

/** A document, or an object in one. */
export type Fieldset = Readonly<Record<string, unknown>>;

/** Whether a value is an object literal, of this realm or another. */
export function isPlain(value: unknown): value is Fieldset {
  if (!isObject(value)) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** Returns a field or a list item, but nothing inherited, such as `constructor`. */
export function own(object: unknown, name: string | number): unknown {
  return isObject(object) && Object.hasOwn(object, name) ? object[name] : undefined;
}

/** Returns the paths of the fields that are explicitly undefined. */
export function unsetPaths(value: unknown): readonly (readonly string[])[] {
  if (!isPlain(value)) return [];
  return Object.entries(value).flatMap(([name, each]) =>
    each === undefined ? [[name]] : unsetPaths(each).map((path) => [name, ...path]),
  );
}

/** Merges objects recursively, as an upsert does. An undefined field of `patch` is undefined in the result. */
export function patched(document: unknown, patch: unknown): unknown {
  if (!isPlain(document) || !isPlain(patch)) return patch;
  const changes = Object.entries(patch).map(([name, value]) => [name, patched(own(document, name), value)]);
  return { ...document, ...Object.fromEntries(changes) };
}

/** Returns an object that has only this value, at this path. */
export function nested(path: readonly string[], value: unknown): unknown {
  return path.reduceRight((inner, name) => ({ [name]: inner }), value);
}
