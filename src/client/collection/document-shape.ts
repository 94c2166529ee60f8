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
  attempt,
  isStandardSchema,
  outputOf,
  type StandardSchema,
  validate,
} from '../../lib/codec/standard-schema.ts';
import { fromTaggedValue, toTypedJson } from '../../lib/codec/typed-json.ts';
import { warnOnce } from '../../lib/process/warn-once.ts';
import { issuesOfFields, warnIfChanged, withBuffers } from '../stored-values.ts';
import { ForeignValues, knownFields } from './foreign-values.ts';
import { type Fieldset, isPlain, nested, own, patched, withoutUnset } from './plain-objects.ts';
import { asksForMore } from './schema-probes.ts';

/** The checked input of an upsert. */
export interface Upsert {
  readonly checked: Fieldset;
  /**
   * Whether to read the stored document instead of merging `checked` in the cluster. `required`: the merge could reset a
   * field to its default, strip unknown fields from a list, or skip `derive`. `useful`: it could give an invalid document.
   */
  readonly reading: 'required' | 'useful' | 'needless';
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
  readonly #derive: ((document: never) => unknown) | undefined;
  /** The schema in a form that strips unknown fields, which tells them from the fields that an update removes. */
  #stripping: StandardSchema | undefined;
  /** The paths, each with a type, at which the schema has accepted a value of a query. */
  readonly #accepted = new Set<string>();

