/** Schemas of the fields of requests and responses. They describe JSON with its tags, and have the converted types. */

import { type TObject, type TOptional, type TProperties, type TSchema, type TUnsafe, Type } from 'typebox';
import type { Bytes } from '../../client/bytes.ts';
import { type PlainObject, ownValue } from '../../client/collection/plain-objects.ts';
import { TTL_MAX_MS } from '../../core/machine/store/keys/kv-limits.ts';
import { isPlain, isRecord } from '../../lib/base/is-object.ts';
import { fromTaggedValue } from '../../lib/codec/typed-json.ts';
import { InputValidator, invalidBodyField } from '../shared/input-validator.ts';

/** The values that an application's schemas describe, as a caller sends them and as it gets them. */
export type Payload =
  | 'NewDocument'
  | 'Document'
  | 'Input'
  | 'ReceivedInput'
  | 'NewResult'
  | 'Result'
  | 'Data';

/** Keyword of a schema that stands for an application's. */
export const PAYLOAD_KEYWORD = 'x-payload';

export const BYTES: TUnsafe<Bytes> = Type.Unsafe<Bytes>(
  Type.Union([Type.String(), tagged('$bytes')], { description: 'a text, or {"$bytes":"BASE64"}' }),
);
export const DOCUMENT_KEY: TUnsafe<string | number> = Type.Unsafe<string | number>({
  type: ['string', 'number'],
});
export const CURSOR: TSchema = {
  type: ['string', 'null'],
  description: 'Continues with the next page; null on the last',
};

/** Accepts any value, since the application's schema validates it. The documentation shows that schema. */
export function payload(name: Payload): TUnsafe {
  return Type.Unsafe<unknown>({ [PAYLOAD_KEYWORD]: name });
}

export function tagged(tag: string, content: TSchema = Type.String()): TObject {
  return strictObject({ [tag]: content });
}

export function strictObject(fields: TProperties): TObject {
  return Type.Object(fields, { additionalProperties: false });
}

export function optionalText(description: string): TOptional<TUnsafe<string>> {
  return Type.Optional(Type.Unsafe<string>({ type: 'string', description }));
}

export function optionalInteger(
  description: string,
  minimum: number,
  maximum: number = TTL_MAX_MS,
): TOptional<TUnsafe<number>> {
  return Type.Optional(Type.Unsafe<number>({ type: 'integer', minimum, maximum, description }));
}

/** A missing ETag must not make a write unconditional. */
const CONDITION_FIELDS: readonly string[] = ['ifMatch', 'ifNoneMatch'];

/**
 * Returns a function that validates an object with these fields, and converts its tagged values in place. Null counts
 * as absent, except in a `payload` and in a condition. The function throws the Problem `invalid`.
 */
export function fieldReader(fields: TProperties): (given: unknown) => PlainObject {
  const validator = new InputValidator({ body: strictObject(fields) });
  const options = Object.entries(fields).filter(
    ([name, schema]) => !(PAYLOAD_KEYWORD in schema) && !CONDITION_FIELDS.includes(name),
  );
  return (body) => {
    if (isRecord(body))
      for (const [name] of options) if (ownValue(body, name) === null) Reflect.deleteProperty(body, name);
    validator.check({ path: {}, query: [], headers: {}, body });
    return fromTaggedValue(body) as PlainObject;
  };
}

/** @throws Problem `invalid` */
export function requireObject(value: unknown, pointer: string): PlainObject {
  if (isPlain(value)) return value;
  throw invalidBodyField(pointer, 'must be an object');
}
