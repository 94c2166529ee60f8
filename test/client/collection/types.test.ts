import { type } from 'arktype';
import * as v from 'valibot';
import { expect, expectTypeOf, test } from 'vitest';
import { z } from 'zod';
import { defineCollection, type DocumentOf } from '../../../src/client/collection/define-collection.ts';
import { field } from '../../../src/core/machine/framework/field.ts';
import { open } from './fixture.ts';

const schema = z.object({
  id: z.number(),
  role: z.enum(['admin', 'guest']).default('guest'),
  nick: z.string().optional(),
  seen: z.date().nullable(),
  address: z.object({ city: z.string(), geo: z.object({ lat: z.number() }).optional() }).nullish(),
  tags: z.array(z.string()).optional(),
});
const users = defineCollection('users', {
  schema,
  key: 'id',
  indexes: {
    byRole: { on: ['role', 'seen'] },
    byNick: { on: ['nick'] },
    byPlace: { on: ['address.city', 'address.geo.lat'] },
  },
});
type User = z.output<typeof schema>;

/** The compiler checks these statements, which never run. */
function compiles(_: () => unknown): void {}

test('documents have the output type of the schema, and writes take its input type', async () => {
  const store = open();
  const t = store.collection(users);
  expectTypeOf<DocumentOf<typeof users>>().toEqualTypeOf<User>();
  expectTypeOf(await t.insert({ id: 1, seen: null })).toEqualTypeOf<User>();
  expectTypeOf(await t.get(1)).toEqualTypeOf<User | undefined>();
  compiles(() => t.update(1, { nick: undefined }));
  expectTypeOf(await t.update(1, { address: { city: 'Oslo' } })).toEqualTypeOf<User | undefined>();
  expectTypeOf((await t.query('id')).documents).toEqualTypeOf<readonly User[]>();
  expectTypeOf(await store.transact((tx) => tx.collection(users).get(1))).toEqualTypeOf<User | undefined>();
  const outcome = await store
    .txn()
    .do(t.op.insert({ id: 2, seen: null }), t.op.delete(3))
    .commit();
  if (outcome.kind === 'success') expectTypeOf(outcome.results).toExtend<readonly [User, boolean]>();
  expect(await t.count('byRole', { equal: ['guest', null] })).toBe(2);
  compiles(async () => {
    for await (const user of t.scan()) expectTypeOf(user).toEqualTypeOf<User>();
    for await (const change of t.watch('byNick'))
      if (change.kind === 'enter')
        expectTypeOf([change.key, change.document] as const).toEqualTypeOf<readonly [number, User]>();
    // @ts-expect-error -- a required field is missing
    await t.insert({ id: 1 });
    // @ts-expect-error -- the key is a number
    await t.get('1');
    // @ts-expect-error -- not a role
    await t.update(1, { role: 'owner' });
    // @ts-expect-error -- not a field
    await t.update(1, { name: 'Ada' });
    // @ts-expect-error -- a function returns the whole document
    await t.update(1, () => ({ nick: 'ada' }));
  });
});

