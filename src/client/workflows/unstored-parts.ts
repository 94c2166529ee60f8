/**
 * The stored copy of a result lacks the methods and getters of a class, functions, and hidden fields such as an error's
 * `message`. A strict run records their names, so that a read fails instead of returning undefined, in replays too.
 * An instance whose `toJSON` returns a primitive is stored as that primitive, and the record says what it was.
 */

import { types } from 'node:util';
import { isObject } from '../../lib/base/is-object.ts';
import { hasDisplayJson } from '../../lib/codec/display-json.ts';
import { fromTypedJson, toTypedJson } from '../../lib/codec/typed-json.ts';
import { bytesText, toValue } from '../bytes.ts';
import { UnstoredInstance } from '../stored-values.ts';
import { Refusal } from './refusal.ts';

/** What the copy of one object lacks. The record is a list of these without duplicates, whose last is the result's. */
interface Gaps {
  /** Properties that were not stored. A well-known symbol is named as in `Symbol.iterator`. */
  readonly names?: readonly string[];
  /** Indexes of the items that were undefined, and are stored as null. */
  readonly holes?: readonly number[];
  /** The key of each part that has gaps, and their position in the list. */
  readonly parts?: readonly (readonly [key: string, position: number])[];
  /** Set if the copy is a primitive: the result of `keptClassOf`, or '' for any other class. */
  readonly class?: string;
  /** The fields of a duration that its text adds up, since 1,500 ms become `PT1.5S`. */
  readonly fields?: object;
}

const DURATION_FIELDS = ['seconds', 'milliseconds', 'microseconds', 'nanoseconds'];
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
 * @param options - `keepsTypes`: whether to record the instances that have become primitives
 */
export function findUnstoredParts(
  result: unknown,
  text: string,
  { keepsTypes = false }: { readonly keepsTypes?: boolean } = {},
): Uint8Array | undefined {
  if (!isObject(result)) return undefined;
  const positions = new Map<string, number>();
  const record = (original: unknown, copy: unknown): number | undefined => {
    if (!isObject(original) || (!isObject(copy) && !keepsTypes)) return undefined;
    const gaps = isObject(copy) ? gapsOf(original, copy, record) : describeInstance(original);
    if (gaps === undefined) return undefined;
    const json = JSON.stringify(gaps);
    if (!positions.has(json)) positions.set(json, positions.size);
    return positions.get(json);
  };
  const root = record(result, fromTypedJson(text));
  return root === undefined ? undefined : toValue(`[${[...positions.keys()].join(',')}]`);
}

/**
 * Returns a result's stored copy with its instances, and with a getter for each part that it lacks. It changes the copy.
 *
 * @param unstored - the result of `findUnstoredParts`
 * @param onRead - gets the part's path, such as `response.status`
 */
export function guardUnstoredParts(
  copy: unknown,
  unstored: Uint8Array,
  onRead: (path: string) => never,
): unknown {
  const list = JSON.parse(bytesText(unstored)) as readonly Gaps[];
  const guard = (stored: unknown, gaps: Gaps, prefix: string): unknown => {
    const { names = [], holes = [], parts = [] } = gaps;
    const value = gaps.class === undefined ? stored : restoreInstance(stored, gaps.class, gaps.fields);
    // The schema of a child's result may have changed the copy.
    if (!isObject(value)) return value;
    const items = partsOf(value);
    for (const [key, position] of parts) {
      const part = guard(items[key], list[position] ?? {}, `${prefix}${key}.`);
      if (part !== items[key]) Reflect.set(items, key, part);
    }
    if (parts.length > 0 && Array.isArray(items) && items !== value) refill(value, items);
    for (const at of holes) if (value[at] === null) Reflect.set(value, at, undefined);
    for (const name of names) guardProperty(value, SYMBOLS.get(name) ?? name, () => onRead(prefix + name));
    return value;
  };
  return guard(copy, list.at(-1) ?? {}, '');
}

