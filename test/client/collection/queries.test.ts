/** What the differential test against PostgreSQL does not reach: types, refusals, limits and concurrency. */

import { expect, expectTypeOf, test } from 'vitest';
import { z } from 'zod';
import { defineCollection, each } from '../../../src/client/collection/define-collection.ts';
import { anyOf } from '../../../src/client/collection/queries/index-range.ts';
import { INDEX_LIST_ENTRIES_MAX } from '../../../src/core/machine/features/collection/collection-limits.ts';
import { open } from './fixture.ts';

const schema = z.object({
  id: z.number(),
  team: z.string().default('acme'),
  status: z.enum(['open', 'pending', 'done']).default('open'),
  email: z.string().optional(),
  tags: z.array(z.string()).default([]),
  members: z.set(z.number()).optional(),
  dueAt: z.date().optional(),
  views: z.int().default(0),
  deleted: z.boolean().default(false),
});
const tickets = defineCollection('tickets', {
  schema,
  key: 'id',
  indexes: {
    byEmail: { on: ['email'], unique: true, collation: 'caseless', where: { deleted: false } },
    byTag: { on: ['team', each('tags'), 'views'] },
    byMember: { on: [each('members')], unique: true },
    byDue: { on: ['team', 'status', 'dueAt'], missing: 'last' },
    byViews: { on: ['views'] },
  },
});

async function openWith(count: number) {
  const store = open();
  const t = store.collection(tickets);
  await Promise.all(Array.from({ length: count }, (_, id) => t.insert({ id, views: id })));
  return { store, t };
}

const idsOf = ({ documents }: { readonly documents: readonly { readonly id: number }[] }): number[] =>
  documents.map(({ id }) => id);
const refusal = (text: string, code = 'BAD_REQUEST'): object => ({
  code,
  message: expect.stringContaining(text),
});

/** The compiler checks these statements, which never run. */
function compiles(_: () => unknown): void {}

test('fields, list items, conditions and alternatives are typed', async () => {
  const { t } = await openWith(1);
  expectTypeOf(await t.getMany([0])).toEqualTypeOf<(z.output<typeof schema> | undefined)[]>();
  expect(await t.count('byDue', { equal: ['acme', anyOf('open', 'pending'), null] })).toBe(1);
  compiles(() => [
    // @ts-expect-error -- not a field
    defineCollection('a', { schema, key: 'id', indexes: { a: { on: [each('labels')] } } }),
    // @ts-expect-error -- a list needs `each`
    defineCollection('a', { schema, key: 'id', indexes: { a: { on: ['tags'] } } }),
    // @ts-expect-error -- not a list
    defineCollection('a', { schema, key: 'id', indexes: { a: { on: [each('team')] } } }),
    // @ts-expect-error -- not a boolean
    defineCollection('a', { schema, key: 'id', indexes: { a: { on: ['team'], where: { deleted: 'no' } } } }),
    // @ts-expect-error -- not a status
    t.query('byDue', { equal: ['acme', anyOf('open', 'closed')] }),
    // @ts-expect-error -- a tag is text
    t.query('byTag', { equal: ['acme', 1] }),
    // @ts-expect-error -- not a field
    t.query('byViews', { filter: (ticket) => ticket.priority }),
    // @ts-expect-error -- an address is text
    t.getBy('byEmail', [1]),
    // @ts-expect-error -- not a number
    t.increment(0, 'team'),
    t.watch('byMember', { equal: [anyOf(1, 2)], filter: (ticket) => ticket.views > 1, limit: 5 }),
  ]);
});

