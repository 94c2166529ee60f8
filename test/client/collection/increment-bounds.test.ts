import { type } from 'arktype';
import * as v from 'valibot';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { z as z3 } from 'zod/v3';
import { field } from '../../../src/core/machine/framework/field.ts';
import { defineThings, open } from './fixture.ts';

const REFUSED = { code: 'BAD_REQUEST' };
const zod = (n: z.ZodType) => z.object({ id: z.number(), n });

test.each([
  ['zod', zod(z.int().gt(0).max(3))],
  ['zod, wrapped', zod(z.number().int().min(1).lt(4).nullable().default(1)).refine(() => true)],
  ['zod 3', z3.object({ id: z3.number(), n: z3.number().int().positive().max(3).optional() })],
  ['valibot', v.object({ id: v.number(), n: v.pipe(v.number(), v.integer(), v.gtValue(0), v.maxValue(3)) })],
  ['arktype', type({ id: 'number', n: '0 < number.integer <= 3' })],
  ['field types', { id: field.integer(), n: field.integer({ min: 1, max: 3 }) }],
])('the cluster keeps a counter within the bounds of %s', async (name, schema) => {
  const store = open();
  const t = store.collection(defineThings(schema, { independentCounters: name.endsWith('wrapped') }));
  await t.insert({ id: 1, n: 1 });
  for (const by of [-1, 3, 0.5])
    await expect(t.increment(1, 'n', by, { min: -9, max: 9 })).rejects.toMatchObject(REFUSED);
  await expect(t.increment(1, 'n', 2, { max: 2 })).rejects.toMatchObject(REFUSED);
  await store
    .txn()
    .do(t.op.increment(1, 'n', -1))
    .commit()
    .catch(() => undefined);
  expect(await t.increment(1, 'n', 2)).toBe(3);
});

test.each([
  ['a refinement', zod(z.number().refine((n) => n >= 0))],
  ['a transformation above it', zod(z.number().min(0)).transform((same) => same)],
  ['variants with different bounds', z.union([zod(z.number().min(0).max(5)), zod(z.number().min(10))])],
])('with %s, an increment runs the schema, and op.increment needs declared bounds', async (_, schema) => {
  const store = open();
  const t = store.collection(defineThings(schema));
  await t.insert({ id: 1, n: 0 });
  await expect(t.increment(1, 'n', -1)).rejects.toMatchObject(REFUSED);
  expect(await t.increment(1, 'n')).toBe(1);
  expect(() => t.op.increment(1, 'n', 1, { min: 0 })).toThrow('does not read');
  const declared = store.collection(defineThings(schema, { independentCounters: true }));
  expect(() => declared.op.increment(1, 'n', 1)).toThrow('other rules for n');
  await store
    .txn()
    .do(declared.op.increment(1, 'n', 1, { min: 0 }))
    .commit();
  expect(await t.get(1)).toEqual({ id: 1, n: 2 });
});

test('a counter neither starts outside its bounds, nor in a field that the schema lacks', async () => {
  const t = open().collection(defineThings(zod(z.number().min(5).optional())));
  await t.insert({ id: 1 });
  await expect(t.increment(1, 'n')).rejects.toThrow('cannot start at 1');
  await expect(t.increment(1, 'm')).rejects.toThrow('has no field "m"');
  expect(await t.increment(1, 'n', 1, { initial: 5 })).toBe(6);
});

const variant = (kind: string) => z.object({ id: z.number(), kind: z.literal(kind) });

test.each([
  ['is text', zod(z.string().optional()), {}, 'n'],
  [
    'belongs to another variant',
    z.discriminatedUnion('kind', [variant('a'), variant('b').extend({ n: z.number() })]),
    { kind: 'a' },
    'n',
  ],
  ['is no key of its record', zod(z.partialRecord(z.enum(['a']), z.number())), { n: {} }, 'n.b'],
])('an increment does not create a field that %s', async (_, schema, fields, path) => {
  const t = open().collection(defineThings(schema));
  await t.insert({ id: 1, ...fields });
  await expect(t.increment(1, path)).rejects.toMatchObject(REFUSED);
  expect(await t.get(1)).toEqual({ id: 1, ...fields });
});

test.each([
  ['lacks it', variant('a')],
  ['has text there', variant('a').extend({ n: z.string().optional() })],
])('initial does not create a field in a variant that %s', async (_, other) => {
  const schema = z.discriminatedUnion('kind', [other, variant('b').extend({ n: z.number().optional() })]);
  const t = open().collection(defineThings(schema, { independentCounters: true }));
  await t.insertMany([
    { id: 1, kind: 'a' },
    { id: 2, kind: 'b' },
  ]);
  await expect(t.increment(1, 'n', 1, { initial: 5 })).rejects.toMatchObject(REFUSED);
  expect(await t.get(1)).toEqual({ id: 1, kind: 'a' });
  const create = { id: 3, kind: 'a' };
  await expect(t.increment(3, 'n', 1, { initial: 5, create })).rejects.toMatchObject(REFUSED);
  expect(await t.get(3)).toBeUndefined();
  expect(await Promise.all([1, 2].map((by) => t.increment(2, 'n', by, { initial: 5 })))).toEqual([6, 8]);
  expect(() => t.op.increment(1, 'n', 1, { initial: 5 })).toThrow('another variant');
});

test('op.increment takes initial for a field that all variants have', async () => {
  const n = z.number().optional();
  const store = open();
  const schema = z.union([variant('a').extend({ n }), variant('b').extend({ n })]);
  const t = store.collection(defineThings(schema, { independentCounters: true }));
  await t.insert({ id: 1, kind: 'a' });
  await store
    .txn()
    .do(t.op.increment(1, 'n', 1, { initial: 5 }))
    .commit();
  expect(await t.get(1)).toEqual({ id: 1, kind: 'a', n: 6 });
});

test('an increment that does not read refuses a field that is never a number', () => {
  const t = open().collection(defineThings(zod(z.string().optional())));
  expect(() => t.op.increment(1, 'n', 1, { initial: 0 })).toThrow('is not a number');
});
