import { types } from 'node:util';
import { DOCUMENT_BYTES_MAX, DOCUMENT_DEPTH_MAX } from '../../core/machine/collection/collection-limits.ts';
import { type FieldMap, readFields } from '../../core/machine/field.ts';
import { TTL_MAX_MS } from '../../core/machine/kv/kv-limits.ts';
import { Fields, parse } from '../../core/machine/parse.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { isObject, isRecord } from '../../lib/base/is-object.ts';
import { isStandardSchema, type StandardSchema, validate } from '../../lib/codec/standard-schema.ts';
import { fromTaggedValue, toTypedJson } from '../../lib/codec/typed-json.ts';

/** A document, or an object in one. */
export type Fieldset = Readonly<Record<string, unknown>>;

/**
 * Applies a schema to the documents of a collection. A write stores the schema's output. A read returns what is stored,
 * which another deployment may have written by another schema, and only adds the defaults of missing fields.
 */
export class DocumentShape {
  readonly #what: string;
  /** Undefined accepts every document. */
  readonly #schema: StandardSchema | undefined;
  readonly #fields: FieldMap | undefined;

  constructor(collection: string, schema: StandardSchema | FieldMap | 'any') {
    this.#what = `the document of ${JSON.stringify(collection)}`;
    if (schema === 'any') return;
    if (isStandardSchema(schema)) this.#schema = schema;
    else if (isRecord(schema) && Object.values(schema).every(isField)) this.#fields = schema;
    else
      throw new StoreError('BAD_REQUEST', `the schema of ${JSON.stringify(collection)} is invalid`, {
        advice:
          'Pass one schema for the whole document, such as z.object({ … }), or an object of `field` types.',
      });
  }

  /** Whether documents can have a field at this path. The fields of a Standard Schema cannot be listed. */
  mayHave(path: string): boolean {
    return this.#fields === undefined || Object.hasOwn(this.#fields, path.split('.', 1)[0] ?? '');
  }

