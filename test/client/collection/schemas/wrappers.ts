/** The leaves, containers and wrappers of each schema library. A wrapper gets a valid value of its schema, for a default. */

import { scope, type } from 'arktype';
import * as v from 'valibot';
import { z } from 'zod';
import { z as z3 } from 'zod/v3';
import type { Untyped } from '../../../support/untyped.ts';

type Wrapper = (schema: Untyped, valid: unknown) => Untyped;

export interface Library {
  readonly leaves: Readonly<Record<Leaf, Untyped>>;
  readonly object: (fields: Untyped) => Untyped;
  readonly list: (item: Untyped) => Untyped;
  readonly union: (one: Untyped, other: Untyped) => Untyped;
  readonly intersection: (one: Untyped, other: Untyped) => Untyped;
  /** The wrappers whose values a shape describes, and those for which it may say "unknown". */
  readonly described: Readonly<Record<string, Wrapper>>;
  readonly opaque: Readonly<Record<string, Wrapper>>;
  /** The wrappers of objects only. */
  readonly ofObjects: Readonly<Record<string, Wrapper>>;
}

/** A valid value of each leaf. */
export const LEAVES: Readonly<Record<Leaf, unknown>> = {
  text: 'a',
  trimmed: 'a',
  number: 1.5,
  positive: 0.5,
  stock: 3,
  boolean: false,
  bigint: 1n,
  date: new Date(1),
  choice: 'b',
};
export type Leaf =
  | 'text'
  | 'trimmed'
  | 'number'
  | 'positive'
  | 'stock'
  | 'boolean'
  | 'bigint'
  | 'date'
  | 'choice';

const yes = (): true => true;
const same = (value: unknown): unknown => value;
const swap = (value: unknown): unknown => (typeof value === 'string' ? 7 : 'other');

function zodOf(library: Untyped): Omit<Library, 'described' | 'opaque' | 'ofObjects'> {
  return {
    leaves: {
      text: library.string(),
      trimmed: library.string().trim(),
      number: library.number(),
      positive: library.number().positive().lt(3),
      stock: library.number().int().min(0).max(3),
      boolean: library.boolean(),
      bigint: library.bigint(),
      date: library.date(),
      choice: library.enum(['a', 'b']),
    },
    object: (fields) => library.object(fields),
    list: (item) => library.array(item),
    union: (one, other) => one.or(other),
    intersection: (one, other) => one.and(other),
  };
}

const ZOD_WRAPPERS: Readonly<Record<string, Wrapper>> = {
  optional: (schema) => schema.optional(),
  nullable: (schema) => schema.nullable(),
  nullish: (schema) => schema.nullish(),
  default: (schema, valid) => schema.default(() => valid),
  catch: (schema, valid) => schema.catch(() => valid),
  readonly: (schema) => schema.readonly(),
  brand: (schema) => schema.brand('name'),
  describe: (schema) => schema.describe('text'),
  refine: (schema) => schema.refine(yes),
  superRefine: (schema) => schema.superRefine(() => undefined),
  pipe: (schema) => schema.pipe(schema),
};

