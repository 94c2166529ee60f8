/**
 * JSON that preserves the types that plain JSON loses. Such a value becomes an object with a single tag, such as
 * `{"$date":"2030-01-01T00:00:00.000Z"}`. All other values are plain JSON, which other languages can read and write.
 */
import { types } from 'node:util';
import { isObject, isRecord } from '../base/is-object.ts';
import { hasDisplayJson } from './display-json.ts';
import { formatUsualDate, parseDate } from './iso-date.ts';

const READERS = new Map<string, (content: never) => unknown>([
  ['$date', parseDate],
  ['$bytes', (text: string) => new Uint8Array(Buffer.from(text, 'base64'))],
  ['$bigint', (text: string) => BigInt(text)],
  ['$number', (text: string) => Number(text)],
  ['$map', (entries: readonly [unknown, unknown][]) => new Map(entries)],
  ['$set', (items: readonly unknown[]) => new Set(items)],
  // Escapes an ordinary object that looks like a tagged value.
  ['$object', (entries: readonly [string, unknown][]) => Object.fromEntries(entries)],
]);
/** Depth up to which `plainJson` follows a value. A deeper one may contain itself. */
const PLAIN_DEPTH_MAX = 8;
/** Text that JSON writes without escapes. */
const UNESCAPED = /^[ !#-[\]-\ud7ff]*$/;
/** Length from which `JSON.stringify` is faster for a text. */
const SHORT_MAX = 64;

/**
 * Serializes a value like `JSON.stringify`, but preserves `Date`, `Uint8Array`, `bigint`, `Map`, `Set` and numbers that
 * are not finite. `undefined` becomes the empty string.
 *
 * @throws TypeError if the value contains itself
 */
export function toTypedJson(value: unknown): string {
  return plainJson(value, 0) ?? anyJson(value);
}

/** The fast path for plain data and dates, since a replacer is slow. Returns undefined for any other value. */
function plainJson(value: unknown, depth: number): string | undefined {
  if (typeof value === 'string')
    return value.length < SHORT_MAX && UNESCAPED.test(value) ? `"${value}"` : JSON.stringify(value);
  if (typeof value === 'boolean' || value === null || Number.isFinite(value)) return String(value);
  if (!isObject(value) || depth === PLAIN_DEPTH_MAX) return undefined;
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === Date.prototype) {
    const text = types.isDate(value) ? formatUsualDate(value) : undefined;
    return text && `{"$date":"${text}"}`;
  }
  if (value['toJSON'] !== undefined) return undefined;
  if (prototype === Array.prototype && Array.isArray(value)) return plainList(value, depth + 1);
  return prototype === Object.prototype ? plainObject(value, depth + 1) : undefined;
}

function plainList(items: readonly unknown[], depth: number): string | undefined {
  let text = '';
  for (const item of items) {
    const json = plainJson(item, depth);
    if (json === undefined) return undefined;
    text += text === '' ? json : `,${json}`;
  }
  return `[${text}]`;
}

function plainObject(fields: Readonly<Record<string, unknown>>, depth: number): string | undefined {
  let text = '';
  for (const name of Object.keys(fields)) {
    const field = fields[name];
    if (field === undefined) continue;
    const json = name.startsWith('$') || !UNESCAPED.test(name) ? undefined : plainJson(field, depth);
    if (json === undefined) return undefined;
    text += `${text === '' ? '"' : ',"'}${name}":${json}`;
  }
  return `{${text}}`;
}

function anyJson(value: unknown): string {
  const text: string | undefined = JSON.stringify(value, function (this: Record<string, unknown>, key, json) {
    // `json` is the result of `toJSON`, which has already lost the type of a date or a buffer.
    const original = this[key];
    if (typeof original === 'string' || typeof original === 'boolean' || Number.isFinite(original))
      return original;
    if (types.isDate(original)) return { $date: json as unknown };
    if (types.isUint8Array(original)) return { $bytes: Buffer.from(original).toString('base64') };
    if (typeof original === 'bigint') return { $bigint: String(original) };
    if (isObject(original) && hasDisplayJson(original)) return { ...original };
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
  if (Array.isArray(value)) {
    for (let at = 0; at < value.length; at++) if (isObject(value[at])) value[at] = fromTaggedValue(value[at]);
    return value;
  }
  const fields = value as Record<string, unknown>;
  let count = 0;
  let tag = '';
  for (const name in fields) {
    // V8 optimizes `hasOwnProperty` away in a `for…in` loop, but not `Object.hasOwn`.
    if (!Object.prototype.hasOwnProperty.call(fields, name)) continue;
    const field = fields[name];
    if (isObject(field)) fields[name] = fromTaggedValue(field);
    tag = name;
    count++;
  }
  const read = count === 1 ? READERS.get(tag) : undefined;
  return read === undefined ? value : read(fields[tag] as never);
}

/** Whether JSON omits a field with this value. */
function isOmitted(value: unknown): boolean {
  return value === undefined || typeof value === 'function' || typeof value === 'symbol';
}