  constructor(
    collection: string,
    schema: StandardSchema | FieldMap | 'any',
    derive?: (document: never) => unknown,
  ) {
    this.#derive = derive;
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

  /** Whether every write must run `derive`. */
  get hasDerive(): boolean {
    return this.#derive !== undefined;
  }

  /**
   * Checks that the cluster can add to a field without this schema.
   *
   * @throws StoreError BAD_REQUEST
   */
  checkIncrement(path: string, by: number): void {
    const advice = 'Call `increment` of the collection, or of `tx.collection`.';
    if (this.#derive !== undefined)
      throw new StoreError(
        'BAD_REQUEST',
        `op.increment() does not read ${this.#what}, which derive() needs`,
        {
          advice,
        },
      );
    if (!this.mayHave(path))
      throw new StoreError('BAD_REQUEST', `${this.#what} has no field ${JSON.stringify(path)}`);
    const schema = this.#schema;
    if (Number.isInteger(by) || !Number.isFinite(by)) return;
    if (
      schema === undefined
        ? this.#fields !== undefined
        : rejectsAt(schema, path, 1.5) && !rejectsAt(schema, path, 2)
    )
      throw new StoreError(
        'BAD_REQUEST',
        `${path} of ${this.#what} is a whole number, so ${by} cannot be added`,
      );
  }

  /** Whether documents can have a field at this path. The fields of a Standard Schema and of `derive` cannot be listed. */
  mayHave(path: string): boolean {
    return (
      this.#fields === undefined ||
      this.#derive !== undefined ||
      Object.hasOwn(this.#fields, path.split('.', 1)[0] ?? '')
    );
  }

  /**
   * Returns the document to store for an insert or a replacement.
   *
   * @throws StoreError BAD_REQUEST that names the invalid field
   */
  created(input: unknown): Fieldset {
    return this.#withDerived(this.#check(input));
  }

  /**
   * Returns what a writer that cannot read merges into the stored document.
   *
   * @throws StoreError BAD_REQUEST
   */
  mergedBlindly(input: unknown): Fieldset {
    if (this.#derive === undefined) return withRemovals(this.#check(input), input) as Fieldset;
    throw new StoreError('BAD_REQUEST', `op.upsert cannot read ${this.#what}, which derive() needs`, {
      advice: 'Call upsert in transact(), or pass the whole document with `replace: true`.',
    });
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
    warnIfChanged(this.#what, document, { hasSchema: true });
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
    const schema = this.#schema;
    if (schema === undefined) return document;
    const known = outputOf(schema, document);
    const fitted = known === undefined ? (withBuffers(schema, document) as Fieldset) : document;
    addMissing(fitted, fitted === document ? known : outputOf(schema, fitted));
    return fitted;
  }

  /**
   * Returns the document to store after an update, or an upsert that reads. Fields that this schema does not know stay
   * as they are stored, and so do unchanged values that it would transform again.
   *
   * @param changed - the document as the caller wants it
   * @param patch - the fields that the caller has set, unless a function has changed the document
   */
  updated(stored: Fieldset, changed: unknown, patch: unknown): Fieldset {
    const known = this.#known(stored);
    // A stored document that does not fit, for example because it lacks a new field, may fit with the changes.
    const input = known === undefined ? withoutUnset(patched(stored, changed)) : stored;
    const foreign = new ForeignValues(stored, { input, known: known ?? this.#known(input) }, this.#known);
    let output: Fieldset;
    try {
      output = this.#check(this.#fields === undefined ? changed : foreign.without(changed, this.#fields));
    } catch (error) {
      if (known !== undefined || !(error instanceof StoreError)) throw error;
      throw new StoreError(error.code, error.message, { advice: STORED_MISFIT_ADVICE, issues: error.issues });
    }
    const restored = foreign.restore(output, changed, patch) as Fieldset;
    for (const path of foreign.stale.slice(0, 1)) {
      const message = `${path} of ${this.#what} keeps its value, because the schema computes it from a value that it would transform twice: compute it in derive()`;
      warnOnce(message, { code: 'KVORUM_STALE_VALUE' });
    }
    return this.#withDerived(restored);
  }

  /** Checks the input of an upsert that merges. It may have the stored fields that this schema does not know. */
  upsert(input: unknown): Upsert {
    const checked = withRemovals(this.#check(knownFields(input, this.#fields)), input) as Fieldset;
    const reading = this.#readingFor(input, checked);
    const over = (stored: Fieldset | undefined): Fieldset => {
      if (stored === undefined)
        return this.#fields === undefined ? this.#withDerived(checked) : this.created(input);
      // A merge that changes only the given fields need not wait until the others fit this schema.
      const isPlainMerge =
        reading === 'needless' || (reading === 'useful' && this.#known(stored) === undefined);
      if (isPlainMerge) return patched(stored, { ...checked }) as Fieldset;
      return this.updated(stored, patched(stored, { ...(input as Fieldset) }), input);
    };
    return { checked, reading, over };
  }

  /**
   * Returns the type that the schema has at a path, if a query's value is such a date or number in another form, as from
   * a URL. The query would silently find nothing.
   */
  expectedType(
    field: string,
    value: unknown,
    { isItem = false }: { readonly isItem?: boolean } = {},
  ): 'Date' | 'number' | undefined {
    const [schema, path] = [this.#schema, isItem ? field + FIRST_ITEM : field];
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

  #readingFor(input: unknown, checked: Fieldset): Upsert['reading'] {
    const schema = this.#schema;
    if (this.#derive !== undefined) return 'required';
    if (this.#fields !== undefined)
      return hasMore(checked, input) || hasMore(input, checked) ? 'required' : 'needless';
    if (schema === undefined) return 'needless';
    if (hasMore(checked, input)) return 'required';
    return asksForMore((each) => outputOf(schema, each), withoutUnset(input)) ? 'useful' : 'needless';
  }

  /** Returns the schema's output. An undefined field counts as absent, which some libraries would not accept. */
  #check(input: unknown): Fieldset {
    const output = this.#schema === undefined ? input : this.#validate(this.#schema, input);
    if (!isRecord(output)) throw new StoreError('BAD_REQUEST', `${this.#what} must be an object`);
    const map = this.#fields;
    if (map === undefined) return output;
    const parsed = parse(() => {
      const fields = new Fields(this.#what, withoutUnset(output));
      return fields.finish(readFields(fields, map));
    });
    if (parsed.kind === 'parsed') return parsed.value;
    throw new StoreError(parsed.code, parsed.message, {
      issues: issuesOfFields(this.#what, output, map, parsed.message),
    });
  }

  #validate(schema: StandardSchema, input: unknown): unknown {
    try {
      return validate(this.#what, schema, input);
    } catch (error) {
      if (!(error instanceof StoreError) || error.issues === undefined) throw error;
      return validate(this.#what, schema, withoutUnset(input));
    }
  }

  #withDerived(document: Fieldset): Fieldset {
    if (this.#derive === undefined) return document;
    const derived = this.#derive(withoutUnset(document) as never);
    if (isPlain(derived)) return { ...document, ...derived };
    throw new StoreError(
      'BAD_REQUEST',
      `derive() for ${this.#what} must be synchronous, and return an object of fields`,
    );
  }

  /** Returns a document as this schema sees it; undefined if it does not fit. */
  readonly #known = (document: unknown): unknown => {
    if (this.#schema === undefined) return knownFields(document, this.#fields);
    this.#stripping ??= strippingOf(this.#schema);
    return outputOf(this.#stripping, document);
  };
}

/** Ends the path of a list's first item. */
const FIRST_ITEM = '.0';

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

/** Whether a schema reports an issue at a path, for a document that has only this value there. */
function rejectsAt(schema: StandardSchema, path: string, value: unknown): boolean {
  const hasIssue = (field: string, held: unknown, at = field): boolean =>
    [...(attempt(schema, nested(field.split('.'), held))?.issues ?? [])].some(
      (issue) =>
        Array.from(issue.path ?? [], (part) => String(typeof part === 'object' ? part.key : part)).join(
          '.',
        ) === at,
    );
  if (!path.endsWith(FIRST_ITEM)) return hasIssue(path, value);
  const list = path.slice(0, -FIRST_ITEM.length);
  // The issues of a set do not name the item.
  return hasIssue(list, [value], path) || (hasIssue(list, new Set([value])) && !hasIssue(list, new Set()));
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

/** Marks the fields that the input removes as undefined, also those that the schema has stripped. */
function withRemovals(output: unknown, input: unknown, depth = 0): unknown {
  if (output === input || !isPlain(output) || !isPlain(input) || depth > DOCUMENT_DEPTH_MAX) return output;
  const fields = Object.entries(input)
    .filter(([name, value]) => value === undefined || Object.hasOwn(output, name))
    .map(([name, value]) => [name, withRemovals(own(output, name), value, depth + 1)]);
  return { ...output, ...Object.fromEntries(fields) };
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
