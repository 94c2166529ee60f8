/**
 * The stored copy of a result lacks the methods and getters of a class, functions, and hidden fields such as an error's
 * `message`. A strict run records their names, so that a read fails instead of returning undefined, in replays too.
 */

import { types } from 'node:util';
import { isObject } from '../../lib/base/is-object.ts';
import { hasDisplayJson } from '../../lib/codec/display-json.ts';
import { fromTypedJson } from '../../lib/codec/typed-json.ts';
import { bytesText, toValue } from '../bytes.ts';

/** What the copy of one object lacks. The record is a list of these without duplicates, whose last is the result's. */
interface Gaps {
  /** Properties that were not stored. A well-known symbol is named as in `Symbol.iterator`. */
  readonly names?: readonly string[];
  /** Indexes of the items that were undefined, and are stored as null. */
  readonly holes?: readonly number[];
  /** The key of each part that has gaps, and their position in the list. */
  readonly parts?: readonly (readonly [key: string, position: number])[];
}

const SYMBOLS = new Map<string, symbol>(
  (['iterator', 'asyncIterator', 'toPrimitive'] as const).map((name) => [`Symbol.${name}`, Symbol[name]]),
);
/** Properties that are read whenever a value is inspected or serialized. */
const PROBED: ReadonlySet<string> = new Set(['constructor', 'toJSON']);
/** Methods that every copy inherits, but with another result than a class's own. */
const CONVERSIONS: ReadonlySet<string> = new Set(['toString', 'toLocaleString', 'valueOf']);

/**
 * Returns the record of what a result's stored copy lacks; undefined if it lacks nothing. It calls no getter of a class.
 *
 * @param text - the serialized result
 */
export function findUnstoredParts(result: unknown, text: string): Uint8Array | undefined {
  if (!isObject(result)) return undefined;
  const positions = new Map<string, number>();
  const root = recordGaps(result, fromTypedJson(text), positions);
  return root === undefined ? undefined : toValue(`[${[...positions.keys()].join(',')}]`);
}

/**
 * Gives a result's stored copy a getter for each part that it lacks.
 *
 * @param unstored - the result of `findUnstoredParts`
 * @param onRead - gets the part's path, such as `response.status`
 */
export function guardUnstoredParts(
  copy: unknown,
  unstored: Uint8Array,
  onRead: (path: string) => never,
): void {
  const list = JSON.parse(bytesText(unstored)) as readonly Gaps[];
  const guard = (value: unknown, { names = [], holes = [], parts = [] }: Gaps, prefix: string): void => {
    // The schema of a child's result may have changed the copy.
    if (!isObject(value)) return;
    const items = partsOf(value);
    for (const [key, position] of parts) guard(items[key], list[position] ?? {}, `${prefix}${key}.`);
    for (const at of holes) if (value[at] === null) Reflect.set(value, at, undefined);
    for (const name of names) guardProperty(value, SYMBOLS.get(name) ?? name, () => onRead(prefix + name));
  };
  guard(copy, list.at(-1) ?? {}, '');
}

function guardProperty(object: object, key: PropertyKey, get: () => never): void {
  if ((Object.getOwnPropertyDescriptor(object, key)?.value ?? null) !== null) return;
  const set = (value: unknown): boolean =>
    Reflect.defineProperty(object, key, { value, writable: true, enumerable: true });
  Reflect.defineProperty(object, key, { get, set, configurable: true });
}

/** Adds the gaps of a copy to `positions`, and returns their position; undefined if there are none. */
function recordGaps(original: unknown, copy: unknown, positions: Map<string, number>): number | undefined {
  if (!isObject(original) || !isObject(copy)) return undefined;
  const names = missingNames(original, copy);
  const holes: number[] = [];
  const parts: [string, number][] = [];
  if (!types.isUint8Array(copy) && !types.isDate(copy)) {
    const sources = partsOf(serializedForm(original));
    for (const [key, part] of Object.entries(partsOf(copy))) {
      if (part === null && Array.isArray(copy)) {
        if (sources[key] === undefined) holes.push(Number(key));
        else if (['function', 'symbol'].includes(typeof sources[key])) names.push(key);
      }
      const position = isObject(part) ? recordGaps(sources[key], part, positions) : undefined;
      if (position !== undefined) parts.push([key, position]);
    }
  }
  if (names.length + holes.length + parts.length === 0) return undefined;
  const lists = Object.entries({ names, holes, parts }).filter(([, list]) => list.length > 0);
  const text = JSON.stringify(Object.fromEntries(lists));
  if (!positions.has(text)) positions.set(text, positions.size);
  return positions.get(text);
}

/** Returns the names of the properties that an object has or inherits, and its copy lacks. */
function missingNames(original: object, copy: object): string[] {
  // An ArrayBuffer has no property for its bytes. `new Uint8Array(copy)` looks for an iterator.
  const names = new Set<string>(types.isAnyArrayBuffer(original) ? ['Symbol.iterator'] : []);
  const owners = types.isUint8Array(original) ? [] : [original];
  const { name: copyClass } = (Object.getPrototypeOf(copy) as object).constructor;
  // Classes are compared by name, since a test runner may create the result in another realm.
  for (let owner = original; (owner = Object.getPrototypeOf(owner) as object) !== null;) {
    if ([copyClass, 'Object'].includes(Object.hasOwn(owner, 'constructor') ? owner.constructor.name : ''))
      break;
    owners.push(owner);
  }
  for (const owner of owners) {
    for (const name of Object.getOwnPropertyNames(owner)) {
      if (Object.hasOwn(copy, name) || PROBED.has(name) || (name in copy && !CONVERSIONS.has(name))) continue;
      const { value, get } = Object.getOwnPropertyDescriptor(owner, name) as Record<string, unknown>;
      if ((value ?? get) !== undefined) names.add(name);
    }
    for (const [name, symbol] of SYMBOLS)
      if (Object.hasOwn(owner, symbol) && !(symbol in copy)) names.add(name);
  }
  return [...names];
}

/** Returns what the serializer stores in place of an object. */
function serializedForm(value: Readonly<Record<string, unknown>>): unknown {
  const { toJSON } = value;
  return typeof toJSON === 'function' && !hasDisplayJson(value) ? toJSON.call(value) : value;
}

/** Returns the parts of a value by key. Those of a map are its keys and values in turn. */
function partsOf(value: unknown): Readonly<Record<string, unknown>> {
  if (types.isMap(value)) return Object([...value].flat());
  return Object(types.isSet(value) ? [...value] : value);
}