/** Returns `URL`, or the name of a class of this runtime's `Temporal`, for a direct instance of that class. */
export function keptClassOf(instance: object): string | undefined {
  const prototype: unknown = Object.getPrototypeOf(instance);
  const name = String(Object.getOwnPropertyDescriptor(prototype ?? {}, Symbol.toStringTag)?.value);
  return prototype === (name === 'URL' ? URL : temporalClass(name))?.prototype ? name : undefined;
}

function temporalClass(name: string): typeof Temporal.Duration | undefined {
  return name.startsWith('Temporal.')
    ? Object(globalThis.Temporal)[name.slice('Temporal.'.length)]
    : undefined;
}

function describeInstance(original: Readonly<Record<string, unknown>>): Gaps | undefined {
  if (typeof original['toJSON'] !== 'function') return undefined;
  const name = keptClassOf(original);
  if (name === 'Temporal.Duration')
    return { class: name, fields: Object.fromEntries(DURATION_FIELDS.map((each) => [each, original[each]])) };
  if (name !== undefined) return { class: name };
  return { class: '', names: [...new Set(['Symbol.toPrimitive', ...missingNames(original, {})])] };
}

function restoreInstance(json: unknown, name: string, fields: object | undefined): object {
  if (name === '') return new UnstoredInstance(json);
  if (name === 'URL') return new URL(String(json));
  const value = temporalClass(name)?.from(String(json));
  if (value === undefined)
    throw new Refusal(`a step's result has a ${name}: run the worker on a runtime with Temporal`);
  return fields === undefined ? value : value.with(fields);
}

/** Gives a map or a set the parts that `partsOf` has listed. */
function refill(value: object, parts: readonly unknown[]): void {
  if (types.isMap(value) || types.isSet(value)) value.clear();
  if (types.isSet(value)) for (const part of parts) value.add(part);
  if (types.isMap(value)) for (let at = 0; at < parts.length; at += 2) value.set(parts[at], parts[at + 1]);
}

function guardProperty(object: object, key: PropertyKey, get: () => never): void {
  if ((Object.getOwnPropertyDescriptor(object, key)?.value ?? null) !== null) return;
  const set = (value: unknown): boolean =>
    Reflect.defineProperty(object, key, { value, writable: true, enumerable: true });
  // A clone or a spread of an `UnstoredInstance` would be empty, so it counts as a read.
  const enumerable = object instanceof UnstoredInstance && { enumerable: true };
  Reflect.defineProperty(object, key, { get, set, configurable: true, ...enumerable });
}

/** @param record - returns the position of a part's gaps; undefined if it has none */
function gapsOf(
  original: Readonly<Record<string, unknown>>,
  copy: object,
  record: (original: unknown, copy: unknown) => number | undefined,
): Gaps | undefined {
  const names = missingNames(original, copy);
  const holes: number[] = [];
  const parts: [string, number][] = [];
  if (!types.isUint8Array(copy) && !types.isDate(copy)) {
    const sources = partsOf(withoutEqualKeys(serializedForm(original), copy));
    for (const [key, part] of Object.entries(partsOf(copy))) {
      if (part === null && Array.isArray(copy)) {
        if (sources[key] === undefined) holes.push(Number(key));
        else if (['function', 'symbol'].includes(typeof sources[key])) names.push(key);
      }
      const position = record(sources[key], part);
      if (position !== undefined) parts.push([key, position]);
    }
  }
  if (names.length + holes.length + parts.length === 0) return undefined;
  return Object.fromEntries(Object.entries({ names, holes, parts }).filter(([, list]) => list.length > 0));
}

/** Keeps one of the keys of a map or a set that are stored as the same primitive, as its copy does. */
function withoutEqualKeys(value: unknown, copy: object): unknown {
  if (!(types.isMap(value) || types.isSet(value)) || value.size === Reflect.get(copy, 'size')) return value;
  const byKey = Map.groupBy(value.entries(), ([key]) => {
    const stored = fromTypedJson(toTypedJson(key)) ?? null;
    return isObject(stored) ? key : stored;
  });
  const entries = new Map(byKey.values().flatMap((equal) => equal.slice(-1)));
  return types.isMap(value) ? entries : new Set(entries.keys());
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
