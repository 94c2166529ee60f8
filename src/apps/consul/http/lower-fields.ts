/** Accessors for request fields. Field names were normalized to lower case, because clients capitalize them differently. */

import { isObject } from '../../../lib/base/is-object.ts';
import { ConsulError } from './consul-error.ts';

export type LowerFields = Readonly<Record<string, unknown>>;

/** @returns '' if the field is missing */
export function textIn(fields: LowerFields, name: string): string {
  const value = fields[name] ?? '';
  if (typeof value === 'string') return value;
  throw fieldError(name, 'a string');
}

/** Reads a base64-encoded field. Line breaks are ignored, because some encoders wrap long lines. */
export function bytesIn(fields: LowerFields, name: string): Uint8Array {
  const text = textIn(fields, name).replaceAll(/[\r\n]/g, '');
  if (text.length % 4 !== 0 || !/^[A-Za-z\d+/]*={0,2}$/.test(text)) throw fieldError(name, 'in base64');
  return Buffer.from(text, 'base64');
}

/** @returns 0 if the field is missing */
export function numberIn(fields: LowerFields, name: string): number {
  const value = fields[name] ?? 0;
  if (typeof value === 'number' && Number.isFinite(value)) return value;
  if (typeof value === 'string' && /^\d{1,15}$/.test(value)) return Number(value);
  throw fieldError(name, 'a number');
}

export function textsIn(fields: LowerFields, name: string): readonly string[] {
  const value = fields[name] ?? [];
  if (Array.isArray(value) && value.every((each) => typeof each === 'string')) return value;
  throw fieldError(name, 'a list of strings');
}

/** @returns an empty object if the field is missing */
export function objectIn(fields: LowerFields, name: string): LowerFields {
  const value = fields[name] ?? {};
  if (typeof value === 'object' && !Array.isArray(value)) return value as LowerFields;
  throw fieldError(name, 'an object');
}

export function listIn(fields: LowerFields, name: string): readonly LowerFields[] {
  const value = fields[name] ?? [];
  if (Array.isArray(value) && value.every(isObject)) return value;
  throw fieldError(name, 'a list of objects');
}

function fieldError(name: string, what: string): ConsulError {
  return new ConsulError(400, `Request decode failed: the field ${JSON.stringify(name)} must be ${what}`);
}

/** Reads an item of a list or map of strings. Go decodes a null there as the empty string. */
export function itemText(value: unknown): string {
  const text = String(value);
  return value === null ? '' : text;
}
