import { type } from 'arktype';
import * as v from 'valibot';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { z as z3 } from 'zod/v3';
import { DocumentShape } from '../../../src/client/collection/definition/document-shape.ts';
import { defineMigration } from '../../../src/client/collection/migrations/define-migration.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { defineThings, open } from './fixture.ts';

const yes = (): boolean => true;
const same = <Value>(value: Value): Value => value;
const [zod, valibot, ark] = [z.object({ n: z.number() }), v.object({ n: v.number() }), type({ n: 'number' })];
const tree: z.ZodType = z.object({
  get next() {
    return tree.optional();
  },
});

test.each<readonly [boolean, unknown]>([
  [
    true,
    z.object({
      a: zod.nullish(),
      b: z.array(zod.refine(yes)),
      c: z.string().transform(same),
      d: z.unknown(),
    }),
  ],
  [
    true,
    z.strictObject({ a: z.record(z.string(), zod), b: zod.or(z.null()), c: z.number().refine(yes), tree }),
  ],
  [true, v.object({ a: v.optional(v.pipe(valibot, v.title('a'))), b: v.pipe(v.number(), v.minValue(0)) })],
  [
    true,
    type({
      'a?': ark.or('null'),
      b: 'string.trim',
      c: ark.narrow(yes).array(),
      d: 'number = 1',
      e: 'unknown',
    }),
  ],
  [false, zod.refine(yes)],
  [false, z.object({ a: zod.optional().refine(yes) })],
  [false, z.object({ a: z.record(z.string(), zod.transform(same)) })],
  [false, z.object({ a: zod.catch({ n: 0 }) })],
  [false, z.object({ a: z.custom(yes) })],
  [false, z.preprocess(same, zod)],
  [false, zod.or(z.object({ m: z.number() }))],
  [false, v.object({ a: v.pipe(valibot, v.check<{ n: number }>(yes)) })],
  [false, v.fallback(valibot, { n: 0 })],
  [false, type({ a: ark.narrow(yes) })],
  [false, ark.pipe(same)],
  [false, ark.or({ m: 'number' })],
  [true, z3.object({ a: z3.object({ n: z3.number().min(0) }).optional() })],
  [false, z3.object({ a: z3.object({ n: z3.number() }).refine(yes) })],
])('schema %# judges each field alone: %s', (expected, schema) => {
  expect(new DocumentShape('things', schema as never).judgesFieldsAlone).toBe(expected);
});

/** A concert that sells a seat whenever the schema runs, and so between each read and its commit. */
async function selling(
  refine: ((concert: { sold: number; seats: number }) => boolean) | undefined,
  options?: object,
) {
  const store = open();
  const raw = store.collection(defineThings(z.any()));
  await raw.insert({ id: 1, sold: 0, seats: 100 });
  const sales: Promise<unknown>[] = [];
  const id = z.number().refine(() => sales.push(store.txn().do(raw.op.increment(1, 'sold')).commit()));
  const schema = z.object({
    id,
    sold: z.number().default(0),
    seats: z.number(),
    hall: z.string().default('A'),
  });
  const collection = defineThings(refine ? schema.refine(refine) : schema, options);
  const t = store.collection(collection);
  const writes = {
    update: (call = {}) => t.update(1, { seats: 12 }, call),
    updateMany: (call = {}) => t.updateMany('id', {}, { seats: 12 }, call),
    upsert: (call = {}) => t.upsert({ id: 1, seats: 12 }, call),
    migrate: (call = {}) => store.migrate([defineMigration('hall', { collection })], call),
  };
  return { writes, sales, stored: () => Promise.all(sales).then(() => raw.get(1)) };
}

test.each(['update', 'updateMany', 'upsert', 'migrate'] as const)(
  '%s ignores increments only if the counters are independent',
  async (method) => {
    for (const { writes, sales, stored } of [
      await selling(undefined),
      await selling(yes, { independentCounters: true }),
    ]) {
      await writes[method]();
      expect(await stored()).toMatchObject({ hall: 'A', sold: sales.length });
    }
    const { writes, stored } = await selling(yes);
    await expect(writes[method]({ timeoutMs: 200 })).rejects.toMatchObject({
      advice: expect.stringContaining('independentCounters: true'),
    });
    expect(await stored()).not.toHaveProperty('hall');
  },
);

test('a patch is refused once increments have made it invalid', async () => {
  const { writes, stored } = await selling(({ sold, seats }) => sold <= seats);
  await expect(writes.update()).rejects.toMatchObject({ code: 'BAD_REQUEST' });
  expect(await stored()).toMatchObject({ seats: 100 });
});

test('a rate limit keeps its retryAfterMs, and is not blamed on increments', async () => {
  const store = open();
  await store.collection(defineThings(z.any())).insert({ id: 1, n: 0 });
  const limited = new StoreError('TOO_BUSY', 'over the rate limit', { retryAfterMs: 70 });
  const derive = (): never => {
    throw limited;
  };
  const t = store.collection(
    defineThings(zod.extend({ id: z.number() }).refine(yes), { derive, derived: [] }),
  );
  await expect(t.update(1, { n: 1 })).rejects.toMatchObject({ retryAfterMs: 70, advice: limited.advice });
});

test.each([
  z.object({ id: z.number(), views: z.number(), seats: zod.refine(yes).optional() }),
  z3.object({ id: z3.number(), views: z3.number(), seats: z3.object({ n: z3.number() }).refine(yes) }),
  v.object({ id: v.number(), views: v.number(), seats: v.pipe(valibot, v.check<{ n: number }>(yes)) }),
  type({ id: 'number', views: 'number', seats: ark.narrow(yes) }),
])('op.increment is refused only for a counter that a rule of schema %# can see', (schema) => {
  const { op } = open().collection(defineThings(schema));
  expect(() => op.increment(1, 'views')).not.toThrow();
  expect(() => op.increment(1, 'seats.n')).toThrow('may relate seats.n to another field');
});
