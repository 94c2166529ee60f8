/** Reads typed JSON that a person or another program has written. */

import { DOCUMENT_DEPTH_MAX } from '../../core/machine/features/collection/collection-limits.ts';
import { isObject, isRecord } from '../../lib/base/is-object.ts';
import { fromTaggedValue } from '../../lib/codec/typed-json.ts';
import { excerpt } from '../../lib/text/excerpt.ts';
import { parseDate } from '../../lib/text/timestamp.ts';

const isPairs = (content: unknown): boolean =>
  Array.isArray(content) && content.every((pair) => Array.isArray(pair) && pair.length === 2);
const matches = (pattern: RegExp) => (content: unknown) =>
  typeof content === 'string' && pattern.test(content);
const isBase64 = (content: unknown): boolean =>
  typeof content === 'string' && Buffer.from(content, 'base64').toString('base64') === content;

/** For each tag of typed JSON: whether its content is valid, and a valid example. */
const TAGS = new Map<string, readonly [isValid: (content: unknown) => boolean, example: string]>([
  ['$date', [(content) => content === null || isoDateOf(content) !== undefined, '"2026-01-31T12:00:00Z"']],
  ['$bytes', [isBase64, '"AP8=" (base64)']],
  ['$bigint', [matches(/^-?\d+$/), '"42"']],
  ['$number', [matches(/^(?:NaN|-?Infinity)$/), '"NaN" or "Infinity"']],
  ['$set', [Array.isArray, '[1,2]']],
  ['$map', [isPairs, '[["a",1]]']],
  ['$object', [isPairs, '[["a",1]]']],
]);

/**
 * Converts the result of `JSON.parse` as `fromTaggedValue` does, but checks the tagged values first.
 *
 * @throws Error that names the invalid field
 */
export function toTypedValue(json: unknown): unknown {
  checkTags(json, []);
  return fromTaggedValue(json);
}

/** Also rewrites dates in UTC, since `Date` would read a time without a zone as local time. */
function checkTags(json: unknown, path: readonly string[]): void {
  const where = (): string => excerpt(path.join('.')) || 'the value';
  if (typeof json === 'number' && !Number.isFinite(json)) throw new Error(`${where()} is too large a number`);
  if (!isObject(json)) return;
  // A tagged value, such as a map, adds up to three levels.
  if (path.length > 3 * DOCUMENT_DEPTH_MAX) throw new Error(`${where()} is nested too deeply`);
  const entries = Object.entries(json);
  const [tag, content] = entries[0] ?? ['', undefined];
  const [isValid, example] = (isRecord(json) && entries.length === 1 && TAGS.get(tag)) || [];
  if (isValid?.(content) === false)
    throw new Error(
      `${where()} has the ${tag} ${excerpt(JSON.stringify(content))}; write it like ${example}`,
    );
  if (isValid !== undefined && tag === '$date') Object.assign(json, { $date: isoDateOf(content) ?? null });
  else for (const [name, each] of entries) checkTags(each, [...path, name]);
}

function isoDateOf(content: unknown): string | undefined {
  if (typeof content !== 'string') return undefined;
  if (new Date(content).toJSON() === content) return content;
  const timeMs = parseDate(content);
  return timeMs === undefined ? undefined : new Date(timeMs).toISOString();
}
