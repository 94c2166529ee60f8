/** Compares the input of an upsert with what its schema makes of it. */

import { DOCUMENT_DEPTH_MAX } from '../../../core/machine/features/collection/collection-limits.ts';
import { isObject } from '../../../lib/base/is-object.ts';
import { isPlain, ownValue } from '../plain-objects.ts';

/** Whether a schema looks for a field that a document lacks, or lists the fields of one of its objects. */
export function asksForMore(run: (document: unknown) => unknown, document: unknown): boolean {
  let asks = false;
  const handler: ProxyHandler<object> = {
    has(target, name) {
      asks ||= typeof name === 'string' && !(name in target);
      return name in target;
    },
    get(target, name) {
      asks ||= typeof name === 'string' && !(name in target);
      return observed(Reflect.get(target, name));
    },
    ownKeys(target) {
      asks = true;
      return Reflect.ownKeys(target);
    },
  };
  const observed = (value: unknown): unknown => (isPlain(value) ? new Proxy({ ...value }, handler) : value);
  return run(observed(document)) === undefined || asks;
}

/** Whether a value has a field that another lacks, or a list of objects or lists. */
export function hasMore(value: unknown, other: unknown, depth = 0): boolean {
  if (Array.isArray(value)) return value.some((item) => isPlain(item) || Array.isArray(item));
  // `serialize` refuses a deeper value, which may contain itself.
  if (depth > DOCUMENT_DEPTH_MAX) return true;
  if (!isPlain(value)) return false;
  const lacks = (name: string): boolean => !isObject(other) || !Object.hasOwn(other, name);
  return Object.keys(value).some(
    (name) => lacks(name) || hasMore(value[name], ownValue(other, name), depth + 1),
  );
}

/** Marks the fields that the input removes as undefined, also those that the schema has stripped. */
export function withRemovals(output: unknown, input: unknown, depth = 0): unknown {
  if (output === input || !isPlain(output) || !isPlain(input) || depth > DOCUMENT_DEPTH_MAX) return output;
  const fields = Object.entries(input)
    .filter(([name, value]) => value === undefined || Object.hasOwn(output, name))
    .map(([name, value]) => [name, withRemovals(ownValue(output, name), value, depth + 1)]);
  return { ...output, ...Object.fromEntries(fields) };
}
