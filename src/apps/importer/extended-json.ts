/** Converts MongoDB Extended JSON v2, relaxed or canonical, to typed JSON. */

import { ownValue } from '../../client/collection/plain-objects.ts';
import { isRecord } from '../../lib/base/is-object.ts';
import { numeral } from './numerals.ts';

const asText = (text: unknown): unknown => text;
const asNumber = (text: unknown): unknown =>
  typeof text === 'string' && /^(?:NaN|-?Infinity)$/.test(text) ? { $number: text } : numeral(text);

/** The types that have a counterpart. The others, such as `$timestamp`, stay objects. */
const TYPES = new Map<string, (content: unknown) => unknown>([
  ['$oid', asText],
  ['$uuid', asText],
  ['$symbol', asText],
  ['$numberInt', asNumber],
  ['$numberLong', asNumber],
  ['$numberDouble', asNumber],
  ['$numberDecimal', asNumber],
  ['$date', dateOf],
  ['$binary', binaryOf],
]);

/** Returns typed JSON, in which numbers are numerals. Object ids and UUIDs become text. */
export function fromExtendedJson(json: unknown): unknown {
  if (Array.isArray(json)) return json.map(fromExtendedJson);
  if (!isRecord(json)) return json;
  const entries = Object.entries(json);
  const [tag = '', content] = entries[0] ?? [];
  const convert = entries.length === 1 ? TYPES.get(tag) : undefined;
  return convert === undefined
    ? Object.fromEntries(entries.map(([name, each]) => [name, fromExtendedJson(each)]))
    : convert(content);
}

function dateOf(content: unknown): unknown {
  const timeMs = ownValue(content, '$numberLong') ?? content;
  const isTime = typeof timeMs === 'number' || (typeof timeMs === 'string' && /^-?\d+$/.test(timeMs));
  return { $date: (isTime ? new Date(Number(timeMs)).toJSON() : undefined) ?? content };
}

function binaryOf(content: unknown): unknown {
  const base64 = ownValue(content, 'base64');
  if (typeof base64 !== 'string' || Number(ownValue(content, 'subType')) !== 4)
    return { $bytes: base64 ?? content };
  return Buffer.from(base64, 'base64')
    .toString('hex')
    .replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

const WRAPPER =
  /^\$(?:oid|uuid|symbol|number(?:Int|Long|Double|Decimal)|date|binary|timestamp|regularExpression|regex|code|dbPointer|minKey|maxKey|undefined)$/;

/** Whether the name of a field marks its object as a value of Extended JSON. */
export function isWrapper(name: string): boolean {
  return WRAPPER.test(name);
}
