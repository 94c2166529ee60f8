import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { z as z3 } from 'zod/v3';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import { cases } from '../../support/cases.ts';
import { open } from './fixture.ts';

const schemaOf = (zod: typeof z) => {
  const count = zod.number().default(5);
  const stats = zod.object({ views: count, likes: count }).default({ views: 5, likes: 5 });
  return zod.object({ id: zod.number(), bio: zod.string().optional(), rank: count, stats });
};
const users = defineCollection('users', { schema: schemaOf(z), key: 'id' });

const maybe = <T>(value: fc.Arbitrary<T>) => fc.option(value, { nil: undefined, freq: 2 });

test.each([z, z3 as never])(
  'with ignoreUndefined, a patch equals its JSON, and a function still removes: %#',
  async (zod) => {
    const store = open();
    const defined = defineCollection('profiles', { schema: schemaOf(zod), key: 'id', ignoreUndefined: true });
    const [profiles, plain] = [store.collection(defined), store.collection(users)];
    const patches = fc.record({
      bio: maybe(fc.string()),
      rank: maybe(fc.nat()),
      stats: maybe(fc.record({ views: maybe(fc.nat()) })),
    });
    const writes = fc.constantFrom<(patch: object) => Promise<unknown>>(
      (patch) => profiles.update(1, patch),
      (patch) =>
        profiles.update(
          1,
          Object.assign(
            new (class {
              rank = undefined;
            })(),
            patch,
          ),
        ),
      (patch) => profiles.updateMany('id', {}, patch),
      (patch) => profiles.upsert({ ...patch, id: 1 }),
      (patch) => store.transact((tx) => tx.collection(defined).update(1, patch)),
    );
    await Promise.all([profiles.insert({ id: 1, bio: '' }), plain.insert({ id: 1, bio: '' })]);
    const property = fc.property(patches, writes, async (patch, write) => {
      await write(patch);
      expect(await profiles.get(1)).toEqual(await plain.update(1, JSON.parse(JSON.stringify(patch))));
    });
    await fc.assert(property, { numRuns: cases(200), endOnFailure: true });
    expect(await profiles.update(1, (old) => ({ ...old, bio: undefined }))).not.toHaveProperty('bio');
  },
);

async function handlePatch(collection: { update(key: number, patch: object): Promise<unknown> }) {
  await collection.update(1, { rank: 'high' });
}

test("the stack of an invalid patch has the caller's line", async () => {
  const store = open();
  await store.collection(users).insert({ id: 1 });
  const failure = { code: 'BAD_REQUEST', stack: expect.stringMatching(/is invalid.*handlePatch/s) };
  await expect(handlePatch(store.collection(users))).rejects.toMatchObject(failure);
  await expect(store.transact((tx) => handlePatch(tx.collection(users)))).rejects.toMatchObject(failure);
});

test('concurrent increments below a missing parent equal transactions in call order', async () => {
  const store = open();
  const old = store.collection(
    defineCollection('users', { schema: z.object({ id: z.number() }), key: 'id' }),
  );
  const options = fc.record({ min: fc.constant(0), initial: fc.nat(9) }, { requiredKeys: [] });
  const increments = fc.array(
    fc.tuple(fc.constantFrom('stats.views', 'stats.likes'), fc.integer({ min: -9, max: 9 }), options),
  );
  const property = fc.property(increments, async (calls) => {
    await old.insertMany([{ id: 1 }, { id: 2 }], { replace: true });
    const expected = [];
    for (const call of calls)
      expected.push(
        await store.transact((tx) => tx.collection(users).increment(1, ...call)).catch(({ code }) => code),
      );
    const collection = store.collection(users);
    expect(
      await Promise.all(calls.map((call) => collection.increment(2, ...call).catch(({ code }) => code))),
    ).toEqual(expected);
    expect((await collection.get(2))?.stats).toEqual((await collection.get(1))?.stats);
  });
  await fc.assert(property, { numRuns: cases(200) });
});

test('an increment starts from its default, whether or not its optional parent is stored', async () => {
  const quota = z.object({ credits: z.number().default(100), used: z.number().default(0) });
  const schema = z.object({ id: z.number(), plan: z.object({ quota: quota.nullish() }).optional() });
  const accounts = defineCollection('accounts', { schema, key: 'id' });
  const store = open();
  const collection = store.collection(accounts);
  for (const plan of [undefined, {}, { quota: null }, { quota: {} }]) {
    await collection.insertMany(
      [1, 2].map((id) => ({ id, plan })),
      { replace: true },
    );
    const call = ['plan.quota.credits', -1, { min: 0 }] as const;
    expect(await collection.increment(1, ...call)).toBe(99);
    expect(await store.transact((tx) => tx.collection(accounts).increment(2, ...call))).toBe(99);
    expect(await collection.get(1)).toEqual({ id: 1, plan: { quota: { credits: 99, used: 0 } } });
  }
});

test('an increment beside one below a missing parent keeps the bounds of its own field', async () => {
  const stats = z.object({ views: z.number() }).optional();
  const schema = z.object({ id: z.number(), stats, n: z.number().max(3).optional() });
  const collection = open().collection(defineCollection('counters', { schema, key: 'id' }));
  await collection.insert({ id: 1 });
  const sums = [
    collection.increment(1, 'stats.views'),
    collection.increment(1, 'n', 10),
    collection.increment(1, 'n', 3),
  ];
  expect(await Promise.all(sums.map((sum) => sum.catch(({ code }) => code)))).toEqual([1, 'BAD_REQUEST', 3]);
});
