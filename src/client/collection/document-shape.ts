import { types } from 'node:util';
import {
  DOCUMENT_BYTES_MAX,
  DOCUMENT_DEPTH_MAX,
} from '../../core/machine/features/collection/collection-limits.ts';
import { type FieldMap, readFields } from '../../core/machine/framework/field.ts';
import { Fields, parse } from '../../core/machine/framework/parse.ts';
import { TTL_MAX_MS } from '../../core/machine/store/keys/kv-limits.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { isObject, isRecord } from '../../lib/base/is-object.ts';
import {
  isStandardSchema,
  type SchemaResult,
  type StandardSchema,
  validate,
} from '../../lib/codec/standard-schema.ts';
import { fromTaggedValue, toTypedJson } from '../../lib/codec/typed-json.ts';
import { ForeignValues, knownFields } from './foreign-values.ts';
import { type Fieldset, isPlain, nested, own, patched, unsetPaths } from './plain-objects.ts';

/** The checked input of an upsert. */
export interface Upsert {
  readonly checked: Fieldset;
  /** Whether merging `checked` could reset a stored field to its default, or strip unknown fields from a list. */
  readonly needsStored: boolean;
  /** Returns the document to store in place of `stored`. */
  over(stored: Fieldset | undefined): Fieldset;
}

/**
 * Applies a schema to the documents of a collection. A write stores the schema's output. A read returns what is stored,
 * which another deployment may have written by another schema, and only adds the defaults of missing fields.
 */