test('what a combination cannot do is refused with the reason', async () => {
  const { store, t } = await openWith(1);
  const many = Array.from({ length: INDEX_LIST_ENTRIES_MAX + 1 }, (_, at) => String(at));
  const refused: readonly (readonly [() => unknown, object])[] = [
    [
      () => t.query('byTag', { equal: ['acme'], gte: 'a' }),
      refusal('needs a value in equal for the list tags'),
    ],
    [
      () => t.query('byTag', { equal: [anyOf('a', 'b'), anyOf(...many.slice(0, 501))] }),
      refusal('more than 1000'),
    ],
    [() => t.query('byMember', { equal: ['7' as never] }), refusal('needs number for')],
    [() => t.count('byTag', { equal: ['acme', anyOf('a', 'b')] }), refusal('once for each')],
    [() => t.count('id', { filter: () => true } as never), refusal('has no option "filter"')],
    [() => t.query('id', { filter: () => Promise.resolve(false) }), refusal('synchronous')],
    [() => t.getBy('byViews', 1), refusal('needs a unique index')],
    [() => t.getBy('byEmail', null as never), refusal('none may be null')],
    [() => t.getMany('12' as never), refusal('needs a list')],
    [() => t.deleteMany('byViews', { lt: undefined }), refusal('"lt" in deleteMany() is undefined')],
    [() => t.deleteMany('id', null as never), refusal('must be an object')],
    [() => t.deleteMany(undefined as never), refusal('needs the name of an index')],
    [() => t.watch('id', { limit: 1, afterRevision: 1 }), refusal('cannot resume')],
    [() => t.increment(0, 'views', 0.5), refusal('whole number')],
    [() => t.increment(0, 'views', -1, { min: 0 }), refusal('would leave its bounds')],
    [() => t.increment(0, 'id'), refusal('is its key')],
    [() => t.update(0, { tags: many }), refusal('1000 distinct items', 'VALUE_TOO_LARGE')],
    [
      () =>
        defineCollection('a', { schema, key: 'id', indexes: { a: { on: [each('tags'), each('members')] } } }),
      refusal('only one list'),
    ],
    [
      () =>
        store
          .collection(
            defineCollection('tickets', {
              schema,
              key: 'id',
              indexes: { byViews: { on: ['views'], missing: 'first' } },
            }),
          )
          .ready(),
      refusal('already defined', 'DEFINITION_CONFLICT'),
    ],
  ];
  for (const [call, error] of refused)
    await expect(Promise.resolve().then(call)).rejects.toMatchObject(error);
  expect(await t.count()).toBe(1);
});

test('uniqueness ignores case but not accents, and covers each item of a set', async () => {
  const { t } = await openWith(0);
  await t.insert({ id: 1, email: 'Émile.Straße@example.com', members: new Set([1, 2]) });
  await t.insert({ id: 2, email: 'emile.strasse@example.com' });
  expect(await t.getBy('byEmail', 'e\u0301mile.STRASSE@EXAMPLE.com')).toMatchObject({ id: 1 });
  await expect(t.insert({ id: 3, members: new Set([3, 2]) })).rejects.toMatchObject({ code: 'DUPLICATE' });
  await t.update(1, { members: new Set([2, 4]) });
  expect(
    await Promise.all([1, 2, 3, 4].map(async (member) => (await t.getBy('byMember', member))?.id)),
  ).toEqual([undefined, 1, undefined, 1]);
});

test('a filter fills its page up to the scan limit, and a cursor survives a moving bound', async () => {
  const { t } = await openWith(60);
  const rare = { filter: ({ id }: { readonly id: number }) => id % 25 === 24, limit: 2 };
  expect(idsOf(await t.query('id', rare))).toEqual([24, 49]);
  expect(await t.query('id', { ...rare, scanLimit: 10 })).toMatchObject({
    documents: [],
    cursor: expect.any(String),
  });
  const scanned = [];
  for await (const { id } of t.scan('id', { filter: rare.filter, pageSize: 2, scanLimit: 10 }))
    scanned.push(id);
  expect(scanned).toEqual([24, 49]);
  const { cursor } = await t.query('byViews', { lt: 10, limit: 5 });
  expect(idsOf(await t.query('byViews', { lt: 11, limit: 2, cursor }))).toEqual([5, 6]);
  expect(idsOf(await t.query('byViews', { gte: 8, limit: 2, cursor }))).toEqual([8, 9]);
  expect(idsOf(await t.query('byViews', { lt: 3, cursor }))).toEqual([]);
});