  /**
   * Returns the schema's output for a document.
   *
   * @throws StoreError BAD_REQUEST that names the invalid field
   */
  check(input: unknown): Fieldset {
    const output = this.#schema === undefined ? input : validate(this.#what, this.#schema, input);
    if (!isRecord(output)) throw new StoreError('BAD_REQUEST', `${this.#what} must be an object`);
    const map = this.#fields;
    if (map === undefined) return output;
    const parsed = parse(() => {
      const fields = new Fields(this.#what, output);
      return fields.finish(readFields(fields, map));
    });
    if (parsed.kind === 'parsed') return parsed.value;
    throw new StoreError(parsed.code, parsed.message);
  }

  /**
   * Returns the text of a checked document.
   *
   * @throws StoreError BAD_REQUEST if a value would not come back as it is, VALUE_TOO_LARGE
   */
  serialize(document: Fieldset): string {
    const problem = whyNotStorable({ ...document }, 0);
    if (problem !== undefined)
      throw new StoreError('BAD_REQUEST', `${this.#what} is invalid: ${problem.slice(1)}`);
    const text = toTypedJson(document);
    if (3 * text.length <= DOCUMENT_BYTES_MAX || Buffer.byteLength(text) <= DOCUMENT_BYTES_MAX) return text;
    const sizes = Object.entries(document).map(([name, value]) => ({
      name,
      size: toTypedJson(value).length,
    }));
    const { name } = sizes.reduce((one, other) => (other.size > one.size ? other : one));
    const message = `${this.#what} has ${Buffer.byteLength(text)} bytes of at most ${DOCUMENT_BYTES_MAX}; its largest field is ${name}`;
    throw new StoreError('VALUE_TOO_LARGE', message, {
      advice: 'Split the document, or store large values elsewhere.',
    });
  }

  /** Converts a stored document, as `JSON.parse` returns it, in place. */
  read(json: unknown): Fieldset {
    const document = fromTaggedValue(json) as Fieldset;
    if (this.#schema !== undefined) addMissing(document, this.#known(document));
    return document;
  }

  /**
   * Returns the document to store after an update. Fields that this schema does not know stay as they are stored.
   *
   * @param changed - the document as the caller wants it
   */
  updated(stored: Fieldset, changed: unknown): Fieldset {
    const input = this.#fields === undefined ? changed : withoutUnknown(changed, this.#fields, stored);
    return withUnknown(this.check(input), changed, stored, this.#known(stored)) as Fieldset;
  }

  /** Returns a stored document as this schema sees it; undefined if it does not fit. */
  #known(stored: Fieldset): unknown {
    if (this.#fields !== undefined) return withoutUnknown(stored, this.#fields, stored);
    const result = this.#schema?.['~standard'].validate(stored);
    if (result === undefined || !('then' in result))
      return result?.issues === undefined ? result?.value : undefined;
    result.catch(() => undefined);
    return undefined;
  }
}

/**
 * Converts a TTL to the form of a write, where 0 stands for none.
 *
 * @throws StoreError BAD_REQUEST
 */
export function ttlOf(ttlMs: number | undefined): number | undefined {
  if (ttlMs === undefined) return undefined;
  if (ttlMs === Infinity) return 0;
  if (typeof ttlMs === 'number' && ttlMs > 0 && ttlMs <= TTL_MAX_MS) return Math.ceil(ttlMs);
  throw new StoreError(
    'BAD_REQUEST',
    `ttlMs must be a positive number, or Infinity for no expiry, not ${ttlMs}`,
  );
}

/** Returns the paths of the fields that are explicitly undefined. */
export function unsetPaths(value: unknown): readonly (readonly string[])[] {
  if (!isPlain(value)) return [];
  return Object.entries(value).flatMap(([name, each]) =>
    each === undefined ? [[name]] : unsetPaths(each).map((path) => [name, ...path]),
  );
}

/** Merges objects recursively, as an upsert does. An undefined field of `patch` is undefined in the result. */
export function patched(document: unknown, patch: unknown): unknown {
  if (!isPlain(document) || !isPlain(patch)) return patch;
  const changes = Object.entries(patch).map(([name, value]) => [name, patched(own(document, name), value)]);
  return { ...document, ...Object.fromEntries(changes) };
}

function addMissing(stored: unknown, known: unknown): void {
  if (stored === known || !isObject(stored) || !isObject(known)) return;
  if (Array.isArray(stored) && Array.isArray(known)) {
    if (stored.length === known.length) stored.forEach((item, at) => addMissing(item, known[at]));
  } else if (isPlain(stored) && isPlain(known)) {
    for (const name in known) {
      if (Object.hasOwn(stored, name)) addMissing(stored[name], known[name]);
      else if (known[name] !== undefined) (stored as Record<string, unknown>)[name] = known[name];
    }
  }
}

/** Adds the stored fields that the schema has dropped to its output. `known` is `stored` as the schema sees it. */
function withUnknown(output: unknown, changed: unknown, stored: unknown, known: unknown): unknown {
  if (Array.isArray(output) && Array.isArray(changed) && Array.isArray(stored)) {
    if (output.length !== changed.length) return output;
    // Items may have moved, so each keeps its own values of the fields that any stored item has.
    const names = new Set(stored.filter(isPlain).flatMap((item) => Object.keys(item)));
    return output.map((item, at) => {
      const given: unknown = changed[at];
      const kept = isPlain(given)
        ? Object.fromEntries(Object.entries(given).filter(([name]) => names.has(name)))
        : given;
      return withUnknown(item, given, kept, undefined);
    });
  }
  if (!isPlain(output) || !isPlain(stored)) return output;
  const fields = new Map(Object.entries(output));
  for (const [name, value] of Object.entries(stored)) {
    const given = own(changed, name);
    if (fields.has(name)) fields.set(name, withUnknown(fields.get(name), given, value, own(known, name)));
    else if (given !== undefined || (isPlain(known) && !Object.hasOwn(known, name))) fields.set(name, value);
  }
  return Object.fromEntries(fields);
}

/** Omits the fields that are stored but not in the map. Other unknown fields stay, so that checking reports them. */
function withoutUnknown(value: unknown, map: FieldMap | undefined, stored: unknown): unknown {
  if (map === undefined) return value;
  if (Array.isArray(value)) {
    const all: unknown = Array.isArray(stored)
      ? Object.fromEntries(stored.filter(isPlain).flatMap((item) => Object.entries(item)))
      : {};
    return value.map((item) => withoutUnknown(item, map, all));
  }
  if (!isPlain(value)) return value;
  const kept = Object.entries(value).filter(
    ([name]) => Object.hasOwn(map, name) || own(stored, name) === undefined,
  );
  return Object.fromEntries(
    kept.map(([name, each]) => [name, withoutUnknown(each, map[name]?.fields, own(stored, name))]),
  );
}

/** Returns `.path: reason` for the first value that JSON would change; undefined if there is none. */
function whyNotStorable(value: unknown, depth: number): string | undefined {
  if (typeof value === 'function' || typeof value === 'symbol') return `: a ${typeof value} cannot be stored`;
  if (!isObject(value) || types.isDate(value) || types.isUint8Array(value)) return undefined;
  if (depth === DOCUMENT_DEPTH_MAX)
    return `: it contains itself, or is nested more than ${DOCUMENT_DEPTH_MAX} deep`;
  const isList = Array.isArray(value) || types.isMap(value) || types.isSet(value);
  if (!isList && !isPlain(value))
    return ': an instance of a class cannot be stored; convert it to text or a plain object';
  const entries = isList ? [...(value as Iterable<unknown>)].entries() : Object.entries(value);
  for (const [name, each] of entries) {
    const problem =
      isList && each === undefined ? ': a list cannot hold undefined' : whyNotStorable(each, depth + 1);
    if (problem !== undefined) return `.${name}${problem}`;
  }
  return undefined;
}

/** Whether a value is an object literal, of this realm or another. */
function isPlain(value: unknown): value is Fieldset {
  if (!isObject(value)) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null || Object.getPrototypeOf(prototype) === null;
}

function own(object: unknown, name: string): unknown {
  return isObject(object) && Object.hasOwn(object, name) ? object[name] : undefined;
}

function isField(value: unknown): boolean {
  return isObject(value) && typeof value['read'] === 'function';
}
