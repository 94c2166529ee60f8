/** What becomes of the values in documents, job input, step results and signals, which are stored as typed JSON. */

import { types } from 'node:util';
import { type FieldMap, readFields } from '../core/machine/framework/field.ts';
import { Fields, parse } from '../core/machine/framework/parse.ts';
import { markClass } from '../lib/base/across-copies.ts';
import { type SchemaIssue, StoreError } from '../lib/base/errors.ts';
import { isObject, isPlain } from '../lib/base/is-object.ts';
import { attempt, type StandardSchema } from '../lib/codec/standard-schema.ts';
import { warnOnce } from '../lib/process/warn-once.ts';
import { mapLeaves } from './collection/plain-objects.ts';

/**
 * The type of a step's result after it has been stored and read. Plain data, dates, bytes, maps, sets, URLs and `Temporal`
 * values keep their types. An instance of another class keeps only its data fields, or becomes the object that its `toJSON`
 * returns. If `toJSON` returns a primitive, the instance keeps only that method.
 */
export type Stored<Value> = Value extends
  | PlainData
  | URL
  | { readonly [Symbol.toStringTag]: `Temporal.${string}` }
  | void
  ? Value extends { toJSON(): { type: 'Buffer' } }
    ? Uint8Array
    : Value
  : Value extends symbol | ((...args: never) => unknown)
    ? undefined
    : Value extends { toJSON(): infer Json }
      ? Json extends object
        ? Json
        : { toJSON(): Json }
      : Value extends ReadonlyMap<infer Key, infer Item>
        ? Map<Stored<Key>, Stored<Item>>
        : Value extends ReadonlySet<infer Item>
          ? Set<Stored<Item>>
          : Value extends readonly unknown[]
            ? '0' extends keyof Value
              ? { [At in keyof Value]: Stored<Value[At]> }
              : Value extends readonly []
                ? Value
                : Stored<Value[number]>[]
            : Value extends ArrayBufferLike | ArrayBufferView | RegExp | Response | Blob
              ? object
              : Value extends object
                ? { [Name in keyof Value as StoredName<Value, Name>]: Stored<Value[Name]> }
                : Value;

/** As the type of `this`, selects an overload only if storing changes a value's type, and so not for a type parameter. */
export type IfChanged<Value> = unknown extends Value
  ? object
  : [Stored<Value>] extends [Value]
    ? never
    : object;

/** The values that need no conversion. */
export type PlainData = string | number | bigint | boolean | null | undefined | Date | Uint8Array;

/** The name of a field that is stored; `never` for a method, and for the fields that every `Error` has. */
export type StoredName<Value, Name extends keyof Value> = 0 extends 1 & Value[Name]
  ? Name
  : Value[Name] extends (...args: never) => unknown
    ? never
    : keyof Error extends keyof Value
      ? Value extends Error
        ? Exclude<Name, keyof Error>
        : Name
      : Name;

/** Replaces an instance in a step's result of which only the primitive that its `toJSON` returns was stored. */
export class UnstoredInstance {
  static {
    markClass(this, 'UnstoredInstance');
  }

  readonly #json: unknown;

  constructor(json: unknown) {
    this.#json = json;
  }

  toJSON(): unknown {
    return this.#json;
  }
}

interface Readers {
  /** Whether they have a schema, which gets a `Buffer` where it requires one. */
  readonly hasSchema: boolean;
  /** Whether they get this instance of a further class back. */
  readonly isKept?: (instance: object) => boolean;
}

const KEPT_CLASSES: ReadonlySet<unknown> = new Set(['Array', 'Date', 'Map', 'Set', 'Uint8Array']);

/**
 * Warns once if a value will not be read back as it is, and names the path of the first such part. The value must not
 * contain itself.
 *
 * @param what - names the value, such as `the signal "paid"`
 */