test('index names and values are checked field by field', async () => {
  const t = open().collection(users);
  const counts = [
    t.count('id', { gt: 1 }),
    t.count('byRole', { gte: 'admin' }),
    t.count('byRole', { equal: ['admin'], lt: new Date() }),
    t.count('byNick', { startsWith: 'a' }),
    t.count('byPlace', { equal: ['Oslo'], gt: 59, lt: undefined }),
  ];
  expect(await Promise.all(counts)).toEqual([0, 0, 0, 0, 0]);
  compiles(() => [
    // @ts-expect-error -- not an index
    t.query('byName'),
    // @ts-expect-error -- not a role
    t.query('byRole', { equal: ['owner'] }),
    // @ts-expect-error -- the bound is a date
    t.query('byRole', { equal: ['admin'], gt: '2030' }),
    // @ts-expect-error -- a date bound needs the role first
    t.query('byRole', { gt: new Date() }),
    // @ts-expect-error -- null is no bound
    t.query('byRole', { equal: ['admin'], gt: null }),
    // @ts-expect-error -- too many values
    t.count('byNick', { equal: ['a', 'b'] }),
    // @ts-expect-error -- no field is left for a bound
    t.count('byNick', { equal: ['a'], gt: 'a' }),
    // @ts-expect-error -- a missing field is not in the index
    t.watch('byNick', { equal: [undefined] }),
    // @ts-expect-error -- a number has no prefix
    t.scan('id', { startsWith: '1' }),
    // @ts-expect-error -- an optional field is no key
    defineCollection('x', { schema, key: 'nick' }),
    // @ts-expect-error -- not a field
    defineCollection('x', { schema, key: 'id', indexes: { by: { on: ['address.zip'] } } }),
    // @ts-expect-error -- a list cannot be indexed
    defineCollection('x', { schema, key: 'id', indexes: { by: { on: ['tags'] } } }),
    // @ts-expect-error -- an object cannot be indexed
    defineCollection('x', { schema, key: 'id', indexes: { by: { on: ['address'] } } }),
  ]);
});

test('an index may be on a field that only one variant of a union has', async () => {
  const id = z.string();
  const payments = defineCollection('payments', {
    schema: z.discriminatedUnion('kind', [
      z.object({ id, kind: z.literal('card'), digits: z.number() }),
      z.object({ id, kind: z.literal('cash') }),
    ]),
    key: 'id',
    indexes: { byDigits: { on: ['kind', 'digits'] } },
  });
  const t = open().collection(payments);
  await t.insert({ id: 'a', kind: 'cash' });
  await t.update('a', { kind: 'card', digits: 42 });
  const [found] = (await t.query('byDigits', { equal: ['card', 42] })).documents;
  expect(found?.kind === 'card' && found.digits).toBe(42);
  // @ts-expect-error -- the digits are a number
  compiles(() => t.query('byDigits', { equal: ['card', '42'] }));
});

test('valibot, arktype and field infer types too, and a collection opened by name takes any', async () => {
  const store = open();
  const options = { key: 'id', indexes: { byAge: { on: ['age'] } } } as const;
  const fields = { id: field.text({ max: 9 }), age: field.optional(field.integer()) };
  const a = store.collection(
    defineCollection('p', { schema: v.object({ id: v.string(), age: v.number() }), ...options }),
  );
  const b = store.collection(
    defineCollection('p', { schema: type({ id: 'string', age: 'number' }), ...options }),
  );
  const c = store.collection(defineCollection('p', { schema: fields, ...options }));
  expectTypeOf(await a.insert({ id: 'a', age: 1 })).toEqualTypeOf<{ id: string; age: number }>();
  expectTypeOf(await b.insert({ id: 'b', age: 2 })).toEqualTypeOf<{ id: string; age: number }>();
  expectTypeOf((await c.insert({ id: 'c' })).age).toEqualTypeOf<number | undefined>();
  // @ts-expect-error -- the age is a number
  compiles(() => c.query('byAge', { gt: '1' }));
  const any = await store.collections.open('p');
  const { documents } = await any.query('byAge', { equal: [], gt: 1 });
  expectTypeOf(documents).toEqualTypeOf<readonly Readonly<Record<string, unknown>>[]>();
  expect(documents).toEqual([{ id: 'b', age: 2 }]);
});

test('an index can be on a derived field, but not on an unknown one', () => {
  const derived = defineCollection('users', {
    schema,
    key: 'id',
    derive: (user) => ({ lower: user.nick?.toLowerCase() }),
    derived: ['lower'],
    indexes: { byLower: { on: ['lower'] } },
  });
  expectTypeOf<DocumentOf<typeof derived>['lower']>().toEqualTypeOf<string | undefined>();
  compiles(() =>
    defineCollection('users', {
      schema,
      key: 'id',
      derive: (user) => ({ lower: user.nick?.toLowerCase() }),
      derived: ['lower'],
      // @ts-expect-error -- derive returns no such field
      indexes: { byUpper: { on: ['upper'] } },
    }),
  );
});
