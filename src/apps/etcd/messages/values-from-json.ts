/** Checks JSON as etcd does. The library's own parser would take the key "hello" for Base64, and ignore a misspelled enum value. */

import protobuf, { type Field, type Type } from 'protobufjs/light.js';
import { isRecord } from '../../../lib/base/is-object.ts';

const BASE64 = /^[\w+/-]*={0,2}$/;

/** Returns the known fields of a message, for `Type.fromObject`. Throws for a value of the wrong type. */
export function valuesFromJson({ fieldsArray }: Type, json: unknown): Record<string, unknown> {
  if (!isRecord(json)) return refuse(json, 'an object');
  const values: Record<string, unknown> = {};
  for (const field of fieldsArray) {
    // JSON may also spell `range_end` as `rangeEnd`.
    const value = json[field.name] ?? json[protobuf.util.camelCase(field.name)];
    if (value === undefined || value === null) continue;
    if (!field.repeated) values[field.name] = valueOf(field, value);
    else if (Array.isArray(value)) values[field.name] = value.map((item) => valueOf(field, item));
    else refuse(value, 'a list');
  }
  return values;
}

function valueOf({ type, resolvedType, long, options }: Field, json: unknown): unknown {
  if (resolvedType instanceof protobuf.Type) return valuesFromJson(resolvedType, json);
  if (resolvedType !== null) {
    const names = Object.keys(resolvedType.values);
    return (
      names.find((name, at) => json === name || json === at) ?? refuse(json, `one of ${names.join(', ')}`)
    );
  }
  if (type === 'bool') return typeof json === 'boolean' ? json : refuse(json, 'true or false');
  if (type === 'string') return typeof json === 'string' ? json : refuse(json, 'a text');
  if (type === 'bytes') return isBase64(json) ? Buffer.from(json, 'base64') : refuse(json, 'a Base64 string');
  const isWhole = typeof json === 'string' ? /^-?\d{1,20}$/.test(json) : Number.isInteger(json);
  if (!isWhole) return refuse(json, 'an integer');
  // As a number, a count beyond 64 bits is clamped instead of wrapping around.
  return !long || options?.['kind'] === 'integer' ? Number(json) : BigInt(json as string | number);
}

/** Padding is optional, as in the JSON form of Protocol Buffers, but it must be complete. */
function isBase64(json: unknown): json is string {
  if (typeof json !== 'string' || !BASE64.test(json)) return false;
  return json.endsWith('=') ? json.length % 4 === 0 : json.length % 4 !== 1;
}

function refuse(json: unknown, expected: string): never {
  throw new TypeError(`${JSON.stringify(json)} is not ${expected}`);
}
