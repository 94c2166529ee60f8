/**
 * A node decodes a lone surrogate as U+FFFD: three of them in a short string, and one in a long string. Since 2.1.4,
 * msgpackr always writes one. Stored names contain the three, so a client must keep sending those to find its data.
 */

import { bytesOf } from '../base/bytes-of.ts';

const SHORT_LENGTH_MAX = 63;
const REPLACEMENT = Buffer.from('\ufffd');

/** Rules out nearly all values, most of them by their encoding alone. */
export function mayHaveLoneSurrogate(value: unknown, encoded: Buffer): boolean {
  return encoded.includes(REPLACEMENT) && !isPlainAndWellFormed(value);
}

function isPlainAndWellFormed(value: unknown): boolean {
  if (typeof value === 'string') return value.isWellFormed();
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return true;
  if (Array.isArray(value)) return value.every(isPlainAndWellFormed);
  if (value.constructor !== Object) return false;
  for (const name in value)
    if (!name.isWellFormed() || !isPlainAndWellFormed((value as Record<string, unknown>)[name])) return false;
  return true;
}

/** Returns a value that msgpackr encodes alike, except for three U+FFFD for each lone surrogate of a short string. */
export function replaceLoneSurrogates(value: unknown): unknown {
  if (typeof value === 'string' && value.length <= SHORT_LENGTH_MAX)
    return value.replaceAll(/\p{Surrogate}/gu, '\ufffd\ufffd\ufffd');
  if (typeof value !== 'object' || value === null || bytesOf(value) !== undefined) return value;
  if (value.constructor !== Object && 'toJSON' in value && typeof value.toJSON === 'function') {
    const json: unknown = value.toJSON();
    if (json !== value) return replaceLoneSurrogates(json);
  }
  if (Array.isArray(value) || value instanceof Set) return Array.from(value, replaceLoneSurrogates);
  if (value instanceof Error) return replaceLoneSurrogates([value.name, value.message, value.cause]);
  if (value instanceof RegExp) return replaceLoneSurrogates([value.source, value.flags]);
  if (value.constructor === Map) return new Map(replaceEntries([...(value as Map<string, unknown>)]));
  return Object.fromEntries(replaceEntries(Object.entries(value)));
}

function replaceEntries(entries: [string, unknown][]): [string, unknown][] {
  return replaceLoneSurrogates(entries) as [string, unknown][];
}