export function warnIfChanged(what: string, value: unknown, readers: Readers): void {
  const message = describeChange(what, value, readers);
  if (message === undefined) return;
  // The steps and list items of a loop differ only in their numbers.
  warnOnce(message, { code: 'KVORUM_VALUE_CHANGED', subject: message.replaceAll(/\d+/g, '') });
}

/**
 * Refuses a payload that would not be read back as it is. A `Buffer` passes, since its bytes are. Results only get a
 * warning, because their work is already done.
 *
 * @throws StoreError BAD_REQUEST
 */
export function refuseIfChanged(what: string, value: unknown): void {
  const message = describeChange(what, value, { hasSchema: true });
  if (message !== undefined) throw new StoreError('BAD_REQUEST', message, { outcome: 'not-applied' });
}

function describeChange(what: string, value: unknown, readers: Readers): string | undefined {
  const change = changeIn(value, readers);
  if (change === undefined) return undefined;
  const location = change.path.length === 0 ? 'is' : `has at ${change.path.join('.')}`;
  return `${what} ${location} ${change.kind}, which is not read back as it was written: convert it to plain data or a Uint8Array`;
}

/** Returns a value that was read, with its bytes as `Buffer`s if the schema has fewer issues with those. */
export function withBuffers(schema: StandardSchema, value: unknown): unknown {
  let found = 0;
  const converted = mapLeaves(value, (leaf) => {
    if (!types.isUint8Array(leaf)) return leaf;
    found++;
    return Buffer.from(leaf.buffer, leaf.byteOffset, leaf.length);
  });
  const issuesOf = (each: unknown): number => {
    const result = attempt(schema, each);
    return result === undefined ? Infinity : (result.issues?.length ?? 0);
  };
  return found > 0 && issuesOf(converted) < issuesOf(value) ? converted : value;
}

/**
 * Lists the invalid fields of a value that a map of `field` types has rejected.
 *
 * @param message - why it was rejected, which is the issue if each field is valid
 */
export function issuesOfFields(
  what: string,
  value: unknown,
  map: FieldMap,
  message: string,
): readonly SchemaIssue[] {
  const issues = Object.entries(map).flatMap(([name, type]) => {
    const parsed = parse(() => readFields(new Fields(what, value), { [name]: type }));
    return parsed.kind === 'parsed' ? [] : { message: parsed.message, path: [name] };
  });
  return issues.length === 0 || !isPlain(value) ? [{ message }] : issues;
}

/** Whether the typed JSON of a value may have bytes. */
export function mayHaveBytes(text: string): boolean {
  return text.includes('"$bytes"');
}

function changeIn(
  value: unknown,
  readers: Readers,
): { readonly path: unknown[]; readonly kind: string } | undefined {
  if (typeof value === 'function' || typeof value === 'symbol')
    return { path: [], kind: `a ${typeof value}` };
  if (!isObject(value)) return undefined;
  const isPlainObject = isPlain(value);
  if (isPlainObject && typeof value['toJSON'] === 'function') return { path: ['toJSON'], kind: 'a function' };
  if (!isPlainObject) {
    const name: unknown = (value as object).constructor?.name;
    if (readers.hasSchema && name === 'Buffer') return undefined;
    if ((value as object) instanceof UnstoredInstance || readers.isKept?.(value) === true) return undefined;
    if (!KEPT_CLASSES.has(name)) return { path: [], kind: `an instance of ${String(name) || 'a class'}` };
    if (types.isDate(value) || types.isUint8Array(value)) return undefined;
  }
  // A list of only undefined needs no warning: `Promise.all` returns one for calls without a result.
  if (Array.isArray(value) && value.every((each) => each === undefined)) return undefined;
  const entries = isPlainObject ? Object.entries(value) : Array.from(value as Iterable<unknown>).entries();
  for (const [name, each] of entries) {
    const change =
      !isPlainObject && each === undefined ? { path: [], kind: 'undefined' } : changeIn(each, readers);
    if (change !== undefined) return { ...change, path: [name, ...change.path] };
  }
  return undefined;
}
