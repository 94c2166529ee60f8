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

const BY_DUE = { indexes: { byDue: { on: ['tenant', 'dueAt'] } } };

test.each([
  ['an optional field with a default', z.number().optional().default(1)],
  ['a nullish field with a default', z.number().nullish().default(1)],
  ['a field that is required again', z.number().optional().nonoptional()],
])('a range may leave %s open', async (_, dueAt) => {
  const store = open();
  const t = store.collection(defineThings(base.extend({ dueAt }), BY_DUE));
  await t.insert({ id: 1, tenant: 'acme', dueAt: 2 });
  for (const each of [t, await store.collections.open('things')])
    expect(await each.count('byDue', ACME)).toBe(1);
});

test.each([
  [
    'derived',
    base,
    { derive: ({ id }: { id: number }) => (id === 1 ? { dueAt: 1 } : {}), derived: ['dueAt'] },
  ],
  ['of any kind', base.extend({ dueAt: z.unknown() }), {}],
  ['unknown to Kvorum', z.custom(), {}],
])(
  'a range that leaves a field open which is %s fails only while the index omits a document',
  async (name, all, options) => {
    const store = open();
    const defined = defineThings(all, { ...BY_DUE, ...options });
    const t = store.collection(defined);
    await t.ready();
    await t.insert({ id: 1, tenant: 'acme', ...(name !== 'derived' && { dueAt: 1 }) });
    const opened = await store.collections.open('things');
    const uses = [
      () => t.count('byDue', ACME),
      () => opened.count('byDue', ACME),
      async () => (await t.query('byDue', ACME)).documents.length,
      async () => (await Array.fromAsync(t.scan('byDue', { ...ACME, snapshot: true }))).length,
      () => store.transact((tx) => tx.collection(defined).count('byDue', ACME)),
      () => store.transact((tx) => tx.collection(defined).updateMany('byDue', ACME, {})),
      () => t.updateMany('byDue', ACME, {}),
    ];
    for (const use of uses) expect(await use()).toBe(1);
    await t.insert({ id: 2, tenant: 'acme', ...(name !== 'derived' && { dueAt: undefined }) });
    for (const use of [...uses, () => t.deleteMany('byDue', ACME), () => t.watch('byDue', ACME).next()])
      await expect(use()).rejects.toThrow('without dueAt');
    await t.delete(2);
    expect(await t.deleteMany('byDue', ACME)).toBe(1);
  },
);

test('a range fails also if it is the call that builds the index', async () => {
  const store = open();
  const all = base.extend({ dueAt: z.unknown() });
  await store.collection(defineThings(all)).insert({ id: 1, tenant: 'acme', dueAt: undefined });
  await expect(store.collection(defineThings(all, BY_DUE)).count('byDue', ACME)).rejects.toThrow(
    'without dueAt',
  );
});

test('without a shape, a tool may leave a field of an index on a list open', async () => {
  const store = open();
  const indexes = { byTag: { on: [{ each: 'tags' }, 'views'] } };
  await store.collection(defineThings(z.any(), { indexes })).insert({ id: 1, tags: [1, 2], views: 3 });
  expect(await (await store.collections.open('things')).count('byTag', { equal: [2] })).toBe(1);
});