export const LIBRARIES: Readonly<Record<string, Library>> = {
  zod: {
    ...zodOf(z),
    described: {
      ...ZOD_WRAPPERS,
      exactOptional: (schema) => z.exactOptional(schema),
      nonoptional: (schema) => schema.nonoptional(),
      prefault: (schema, valid) => schema.prefault(() => valid),
      meta: (schema) => schema.meta({ title: 'text' }),
      check: (schema) => schema.check(z.describe('text'), () => undefined),
      clone: (schema) => schema.clone(),
      compile: (schema) => z.compile(schema),
      lazy: (schema) => z.lazy(() => schema),
      overwrite: (schema) => schema.overwrite(same),
      preprocess: (schema) => z.preprocess(same, schema),
      codec: (schema) => z.codec(schema, schema, { decode: same, encode: same }),
      invertCodec: (schema) => z.invertCodec(z.codec(schema, schema, { decode: same, encode: same })),
      afterUnknown: (schema) => z.unknown().pipe(schema),
      xor: (schema) => z.xor([schema, z.never()]),
      success: (schema) => z.success(schema),
      record: (schema) => z.record(z.string(), schema),
      set: (schema) => z.set(schema),
    },
    opaque: {
      transform: (schema) => schema.transform(swap),
      tuple: (schema) => z.tuple([schema]),
      map: (schema) => z.map(z.string(), schema),
      custom: (schema) => z.custom((value) => schema.safeParse(value).success),
    },
    ofObjects: {
      partial: (schema) => schema.partial(),
      required: (schema) => schema.partial().required(),
      deepPartial: (schema) => z.deepPartial(schema),
      strict: (schema) => schema.strict(),
      loose: (schema) => schema.loose(),
      catchall: (schema) => schema.catchall(z.number()),
      input: (schema) => z.input(schema),
    },
  },
  zod3: {
    ...zodOf(z3),
    described: {
      ...ZOD_WRAPPERS,
      lazy: (schema) => z3.lazy(() => schema),
      preprocess: (schema) => z3.preprocess(same, schema),
      record: (schema) => z3.record(schema),
      set: (schema) => z3.set(schema),
    },
    opaque: {
      transform: (schema) => schema.transform(swap),
      tuple: (schema) => z3.tuple([schema]),
      map: (schema) => z3.map(z3.string(), schema),
    },
    ofObjects: {
      partial: (schema) => schema.partial(),
      required: (schema) => schema.partial().required(),
      strict: (schema) => schema.strict(),
      passthrough: (schema) => schema.passthrough(),
      catchall: (schema) => schema.catchall(z3.number()),
    },
  },
  valibot: {
    leaves: {
      text: v.string(),
      trimmed: v.pipe(v.string(), v.trim()),
      number: v.number(),
      positive: v.pipe(v.number(), v.gtValue(0), v.ltValue(3)),
      stock: v.pipe(v.pipe(v.number(), v.integer(), v.minValue(0)), v.maxValue(3)),
      boolean: v.boolean(),
      bigint: v.bigint(),
      date: v.date(),
      choice: v.picklist(['a', 'b']),
    },
    object: v.object,
    list: v.array,
    union: (one, other) => v.union([one, other]),
    intersection: (one, other) => v.intersect([one, other]),
    described: {
      optional: (schema) => v.optional(schema),
      exactOptional: (schema) => v.exactOptional(schema),
      undefinedable: (schema) => v.undefinedable(schema),
      nullable: (schema) => v.nullable(schema),
      nullish: (schema) => v.nullish(schema),
      optionalDefault: (schema, valid) => v.optional(schema, () => valid),
      exactDefault: (schema, valid) => v.exactOptional(schema, () => valid),
      undefinedableDefault: (schema, valid) => v.undefinedable(schema, () => valid),
      nullableDefault: (schema, valid) => v.nullable(schema, () => valid),
      nullishDefault: (schema) => v.nullish(schema, null),
      nonOptional: (schema) => v.nonOptional(schema),
      nonNullable: (schema) => v.nonNullable(schema),
      nonNullish: (schema) => v.nonNullish(schema),
      unwrap: (schema) => v.unwrap(v.optional(schema)),
      fallback: (schema, valid) => v.fallback(schema, () => valid),
      lazy: (schema) => v.lazy(() => schema),
      cache: (schema) => v.cache(schema),
      config: (schema) => v.config(schema, { abortEarly: true }),
      message: (schema) => v.message(schema, 'text'),
      metadata: (schema) => v.pipe(schema, v.description('text'), v.title('text'), v.metadata({})),
      brand: (schema) => v.pipe(schema, v.brand('name'), v.flavor('name'), v.readonly()),
      check: (schema) => v.pipe(schema, v.check(yes), v.rawCheck(yes)),
      guard: (schema) => v.pipe(schema, v.guard(yes as Untyped)),
      pipe: (schema) => v.pipe(schema, schema),
      afterUnknown: (schema) => v.pipe(v.unknown(), schema),
      record: (schema) => v.record(v.string(), schema),
      set: (schema) => v.set(schema),
    },
    opaque: {
      transform: (schema) => v.pipe(schema, v.transform(swap)),
      lazyOfInput: (schema) => v.lazy((_input) => schema),
      tuple: (schema) => v.strictTuple([schema]),
      map: (schema) => v.map(v.string(), schema),
      custom: (schema) => v.custom((value) => v.is(schema, value)),
    },
    ofObjects: {
      partial: (schema) => v.partial(schema),
      required: (schema) => v.required(v.partial(schema) as Untyped),
      pick: (schema) => v.pick(schema, Object.keys(schema.entries) as Untyped),
      strict: (schema) => v.strictObject(schema.entries),
      loose: (schema) => v.looseObject(schema.entries),
      rest: (schema) => v.objectWithRest(schema.entries, v.number()),
    },
  },
  arktype: {
    leaves: {
      text: type('string'),
      trimmed: type('string.trim'),
      number: type('number'),
      positive: type('0 < number < 3'),
      stock: type('0 <= number.integer <= 3'),
      boolean: type('boolean'),
      bigint: type('bigint'),
      date: type('Date'),
      choice: type("'a' | 'b'"),
    },
    object: (fields) => type.raw({ '+': 'delete', ...fields }),
    list: (item) => item.array(),
    union: (one, other) => one.or(other),
    intersection: (one, other) => one.merge(other),
    described: {
      describe: (schema) => schema.describe('text'),
      configure: (schema) => schema.configure({ message: 'text' }),
      brand: (schema) => schema.brand('name'),
      narrow: (schema) => schema.narrow(yes),
      filter: (schema) => schema.filter(yes),
      to: (schema) => schema.to(schema),
      and: (schema) => schema.and('unknown'),
      exclude: (schema) => schema.or('null').exclude('null'),
      nullable: (schema) => schema.or('null'),
      undefinedable: (schema) => schema.or('undefined'),
      optional: (schema) => type.raw({ '+': 'delete', a: schema.optional() }),
      default: (schema, valid) => type.raw({ '+': 'delete', a: schema.default(() => valid) }),
      alias: (schema) => (scope({ inner: schema, outer: 'inner' } as Untyped).export() as Untyped).outer,
      record: (schema) => type.raw({ '[string]': schema }),
    },
    opaque: {
      pipe: (schema) => schema.pipe(swap),
      tuple: (schema) => type.raw([schema]),
    },
    ofObjects: {
      partial: (schema) => schema.partial(),
      required: (schema) => schema.partial().required(),
      readonly: (schema) => schema.readonly(),
      reject: (schema) => schema.onUndeclaredKey('reject'),
    },
  },
};
