import { types } from 'node:util';
import { isObject } from '../../lib/base/is-object.ts';

/** Whether a value can be options: a plain object, or an instance of a class such as a held lock. */
export function isOptions(value: unknown): value is Readonly<Record<string, unknown>> {
  if (!isObject(value)) return false;
  if (value.constructor === Object) return true;
  return !isList(value) && !types.isDate(value) && !types.isPromise(value) && !types.isRegExp(value);
}

/** Whether a value is an array, a typed array, a set or a map. */
export function isList(value: unknown): boolean {
  return Array.isArray(value) || ArrayBuffer.isView(value) || types.isSet(value) || types.isMap(value);
}
