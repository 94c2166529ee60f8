import { types } from 'node:util';
import {
  DOCUMENT_BYTES_MAX,
  DOCUMENT_DEPTH_MAX,
} from '../../../core/machine/features/collection/collection-limits.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { isObject, isPlain } from '../../../lib/base/is-object.ts';
import { toTypedJson } from '../../../lib/codec/typed-json.ts';
import { warnIfChanged } from '../../stored-values.ts';
import type { PlainObject } from '../plain-objects.ts';

/** See `DocumentShape.serialize`. `what` names the document in messages. */
export function serializeDocument(what: string, checked: PlainObject): string {
  const document = { ...checked };
  const problem = whyNotStorable(document, 0);
  if (problem !== undefined) throw new StoreError('BAD_REQUEST', `${what} is invalid: ${problem.slice(1)}`);
  const text = toTypedJson(document);
  warnIfChanged(what, document, { hasSchema: true });
  if (3 * text.length <= DOCUMENT_BYTES_MAX || Buffer.byteLength(text) <= DOCUMENT_BYTES_MAX) return text;
  const sizes = Object.entries(document).map(([name, value]) => ({
    name,
    size: toTypedJson(value).length,
  }));
  const { name } = sizes.reduce((one, other) => (other.size > one.size ? other : one));
  const message = `${what} has ${Buffer.byteLength(text)} bytes of at most ${DOCUMENT_BYTES_MAX}; its largest field is ${name}`;
  throw new StoreError('VALUE_TOO_LARGE', message, {
    advice: 'Split the document, or store large values elsewhere.',
  });
}

/** Returns `.path: reason` for the first value that JSON would change; undefined if there is none. */
function whyNotStorable(value: unknown, depth: number): string | undefined {
  if (typeof value === 'function' || typeof value === 'symbol') return `: a ${typeof value} cannot be stored`;
  if (!isObject(value) || types.isDate(value) || types.isUint8Array(value)) return undefined;
  if (depth === DOCUMENT_DEPTH_MAX)
    return `: it contains itself, or is nested more than ${DOCUMENT_DEPTH_MAX} deep`;
  const isList = Array.isArray(value) || types.isMap(value) || types.isSet(value);
  if (!isList && !isPlain(value))
    return ': an instance of a class cannot be stored; convert it to text or a plain object';
  const entries = isList ? [...(value as Iterable<unknown>)].entries() : Object.entries(value);
  for (const [name, each] of entries) {
    const problem =
      isList && each === undefined ? ': a list cannot hold undefined' : whyNotStorable(each, depth + 1);
    if (problem !== undefined) return `.${name}${problem}`;
  }
  return undefined;
}
