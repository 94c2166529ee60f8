import { type } from 'arktype';
import * as v from 'valibot';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { z as z3 } from 'zod/v3';
import { defineMigration } from '../../../src/client/collection/migrations/define-migration.ts';
import { defineThings, uncalled, open } from './fixture.ts';

const base = z.object({ id: z.number() });
const status = z.object({ status: z.string().default('active') });
const z3Status = z3.object({ status: z3.string().default('active') });
const vBase = v.object({ id: v.number() });
const isInactive = (thing: Record<string, unknown>): boolean => thing['status'] !== 'active';

/** Stores a document without its defaults, and publishes a schema. */
async function deploy(schema: unknown, fields: object = {}) {
  const store = open();
  await store.collection(defineThings(base.loose())).insert({ id: 1, ...fields });
  const things = store.collection(defineThings(schema));
  await things.ready();
  return { store, things, opened: await store.collections.open('things') };
}

test.each([
  ['an intersection', base.and(status), {}],
  ['a nested intersection', base.extend({ a: status.and(z.object({})) }), { a: {} }],
  ['a preprocessed object', z.preprocess((same) => same, base.extend(status.shape)), {}],
  [
    'a preprocessed field',
    base.extend({ status: z.preprocess((given) => given ?? 'active', z.string()) }),
    {},
  ],
  ['a union without a tag', z.union([base.extend({ phone: z.string() }), base.extend(status.shape)]), {}],
  ['zod 3', z3.object({ id: z3.number() }).and(z3.object({ status: z3.string().default('active') })), {}],
  [
    'a readonly list of zod 3',
    z3.object({ id: z3.number(), items: z3.array(z3Status).readonly() }),
    { items: [{}] },
  ],
  [
    'a list that the schema changes',
    base.extend({ items: z.array(status.extend({ name: z.string().trim() })) }),
    { items: [{ name: 'mug ' }] },
  ],
  [
    'a described type of arktype',
    type({ id: 'number', admin: type('boolean').describe('may edit').default(true) }).describe('a member'),
    {},
  ],
  ['exactOptional', v.object({ ...vBase.entries, status: v.exactOptional(v.string(), 'active') }), {}],
  ['v.intersect', v.intersect([vBase, v.object({ status: v.optional(v.string(), 'active') })]), {}],
  ['a morph of arktype', type({ id: 'number', status: "string.trim = ' active'" }), {}],
  ['a function of arktype', type({ id: 'number', tags: ['string[]', '=', () => []], at: 'bigint = 1n' }), {}],
])('a tool reads the default of %s as the application does', async (_, schema, fields) => {
  const { things, opened } = await deploy(schema, fields);
  expect(await things.get(1)).not.toEqual({ id: 1, ...fields });
  expect(await opened.get(1)).toEqual(await things.get(1));
});

test('a filter is refused only while a document lacks a computed field, also after a restart', async () => {
  const schema = base.transform((thing) => ({ status: 'active', ...thing }));
  const { store, things } = await deploy(schema);
  await store.collection(defineThings(schema)).ready();
  const opened = await store.collections.open('things');
  await expect(opened.deleteMany('id', { filter: isInactive })).rejects.toThrow('depends on status');
  await expect(opened.update(1, uncalled)).rejects.toThrow('depends on status');
  await things.update(1, {});
  expect(await opened.deleteMany('id', { filter: (thing) => !isInactive(thing) })).toBe(1);
});

const withItems = (items: z.ZodType): unknown => base.extend({ items });
const computedStatus = z.object({}).transform((item) => ({ status: 'active', ...item }));
const optionalStatus = z.object({ status: z.string().optional() });
const vStatus = v.object({ status: v.optional(v.string(), 'active') });
const arkStatus = type({ status: "string = 'active'" });

const endsInactive = (thing: Record<string, unknown>): boolean =>
  Object.values(thing['items'] as object)
    .slice(-2)
    .every(isInactive);

/** Returns the last item of a document's list, set or map. */
function lastItem(thing: unknown): Record<string, unknown> {
  return [...(thing as { items: Record<string, unknown>[] }).items.values()].at(-1)!;
}

test.each([
  ['a tuple', withItems(z.tuple([status, status])), [{ status: 'closed' }, {}]],
  ['a tuple of arktype', type({ id: 'number', items: ['string', arkStatus] }), ['a', {}]],
  ['a tuple of valibot', v.object({ ...vBase.entries, items: v.strictTuple([vStatus]) }), [{}]],
  [
    'an overwritten list',
    withItems(z.array(optionalStatus.overwrite((item) => ({ status: 'active', ...item })))),
    [{}],
  ],
  ['a list', withItems(z.array(computedStatus)), [{}]],
  ['a set', withItems(z.set(computedStatus)), new Set([{}])],
  ['a map', withItems(z.map(z.string(), status)), new Map([['a', {}]])],
])('a filter is refused for a document that lacks an unpublished value in %s', async (_, schema, items) => {
  const { things, opened } = await deploy(schema, { items });
  expect(lastItem(await things.get(1))).toEqual({ status: 'active' });
  const deletion = opened.deleteMany('id', { filter: uncalled });
  await expect(deletion).rejects.toThrow(/depends on items\.\*.*status/);
});

test.each([
  ['an item that never has the field', z.tuple([z.object({}), status]), [{}, {}]],
  ['a key with a dot', z.record(z.string(), computedStatus), { 'example.org': {} }],
  [
    'more keys than are published',
    z.record(z.string(), computedStatus),
    Object.fromEntries(Array.from({ length: 1_100 }, (_, at) => [`k${at}`, {}])),
  ],
])('with %s, a bulk write is refused until a migration has stored the values', async (_, schema, items) => {
  const { store } = await deploy(withItems(schema), { items });
  const deleteMany = async () =>
    (await store.collections.open('things')).deleteMany('id', { filter: endsInactive });
  await expect(deleteMany()).rejects.toThrow('only the application computes');
  await store.migrate([defineMigration('store', { collection: defineThings(withItems(schema)) })]);
  expect(await deleteMany()).toBe(0);
});

test.each(['update', 'upsert', 'increment'])(
  'an %s by a tool keeps the rest of the default of an object',
  async (kind) => {
    const limits = z.object({ seats: z.number(), gb: z.number() }).default({ seats: 5, gb: 10 });
    const { things, opened } = await deploy(base.extend({ limits }));
    if (kind === 'increment') await opened.increment(1, 'limits.gb', 10);
    else
      await (kind === 'update'
        ? opened.update(1, { limits: { gb: 20 } })
        : opened.upsert({ id: 1, limits: { gb: 20 } }));
    expect(await things.get(1)).toEqual({ id: 1, limits: { seats: 5, gb: 20 } });
  },
);
