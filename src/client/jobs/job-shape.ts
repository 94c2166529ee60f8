import { type BodyOf, type FieldMap, requireFields } from '../../core/machine/framework/field.ts';
import { errorMessage, StoreError } from '../../lib/base/errors.ts';
import { isObject, isPlain } from '../../lib/base/is-object.ts';
import { isStandardSchema, type StandardSchema, validate } from '../../lib/codec/standard-schema.ts';
import { fromTypedJson, toTypedJson } from '../../lib/codec/typed-json.ts';
import { checkFields } from '../check-fields.ts';
import { hasFields } from '../collection/plain-objects.ts';
import { mayHaveBytes, refuseIfChanged, withBuffers } from '../stored-values.ts';
import { refuseStrippedFields } from './stripped-fields.ts';

/** Serializes values to text and parses them back. */
export interface Shape<Value, Written = Value> {
  /**
   * @param options - `isWhole` also refuses the fields that `read` would ignore, as a sender does
   * @throws StoreError if the value's fields do not match the definition
   */
  write(value: Written, options?: { readonly isWhole?: boolean }): string;
  /** Ignores unknown fields, since newer producers may send additional fields. */
  read(text: string): Value;
  /** True for a Standard Schema, whose fields cannot be listed, and whose defaults may be generated. */
  readonly isOpaque?: boolean;
  /** What describes the values; absent if any value is allowed. */
  readonly schema?: JobSchema | undefined;
}

/** Describes a job's input or result: an object of `field` types, or a schema of zod, valibot, arktype or a similar library. */
export type JobSchema = FieldMap | StandardSchema;

/** The type that a schema accepts (`input`), or that it produces (`output`). They differ by defaults and transformations. */
export type JobValueOf<
  Schema extends JobSchema,
  Side extends 'input' | 'output',
> = Schema extends StandardSchema
  ? NonNullable<Schema['~standard']['types']>[Side]
  : Schema extends FieldMap
    ? BodyOf<Schema>
    : never;

type ChangeCheck = (what: string, value: unknown, reader: { readonly hasSchema: boolean }) => void;

/**
 * Returns the serialization of the values that a schema describes. A missing schema is an empty set of fields.
 *
 * @param what - names the value in error messages
 * @param onChange - reports a value that would not be read back as it is
 */
export function shapeOf(
  what: string,
  schema: JobSchema = {},
  onChange: ChangeCheck = refuseIfChanged,
): Shape<unknown> {
  if (isStandardSchema(schema)) return shapeOfSchema(what, schema, onChange);
  const [name] = Object.entries(schema ?? {}).find(([, each]) => isStandardSchema(each)) ?? [];
  if (name === undefined) return shapeOfFields(what, schema);
  throw new StoreError('BAD_REQUEST', `${what} has a schema for the single field ${JSON.stringify(name)}`, {
    advice: 'Pass one schema for the whole value, such as z.object({ … }).',
  });
}

/**
 * Serializes a value of any type. See `toTypedJson`.
 *
 * @param onChange - reports a value that would not be read back as it is
 * @throws StoreError BAD_REQUEST if the value contains itself
 */
export function serialize(what: string, value: unknown, onChange: ChangeCheck): string {
  const text = toText(what, value);
  onChange(what, value, { hasSchema: false });
  return text;
}

function toText(what: string, value: unknown): string {
  try {
    return toTypedJson(value);
  } catch (error) {
    throw new StoreError('BAD_REQUEST', `${what} cannot be stored as JSON: ${errorMessage(error)}`);
  }
}

/** Stores the schema's input, so that each reader applies its transformations exactly once. */
function shapeOfSchema(what: string, schema: StandardSchema, onChange: ChangeCheck): Shape<unknown> {
  const decode = (text: string): unknown => {
    const value = readJson(what, text, fromTypedJson);
    return mayHaveBytes(text) ? withBuffers(schema, value) : value;
  };
  const write = (given: unknown, { isWhole = false } = {}): string => {
    const value = isDataObject(given) ? { ...given } : given;
    const text = toText(what, value);
    // Validates what the reader will see, so that a value that JSON cannot hold fails in the writer.
    const stored = decode(text);
    validate(what, schema, stored);
    onChange(what, value, { hasSchema: true });
    if (isWhole) refuseStrippedFields(what, schema, stored);
    return text;
  };
  return {
    isOpaque: true,
    schema,
    read: (text) => validate(what, schema, decode(text)),
    write,
  };
}

/** Whether a value is an instance of a class whose own fields hold all of its data, such as a data transfer object. */
function isDataObject(value: unknown): value is object {
  if (!hasFields(value) || isPlain(value) || 'toJSON' in value) return false;
  for (
    let parent = Object.getPrototypeOf(value);
    Object.getPrototypeOf(parent) !== null;
    parent = Object.getPrototypeOf(parent)
  )
    if (Object.values(Object.getOwnPropertyDescriptors(parent)).some((each) => 'get' in each)) return false;
  return true;
}

function shapeOfFields(what: string, fields: FieldMap): Shape<unknown> {
  requireFields(fields, what);
  const parseText = (text: string): unknown => fromJson(JSON.parse(text === '' ? '{}' : text), fields);
  return {
    schema: fields,
    write: (value) => JSON.stringify(withBase64(checkFields(what, fields, value))),
    read: (text) => checkFields(what, fields, readJson(what, text, parseText), { isStrict: false }),
  };
}

/** Converts bytes to `{ base64 }`, the form that the command line shows. */
export function withBase64(value: unknown): unknown {
  if (value instanceof Uint8Array) return { base64: Buffer.from(value).toString('base64') };
  if (Array.isArray(value)) return value.map(withBase64);
  if (!isObject(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, withBase64(each)]));
}

/** Converts `{ base64 }` to bytes, except where the definition expects an object with `fields`. */
function fromJson(value: unknown, fields: FieldMap | undefined): unknown {
  if (Array.isArray(value)) return value.map((each) => fromJson(each, fields));
  if (!isObject(value)) return value;
  const entries = Object.entries(value);
  const { base64 } = value;
  if (fields === undefined && typeof base64 === 'string' && entries.length === 1)
    return new Uint8Array(Buffer.from(base64, 'base64'));
  return Object.fromEntries(entries.map(([name, each]) => [name, fromJson(each, fields?.[name]?.fields)]));
}

function readJson(what: string, text: string, parseText: (text: string) => unknown): unknown {
  try {
    return parseText(text);
  } catch (error) {
    throw new StoreError('BAD_REQUEST', `${what} needs JSON such as {"id":17}, not ${text.slice(0, 60)}`, {
      cause: error,
    });
  }
}
