/**
 * JSON that preserves the types that plain JSON loses. Such a value becomes an object with a single tag, such as
 * `{"$date":"2030-01-01T00:00:00.000Z"}`. All other values are plain JSON, which other languages can read and write.
 */
import { types } from 'node:util';
import { isObject, isRecord } from '../base/is-object.ts';

const READERS = new Map<string, (content: never) => unknown>([
  ['$date', (text: string | null) => new Date(text ?? Number.NaN)],
  ['$bytes', (text: string) => new Uint8Array(Buffer.from(text, 'base64'))],
  ['$bigint', (text: string) => BigInt(text)],
  ['$number', (text: string) => Number(text)],
  ['$map', (entries: readonly [unknown, unknown][]) => new Map(entries)],
  ['$set', (items: readonly unknown[]) => new Set(items)],
  // Escapes an ordinary object that looks like a tagged value.
  ['$object', (entries: readonly [string, unknown][]) => Object.fromEntries(entries)],
]);

/**
 * Serializes a value like `JSON.stringify`, but preserves `Date`, `Uint8Array`, `bigint`, `Map`, `Set` and numbers that
 * are not finite. `undefined` becomes the empty string.
 *
 * @throws TypeError if the value contains itself
 */
export function toTypedJson(value: unknown): string {
  const text: string | undefined = JSON.stringify(value, function (this: Record<string, unknown>, key, json) {
    // `json` is the result of `toJSON`, which has already lost the type of a date or a buffer.
    const original = this[key];
    if (typeof original === 'string' || typeof original === 'boolean' || Number.isFinite(original))
      return original;
    if (types.isDate(original)) return { $date: json as unknown };
    if (types.isUint8Array(original)) return { $bytes: Buffer.from(original).toString('base64') };
    if (typeof original === 'bigint') return { $bigint: String(original) };
    if (typeof json === 'number' && !Number.isFinite(json)) return { $number: String(json) };
    if (types.isMap(json)) return { $map: [...json] };
    if (types.isSet(json)) return { $set: [...json] };
    if (!isRecord(json) || !Object.keys(json).some((name) => READERS.has(name))) return json as unknown;
    // An object with a second field does not look like a tagged value.
    const entries = Object.entries(json).filter(([, each]) => !isOmitted(each));
    return entries.length === 1 && READERS.has(entries[0]?.[0] ?? '') ? { $object: entries } : json;
  });
  return text ?? '';
}

/**
 * Parses the output of `toTypedJson`, or plain JSON.
 *
 * @throws SyntaxError or TypeError if the text is malformed
 */
export function fromTypedJson(text: string): unknown {
  if (text === '') return undefined;
  return fromTaggedValue(JSON.parse(text));
}

/** Converts the tagged values in the result of `JSON.parse`, in place. This is several times faster than a reviver. */
export function fromTaggedValue(value: unknown): unknown {
  if (!isObject(value)) return value;
  const fields = value as Record<string, unknown>;
  const names = Object.keys(fields);
  for (const name of names) if (isObject(fields[name])) fields[name] = fromTaggedValue(fields[name]);
  const [tag = ''] = names;
  const read = names.length === 1 ? READERS.get(tag) : undefined;
  return read === undefined ? value : read(fields[tag] as never);
}

/** Whether JSON omits a field with this value. */
function isOmitted(value: unknown): boolean {
  return value === undefined || typeof value === 'function' || typeof value === 'symbol';
}
