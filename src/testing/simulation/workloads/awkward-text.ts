/** Texts that codecs, sort orders and size limits get wrong, for the keys, names and values of all workloads. */

import { textKey } from '../../../lib/base/binary-string.ts';
import type { Random } from '../../../lib/base/random.ts';
import { utf8Bytes } from '../../../lib/base/utf8-bytes.ts';

const BYTE_ORDER_MARK = '\ufeff';
const LONE_SURROGATE = '\ud800';
/** A lone surrogate as a lenient encoder writes it. These bytes are invalid UTF-8. */
const LONE_SURROGATE_BYTES = '\xed\xa0\x80';
const CHARACTERS: readonly string[] = [BYTE_ORDER_MARK, '\0', 'e\u0301', '\u00e9', '\ufffd', '\u{1f600}'];
/** Lengths in bytes on both sides of those at which the codec changes its header or its method. */
const LENGTHS: readonly number[] = [15, 16, 31, 32, 64, 65, 255, 256];
/** Names by which encoders recognize a class or its serializer. */
const HOOK_NAMES: readonly string[] = ['constructor', 'toJSON'];
/** Records cannot hold a field named `__proto__`. */
const INHERITED_NAMES: readonly string[] = Object.getOwnPropertyNames(Object.prototype)
  .filter((name) => name !== '__proto__')
  .toSorted();

/**
 * Returns `text` or, half of the time, an awkward text that contains it and has at most `bytesMax` bytes. It has no lone
 * surrogate, since a node receives U+FFFD in its place.
 */
export function awkwardText(random: Random, text: string, bytesMax: number = Infinity): string {
  if (random.chance(0.5)) return text;
  const start = `${random.chance(0.5) ? BYTE_ORDER_MARK : ''}${text || '.'}${random.pick(CHARACTERS)}`;
  const missing = Math.min(bytesMax, random.pick(LENGTHS)) - utf8Bytes(start);
  return start + '.'.repeat(Math.max(0, missing));
}

/** Like `awkwardText`, for a string in a JSON document, which can hold a lone surrogate as an escape sequence. */
export function awkwardJsonText(random: Random, text: string): string {
  return random.chance(0.1) ? text + LONE_SURROGATE : awkwardText(random, text);
}

/** Returns an object whose field names mean something to JavaScript or to an encoder. */
export function awkwardFields<Value>(random: Random, drawValue: () => Value): Record<string, Value> {
  const names = [...HOOK_NAMES.filter(() => random.chance(0.5)), random.pick(INHERITED_NAMES)];
  return Object.fromEntries(names.map((name) => [name, drawValue()]));
}

/** Returns a plain value of awkward fields and texts, which JSON can hold too. */
export function awkwardValue(random: Random, depthMax: number): unknown {
  if (depthMax === 0 || random.chance(0.2))
    return random.chance(0.7)
      ? awkwardText(random, 'v')
      : random.pick([null, true, false, 0, -1, 0.5, 2 ** 32]);
  const drawValue = (): unknown => awkwardValue(random, depthMax - 1);
  return random.chance(0.8)
    ? awkwardFields(random, drawValue)
    : Array.from({ length: random.integer(0, 3) }, drawValue);
}

export function awkwardBytes(random: Random, text: string): Uint8Array {
  return new TextEncoder().encode(awkwardText(random, text));
}

/** Returns the same binary string for the same arguments. It begins with both, and is plain only for the number 1. */
export function awkwardKey(prefix: string, number: number): string {
  const start = `${prefix}${number}`;
  if (number === 1) return start;
  const odd = number % 3 === 0 ? LONE_SURROGATE_BYTES : textKey(CHARACTERS.slice(0, number).join(''));
  // The codec takes two bytes for each byte above 127.
  const missing = (LENGTHS[number % LENGTHS.length] ?? 0) - utf8Bytes(start + odd);
  return start + odd + '.'.repeat(Math.max(0, missing));
}

/** Returns one of the keys that `KvWorkload` writes. */
export function drawKey(random: Random, keys: number): string {
  return awkwardKey('k', random.integer(1, keys));
}