test('updateMany changes each document once over many steps, and a failure reports the count', async () => {
  const { t } = await openWith(1_200);
  expect(await t.updateMany('byViews', {}, (ticket) => ({ ...ticket, views: ticket.views + 600 }))).toBe(
    1_200,
  );
  expect(await t.count('byViews', { gte: 600, lt: 1_800 })).toBe(1_200);
  const error = await t
    .updateMany('id', {}, (ticket) => ({ ...ticket, email: String(Math.min(ticket.id, 1_190)) }))
    .catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ code: 'DUPLICATE', outcome: 'unknown', count: await t.count('byEmail') });
  expect(await t.count('byEmail')).toBeGreaterThan(0);
  expect(await t.deleteMany('byDue', { equal: ['acme'], filter: ({ id }) => id > 0 })).toBe(1_199);
});

test('a bulk write leaves a document alone that has left its range meanwhile', async () => {
  const { t } = await openWith(3);
  let concurrent: Promise<unknown> | undefined;
  const filter = (): boolean =>
    Boolean((concurrent ??= t.upsert({ id: 1, team: 'other' }, { replace: true })));
  expect(await t.deleteMany('byDue', { equal: ['acme'], filter })).toBe(2);
  expect(idsOf(await t.query('id'))).toEqual([1]);
});

test.each([
  ['enters a range of anyOf', { id: 9, tags: ['b'] }],
  ['leaves one of two ranges', { id: 0, tags: ['a'] }],
])('a transaction runs again if a document %s', async (_, concurrent) => {
  const { store, t } = await openWith(0);
  await t.insert({ id: 0, tags: ['a', 'b'] });
  let attempts = 0;
  await store.transact(async (tx) => {
    await tx.collection(tickets).deleteMany('byTag', { equal: ['acme', anyOf('a', 'b')] });
    if (attempts++ === 0) await t.upsert(concurrent, { replace: true });
  });
  expect([attempts, await t.count()]).toEqual([2, 0]);
});

test("an increment starts from the schema's default, and never conflicts", async () => {
  const { store, t } = await openWith(1);
  const later = store.collection(
    defineCollection('tickets', { schema: schema.extend({ likes: z.number().default(5) }), key: 'id' }),
  );
  expect([await later.increment(0, 'likes'), await later.increment(7, 'likes')]).toEqual([6, undefined]);
  const add = (): Promise<void> =>
    store.transact(async (tx) => tx.do(t.op.increment(0, 'views', 2)), { attemptsMax: 1 });
  await Promise.all(Array.from({ length: 20 }, add));
  expect(await t.get(0)).toMatchObject({ views: 40, likes: 6 });
  const derived = store.collection(
    defineCollection('tickets', {
      schema,
      key: 'id',
      derive: ({ views }) => ({ twice: 2 * views }),
      derived: ['twice'],
    }),
  );
  expect(await derived.increment(0, 'views', 1, { max: 41 })).toBe(41);
  expect(await derived.get(0)).toMatchObject({ twice: 82 });
  expect(() => derived.op.increment(0, 'views')).toThrow('derive()');
});

test('a live query with a limit refills, groups a transaction, and another resumes after its batch', async () => {
  const { store, t } = await openWith(30);
  await using newest = t.watch('byViews', { reverse: true, limit: 2 }).batches();
  const next = async () =>
    (await newest.next()).value as {
      documents: { id: number }[];
      changes: { kind: string }[];
      revision: number;
    };
  const first = await next();
  expect(idsOf(first)).toEqual([29, 28]);
  await store.txn().do(t.op.delete(29), t.op.increment(28, 'views')).commit();
  const second = await next();
  expect([idsOf(second), second.changes.map(({ kind }) => kind)]).toEqual([
    [28, 27],
    ['leave', 'change', 'enter'],
  ]);
  await t.deleteMany('id', { gt: 1 });
  expect(idsOf(await next())).toEqual([1, 0]);
  await using resumed = t.watch('id', { equal: [anyOf(0, 29)], afterRevision: first.revision });
  expect([(await resumed.next()).value, (await resumed.next()).value]).toEqual([
    { kind: 'ready', revision: first.revision },
    { kind: 'leave', key: 29, revision: second.revision },
  ]);
});

