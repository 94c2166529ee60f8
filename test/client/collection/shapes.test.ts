import { expect, test } from 'vitest';
import { z } from 'zod';
import * as mini from 'zod/mini';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import { checkShape } from '../../../src/client/collection/shape/check-shape.ts';
import { readShape } from '../../../src/client/collection/shape/read-shape.ts';
import { ANY, describeShape, fieldShape } from '../../../src/client/collection/shape/shape-variants.ts';
import { COLLECTIONS } from '../../../src/core/machine/features/collection/collection-requests.ts';
import { field } from '../../../src/core/machine/framework/field.ts';
import { open } from './fixture.ts';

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

test('`field` types have a shape', () => {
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
