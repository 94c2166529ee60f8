import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineThings, open } from './fixture.ts';

const schema = z.object({ id: z.number(), tenant: z.string(), dueAt: z.number().optional() });
const define = (options: object = {}) =>
  defineThings(schema, {
    indexes: { byDue: { on: ['tenant', 'dueAt'], ...options }, due: { on: ['dueAt'] } },
  });
const ACME = { equal: ['acme'] };

test('each use of a range that leaves an optional field open is refused, until the index declares `omit`', async () => {
  const store = open();
  const t = store.collection(define());
  await t.ready();
  await t.insertMany([
    { id: 1, tenant: 'acme' },
    { id: 2, tenant: 'acme', dueAt: 5 },
  ]);
  const opened = await store.collections.open('things');
  for (const use of [
    () => t.query('byDue', ACME),
    () => t.query('byDue', { startsWith: 'ac' }),
    () => t.count('byDue', ACME),
    () => t.deleteMany('byDue', ACME),
    () => t.updateMany('byDue', ACME, {}),
    async () => Array.fromAsync(t.scan('byDue', ACME)),
    async () => t.watch('byDue', ACME).next(),
    () => store.transact((tx) => tx.collection(define()).query('byDue', ACME)),
    () => opened.count('byDue', ACME),
  ])
    await expect(use()).rejects.toThrow('would miss the documents without dueAt');
  expect([await t.count('byDue', { ...ACME, gte: 0 }), await t.count('byDue'), await t.count('due')]).toEqual(
    [1, 1, 1],
  );
  expect(await store.collection(define({ missing: 'omit' })).count('byDue', ACME)).toBe(1);
  expect(await (await store.collections.open('things', { missing: 'omit' })).count('byDue', ACME)).toBe(1);
});

const base = z.object({ id: z.number(), tenant: z.string() });
const derivation = { derive: () => ({}), derived: ['dueAt'] };

test.each([
  ['transformed', base.extend({ dueAt: z.string().transform(Number).optional() }), {}],
  [
    'preprocessed',
    base.extend({ dueAt: z.preprocess((given) => given || undefined, z.number().optional()) }),
    {},
  ],
  ['of any kind', base.extend({ dueAt: z.unknown().optional() }), {}],
  ['in an intersection', base.and(z.object({ dueAt: z.number().optional() })), {}],
  ['derived', base, derivation],
  ['unknown to Kvorum', z.custom(), {}],
])('the application and the tools refuse such a range if the field is %s', async (_, optional, options) => {
  const store = open();
  const t = store.collection(
    defineThings(optional, { indexes: { byDue: { on: ['tenant', 'dueAt'] } }, ...options }),
  );
  await t.ready();
  await t.insert({ id: 1, tenant: 'acme' });
  for (const each of [t, await store.collections.open('things')])
    await expect(each.count('byDue', ACME)).rejects.toThrow('without dueAt');
});