test('a write of many documents refuses a range that is no object literal, such as a promise', async () => {
  const { store, t } = await openWith(2);
  for (const range of [Promise.resolve({ lt: 1 }), new Map([['lt', 1]]), new Date(0)] as never[]) {
    await expect(t.deleteMany('byViews', range)).rejects.toMatchObject(refusal('plain object'));
    await expect(
      store.transact((tx) => tx.collection(tickets).updateMany('byViews', range, { views: 9 })),
    ).rejects.toMatchObject(refusal('plain object'));
  }
  expect(await t.count('byViews', { lt: 2 })).toBe(2);
});

test('an update does not overwrite an earlier increment of its transaction', async () => {
  const { store, t } = await openWith(2);
  const incrementAndUpdate = (key: number): Promise<unknown> =>
    store.transact((tx) => {
      tx.do(t.op.increment(0, 'views', 5));
      return tx.collection(tickets).update(key, { status: 'done' });
    });
  await expect(incrementAndUpdate(0)).rejects.toMatchObject(refusal('tx.do() has written this document'));
  await incrementAndUpdate(1);
  await store.transact(async (tx) => {
    await tx.collection(tickets).update(0, { status: 'pending' });
    tx.do(t.op.increment(0, 'views', 5));
  });
  expect(await t.get(0)).toMatchObject({ status: 'pending', views: 10 });
});

test('an increment that may create its document hides no other document from its transaction', async () => {
  const { store, t } = await openWith(2);
  const create = (await t.get(0))!;
  const incrementAndRead = (key: number): Promise<unknown> =>
    store.transact((tx) => {
      tx.do(t.op.increment(0, 'views', 5, { create }));
      return tx.collection(tickets).get(key);
    });
  await expect(incrementAndRead(0)).rejects.toMatchObject(refusal('tx.do() has written this document'));
  expect(await incrementAndRead(1)).toEqual(await t.get(1));
});

test('an increment in a transaction checks its amount', async () => {
  const { store } = await openWith(1);
  for (const by of ['1', null, Number.NaN] as never[])
    await expect(
      store.transact((tx) => tx.collection(tickets).increment(0, 'views', by)),
    ).rejects.toMatchObject(refusal('a finite number'));
});

test('an index that keeps missing fields has a missing or empty list under null', async () => {
  const indexes = { byMember: { on: [each('members')], unique: true, missing: 'last' } } as const;
  const t = open().collection(defineCollection('teams', { schema, key: 'id', indexes }));
  for (const [id, members] of [undefined, new Set<number>(), new Set([7])].entries())
    await t.insert({ id, members });
  expect(idsOf(await t.query('byMember', { equal: [null] }))).toEqual([0, 1]);
  await t.update(1, { members: new Set([8]) });
  expect(await t.count('byMember', { equal: [null] })).toBe(1);
});

test('an increment adds no field to a date or a set', async () => {
  const { store, t } = await openWith(0);
  const inserted = await t.insert({ id: 0, members: new Set([1]), dueAt: new Date(0) });
  const untyped = await store.collections.open('tickets', { force: true });
  await store.collections.dropIndex('tickets', 'byMember');
  for (const field of ['members.size', 'dueAt.day'])
    await expect(untyped.increment(0, field)).rejects.toMatchObject(refusal('not an object'));
  expect(await t.get(0)).toEqual(inserted);
});
