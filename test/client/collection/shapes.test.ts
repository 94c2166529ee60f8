import { type } from 'arktype';
import * as fc from 'fast-check';
import * as v from 'valibot';
import { expect, test } from 'vitest';
import { z } from 'zod';
import * as mini from 'zod/mini';
import { z as z3 } from 'zod/v3';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import { toJson } from '../../../src/client/collection/plain-objects.ts';
import { checkShape } from '../../../src/client/collection/shape/check-shape.ts';
import { readShape } from '../../../src/client/collection/shape/read-shape.ts';
import { ANY, describeShape, fieldShape } from '../../../src/client/collection/shape/shape-variants.ts';
import { COLLECTIONS } from '../../../src/core/machine/features/collection/collection-requests.ts';
import { field } from '../../../src/core/machine/framework/field.ts';
import { attempt } from '../../../src/lib/codec/standard-schema.ts';
import { cases } from '../../support/cases.ts';
import { open } from './fixture.ts';

/** One type in three libraries, with its values. */
interface Typed {
  readonly zod: z.ZodType;
  readonly valibot: v.GenericSchema;
  readonly arktype: unknown;
  readonly values: fc.Arbitrary<unknown>;
}

const LEAVES: readonly Typed[] = [
  { zod: z.string(), valibot: v.pipe(v.string(), v.trim()), arktype: 'string', values: fc.string() },
  { zod: z.number(), valibot: v.number(), arktype: 'number', values: fc.constantFrom(1, 1.5) },
  { zod: z.int(), valibot: v.pipe(v.number(), v.integer()), arktype: 'number.integer', values: fc.nat() },
  { zod: z.bigint(), valibot: v.bigint(), arktype: 'bigint', values: fc.bigInt() },
  { zod: z.boolean(), valibot: v.boolean(), arktype: 'boolean', values: fc.boolean() },
  { zod: z.date(), valibot: v.date(), arktype: 'Date', values: fc.constant(new Date(1)) },
  { zod: z.null(), valibot: v.null(), arktype: 'null', values: fc.constant(null) },
  {
    zod: z.instanceof(Uint8Array),
    valibot: v.instance(Uint8Array),
    arktype: 'TypedArray.Uint8',
    values: fc.uint8Array(),
  },
  {
    zod: z.enum(['a', 'b']),
    valibot: v.picklist(['a', 'b']),
    arktype: "'a' | 'b'",
    values: fc.constantFrom('a', 'b'),
  },
];
const leaf = fc.constantFrom(...LEAVES);
const objectOf = (a: Typed, b: Typed): Typed => ({
  zod: z.object({ a: a.zod, b: b.zod.optional() }),
  valibot: v.object({ a: a.valibot, b: v.optional(b.valibot) }),
  arktype: { a: a.arktype, 'b?': b.arktype },
  values: fc.record({ a: a.values, b: b.values }, { requiredKeys: ['a'], noNullPrototype: true }),
});
const { typed } = fc.letrec<{ typed: Typed }>((tie) => ({
  typed: fc.oneof(
    { maxDepth: 2 },
    leaf,
    fc.tuple(leaf, leaf).map(([one, other]) => ({
      zod: z.union([one.zod, other.zod]),
      valibot: v.union([one.valibot, other.valibot]),
      arktype: [one.arktype, '|', other.arktype],
      values: fc.oneof(one.values, other.values),
    })),
    tie('typed').map((item) => ({
      zod: z.array(item.zod),
      valibot: v.array(item.valibot),
      arktype: [item.arktype, '[]'],
      values: fc.array(item.values, { maxLength: 2 }),
    })),
    fc.tuple(tie('typed'), tie('typed')).map(([a, b]) => objectOf(a, b)),
  ),
}));

test('without refinements, a shape has an issue exactly if its schema has', async () => {
  const samples = fc.tuple(typed, typed, typed).chain(([a, b, other]) =>
    fc.tuple(
      fc.constant(objectOf(a, b)),
      fc.array(fc.oneof(objectOf(a, b).values, objectOf(a, other).values, objectOf(other, b).values), {
        minLength: 4,
      }),
    ),
  );
  const property = fc.property(samples, ([root, values]) => {
    for (const schema of [root.zod, root.valibot, type.raw(root.arktype)]) {
      const shape = readShape(schema, 'output');
      for (const value of values)
        expect(checkShape(shape, toJson(value), undefined).length > 0).toBe(
          attempt(schema, value)?.issues !== undefined,
        );
    }
  });
  await fc.assert(property, { numRuns: cases(150) });
});

const tree: z.ZodType = z.object({ children: z.array(z.lazy(() => tree)) });

test.each<readonly [string, unknown, string, string]>([
  ['a coercion', z.coerce.date(), 'date', 'date'],
  ['a fallback', z.number().catch(0), 'number', 'number or null'],
  ['a transformation', z.string().transform(Number), 'text', 'any'],
  ['a pipe', z.string().pipe(z.coerce.number()), 'text', 'number'],
  ['a generated default', z.uuid().default(expect.unreachable), 'text', 'text'],
  ['a bigint literal', z.literal(1n), '{"$bigint":"1"}', '{"$bigint":"1"}'],
  ['a recursive type', tree, 'object', 'object'],
  ['a set', z.set(z.string()), 'set', 'set'],
  ['a custom check', z.custom(() => true), 'any', 'any'],
  ['zod/mini', mini.nullable(mini.int()), 'integer or null', 'integer or null'],
])('the shape of %s', (_, value, ...expected) => {
  const schema = z.object({ value: value as z.ZodType });
  const sides = (['input', 'output'] as const).map((side) =>
    describeShape(fieldShape(readShape(schema, side), 'value')),
  );
  expect(sides).toEqual(expected);
});

test('`field` types have a shape, and zod 3 has none', () => {
  const tags = field.list(field.oneOf('a', 'b'), { max: 9 });
  const shape = readShape(
    { id: field.integer(), tags, note: field.optional(field.text({ max: 9 })) },
    'output',
  );
  expect(checkShape(shape, { tags: ['a', 'c'], other: 1 }, undefined)).toEqual([
    { isError: true, path: 'tags.1', message: 'tags.1 must be "a" or "b", not "c"' },
    { isError: false, path: 'other', message: 'the schema has no field other' },
    { isError: false, path: 'id', message: 'the schema requires id' },
  ]);
  expect(readShape(z3.object({ id: z3.string() }), 'output')).toEqual(ANY);
});

test('the cluster keeps the last four distinct shapes, until the collection is dropped', async () => {
  const store = open();
  const deploy = (status: string) =>
    store
      .collection(
        defineCollection('c', { schema: z.object({ id: z.string(), status: z.literal(status) }), key: 'id' }),
      )
      .ready();
  for (const status of 'abcadde') await deploy(status);
  await (await store.collections.open('c')).ready();
  expect(describeShape(fieldShape(await store.collections.shapeOf('c'), 'status'))).toBe(
    '"e" or "d" or "a" or "c"',
  );
  const malformed = { kind: 'publish', collection: 'c', shape: '[{"kind":"object","fields":{"a":1}}]' };
  await expect(store.machine(COLLECTIONS).command(malformed)).rejects.toThrow('must be a shape');
  await store.collections.drop('c');
  expect(await store.collections.shapeOf('c')).toEqual(ANY);
});