export class DocumentShape {
  readonly #what: string;
  /** Undefined accepts every document. */
  readonly #schema: StandardSchema | undefined;
  readonly #fields: FieldMap | undefined;
  /** The schema in a form that strips unknown fields, which tells them from the fields that an update removes. */
  #stripping: StandardSchema | undefined;
  /** The paths, each with a type, at which the schema has accepted a value of a query. */
  readonly #accepted = new Set<string>();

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
    if (parsed.kind !== 'parsed') throw new StoreError(parsed.code, parsed.message);
    // The readers omit a field that is explicitly undefined, but an upsert must remove it.
    const unset = unsetPaths(output).map((path) => nested(path, undefined));
    return unset.reduce(patched, parsed.value) as Fieldset;
  }

  /**
   * Returns the text of a checked document.
   *
   * @throws StoreError BAD_REQUEST if a value would not come back as it is, VALUE_TOO_LARGE
   */
  serialize(checked: Fieldset): string {
    const document = { ...checked };
    const problem = whyNotStorable(document, 0);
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
    if (this.#schema !== undefined) addMissing(document, outputOf(this.#schema, document));
    return document;
  }

  /**
   * Returns the document to store after an update. Fields that this schema does not know stay as they are stored, and
   * so do unchanged values that it would transform again.
   *
   * @param changed - the document as the caller wants it
   * @param patch - the fields that the caller has set, unless a function has changed the document
   */
  updated(stored: Fieldset, changed: unknown, patch: unknown): Fieldset {
    // A stored document that does not fit, for example because it lacks a new field, may fit with the changes.
    const known = this.#known(stored) ?? this.#known(patched(stored, changed));
    const foreign = new ForeignValues(stored, known);
    try {
      const output = this.check(
        this.#fields === undefined ? changed : foreign.without(changed, this.#fields),
      );
      return foreign.restore(output, changed, patch) as Fieldset;
    } catch (error) {
      if (known !== undefined || this.#schema === undefined || !(error instanceof StoreError)) throw error;
      if (this.#known(stored) !== undefined) throw error;
      throw new StoreError(error.code, error.message, { advice: STORED_MISFIT_ADVICE });
    }
  }

  /** Checks the input of an upsert that merges. It may have the stored fields that this schema does not know. */
  upsert(input: unknown): Upsert {
    const fields = this.#fields;
    const checked = this.check(knownFields(input, fields));
    const needsStored =
      fields === undefined
        ? this.#schema !== undefined && hasMore(checked, input)
        : hasMore(checked, input) || hasMore(input, checked);
    const over = (stored: Fieldset | undefined): Fieldset => {
      if (stored === undefined) return fields === undefined ? checked : this.check(input);
      const changed = patched(stored, { ...(input as Fieldset) });
      if (needsStored && this.#known(changed) !== undefined) return this.updated(stored, changed, input);
      return patched(stored, { ...checked }) as Fieldset;
    };
    return { checked, needsStored, over };
  }

  /**
   * Returns the type that the schema has at a path, if a query's value is such a date or number in another form, as from
   * a URL. The query would silently find nothing.
   */
  expectedType(path: string, value: unknown): 'Date' | 'number' | undefined {
    const schema = this.#schema;
    const isSuspect = typeof value === 'number' || (typeof value === 'string' && /^-?\d/.test(value));
    if (schema === undefined || !isSuspect || this.#accepted.has(typeof value + path)) return undefined;
    if (!rejectsAt(schema, path, value)) return void this.#accepted.add(typeof value + path);
    // A schema that coerces also accepts an imitation, which says nothing about its type.
    const fits = (each: unknown): boolean =>
      !rejectsAt(schema, path, each) &&
      rejectsAt(schema, path, { valueOf: () => Number(each), toString: () => String(each) });
    if (typeof value === 'string' && fits(Number(value))) return 'number';
    return fits(new Date(value)) ? 'Date' : undefined;
  }

  /** Returns a document as this schema sees it; undefined if it does not fit. */
  #known(document: unknown): unknown {
    if (this.#schema === undefined) return knownFields(document, this.#fields);
    this.#stripping ??= strippingOf(this.#schema);
    return outputOf(this.#stripping, document);
  }
}

const STORED_MISFIT_ADVICE =
  "The stored document does not fit the schema either. Correct it in the update, or use a schema that accepts its own output and other deployments' documents.";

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

/** Validates a value that need not fit. Returns undefined if the schema throws or is asynchronous. */
function attempt(schema: StandardSchema, value: unknown): SchemaResult<unknown> | undefined {
  try {
    const result = schema['~standard'].validate(value);
    if (!('then' in result)) return result;
    result.catch(() => undefined);
  } catch {
    // A transformation may throw for a value that is already its output.
  }
  return undefined;
}

function outputOf(schema: StandardSchema, value: unknown): unknown {
  const result = attempt(schema, value);
  return result?.issues === undefined ? result?.value : undefined;
}

/** Whether a schema reports an issue at a path, for a document that has only this value there. */
function rejectsAt(schema: StandardSchema, path: string, value: unknown): boolean {
  const issues = attempt(schema, nested(path.split('.'), value))?.issues ?? [];
  return [...issues].some(
    (issue) =>
      Array.from(issue.path ?? [], (part) => String(typeof part === 'object' ? part.key : part)).join('.') ===
      path,
  );
}

/** Unlike other libraries, arktype passes unknown fields through by default. */
function strippingOf(
  schema: StandardSchema & { onDeepUndeclaredKey?(rule: 'delete'): StandardSchema },
): StandardSchema {
  try {
    return schema.onDeepUndeclaredKey?.('delete') ?? schema;
  } catch {
    // It refuses a union whose branches would strip different fields from one value.
    return schema;
  }
}

/** Whether a value has a field that another lacks, or a list of objects or lists. */
function hasMore(value: unknown, other: unknown, depth = 0): boolean {
  if (Array.isArray(value)) return value.some((item) => isPlain(item) || Array.isArray(item));
  // `serialize` refuses a deeper value, which may contain itself.
  if (depth > DOCUMENT_DEPTH_MAX) return true;
  if (!isPlain(value)) return false;
  const lacks = (name: string): boolean => !isObject(other) || !Object.hasOwn(other, name);
  return Object.keys(value).some((name) => lacks(name) || hasMore(value[name], own(other, name), depth + 1));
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

function isField(value: unknown): boolean {
  return isObject(value) && typeof value['read'] === 'function';
}
