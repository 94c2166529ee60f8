import { randomUUID } from 'node:crypto';
import { type } from 'arktype';
import { expect, expectTypeOf, test } from 'vitest';
import { z } from 'zod';
import type { UntypedCollection } from '../../../src/client/collection/collections-client.ts';
import {
  type DefinedCollection,
  defineCollection,
} from '../../../src/client/collection/define-collection.ts';
import { defineMigration } from '../../../src/client/collection/migrations/define-migration.ts';
import { open } from './fixture.ts';

const base = z.object({ id: z.string(), title: z.string() });
const define = (schema: unknown): DefinedCollection<UntypedCollection> =>
  defineCollection('notes', { schema, key: 'id' } as never) as never;

/** Stores a value under `value`, changes the title with a schema, and returns what has become of that value. */
async function afterUpdate(schema: unknown, value: unknown): Promise<unknown> {
  const store = open();
  await store.collection(define(z.looseObject({}))).insert({ id: 'n', title: 'Old', value });
  return (await store.collection(define(schema)).update('n', { title: 'New' }))?.['value'];
}

const stamped = <Note extends object>(note: Note): Note => ({ ...note, value: new Date() });
const LONG_AGO = new Date(1_000);

test.each([
  ['undeclared', base.transform(stamped)],
  ['optional', base.extend({ value: z.date().optional() }).transform(stamped)],
  ['required', base.extend({ value: z.date() }).transform(stamped)],
  ['passed through', base.loose().transform(stamped)],
  ['set by its own transformation', base.extend({ value: z.unknown().transform(() => new Date()) })],
  ['of arktype', type({ id: 'string', title: 'string' }).pipe(stamped)],
])('a schema that reads the clock is refused every time if its field is %s', async (_, schema) => {
  const t = open().collection(define(schema));
  for (let attempt = 0; attempt < 3; attempt++)
    await expect(t.insert({ id: 'n', title: 'New', value: LONG_AGO })).rejects.toThrow('its own output');
});

test.each([
  ['a salted hash', z.string().transform((text) => `${Math.random()}:${text.length}`), 'hash'],
  [
    'a salted hash with a default',
    z
      .string()
      .prefault('x')
      .transform((text) => `${Math.random()}${text}`),
    'hash',
  ],
  ['a bound', z.number().transform((number) => Math.min(number, 100)), 500],
  ['a prefix', z.string().transform((text) => text.slice(0, 3)), 'abcdef'],
  ['lower case', z.string().toLowerCase(), 'ABC'],
  ['a later time', z.date().transform((date) => new Date(Number(date) + 1_000)), LONG_AGO],
  ['a fallback', z.enum(['open']).catch('open'), 'archived'],
])('an update that would change an omitted field is refused under %s', async (_, value, stored) => {
  for (const schema of [base, base.loose()])
    await expect(afterUpdate(schema.extend({ value }), stored)).rejects.toMatchObject({
      code: 'BAD_REQUEST',
      issues: [{ path: ['value'] }],
    });
});

test('a migration stores the normal form of a value, after which updates succeed', async () => {
  const store = open();
  await store.collection(define(base)).insert({ id: 'n', title: 'OLD' });
  const collection = define(base.extend({ title: z.string().toLowerCase() }));
  await expect(store.collection(collection).update('n', {})).rejects.toThrow('title has a stored value');
  await store.migrate([defineMigration('lower', { collection })]);
  expect(await store.collection(collection).update('n', {})).toEqual({ id: 'n', title: 'old' });
});

test('a secret that a transformation generates is refused, and one that is a default stays', async () => {
  const store = open();
  const generating = store.collection(define(base.transform((note) => ({ ...note, secret: randomUUID() }))));
  await expect(generating.insert({ id: 'n', title: 'Old' })).rejects.toThrow('secret would be changed');
  const t = store.collection(define(base.extend({ secret: z.string().default(randomUUID) })));
  const note = await t.insert({ id: 'n', title: 'Old' });
  expect(await t.update('n', { title: 'New' })).toEqual({ ...note, title: 'New' });
});

test('a computed total follows an increment, and the write of a deployment that does not compute it', async () => {
  const store = open();
  const line = base.extend({ cents: z.number(), count: z.number() });
  const t = store.collection(define(line.transform((each) => ({ ...each, total: each.cents * each.count }))));
  await t.insert({ id: 'n', title: 'Old', cents: 100, count: 2 });
  await t.increment('n', 'count');
  expect(await t.get('n')).toMatchObject({ total: 300 });
  await store.collection(define(line)).update('n', { count: 4 });
  expect(await t.update('n', { title: 'New' })).toMatchObject({ total: 400 });
});

test('a stored field that the schema drops cannot override a given value', async () => {
  const store = open();
  await store.collection(define(z.looseObject({}))).insert({ id: 'n', name: 'Old' });
  const renamed = z.preprocess(
    (note: Record<string, unknown>) => ({ ...note, title: note['name'] ?? note['title'] }),
    base,
  );
  await expect(store.collection(define(renamed)).update('n', { title: 'New' })).rejects.toThrow(
    'name is a stored field',
  );
});

test('a schema may normalize the keys of a record, unless two of them become one', async () => {
  const t = open().collection(
    define(base.extend({ counts: z.record(z.string().toLowerCase(), z.number()) })),
  );
  expect(await t.insert({ id: 'n', title: '', counts: { A: 1 } })).toMatchObject({ counts: { a: 1 } });
  await expect(t.insert({ id: 'o', title: '', counts: { A: 1, a: 2 } })).rejects.toThrow('counts.A');
});

test('an unknown field is refused below a key that the schema normalizes', async () => {
  const t = open().collection(
    define(base.extend({ sizes: z.record(z.string().toLowerCase(), z.object({ count: z.number() })) })),
  );
  const note = { id: 'n', title: '' };
  await expect(t.insert({ ...note, sizes: { XL: { count: 1, cuont: 2 } } })).rejects.toThrow(
    'sizes.XL.cuont is not a field',
  );
  expect(await t.insert({ ...note, sizes: { XL: { count: 1 } } })).toEqual({
    ...note,
    sizes: { xl: { count: 1 } },
  });
});

test('an upsert of a whole document does not alter a stored value that it passes back', async () => {
  const store = open();
  const note = { id: 'n', title: 'Newer' };
  await store.collection(define(base)).insert(note);
  const t = store.collection(define(base.extend({ title: z.string().toLowerCase() })));
  await expect(t.upsert(note)).rejects.toThrow('title has a stored value that the schema would change');
  await t.upsert({ id: 'n', title: 'Other' });
  expect(await t.get('n')).toEqual({ id: 'n', title: 'other' });
});

test('derive runs on every write, types its fields, and refuses an operation that cannot read', async () => {
  const lines = defineCollection('lines', {
    schema: z.object({
      id: z.string(),
      cents: z.number(),
      count: z.number().optional(),
    }),
    key: 'id',
    derive: ({ cents, count = 1 }) => ({ total: cents * count }),
    derived: ['total'],
    indexes: { byTotal: { on: ['total'] } },
  });
  const store = open();
  const t = store.collection(lines);
  const inserted = await t.insert({ id: 'a', cents: 1, count: 2 });
  expectTypeOf(inserted.total).toEqualTypeOf<number>();
  expect([inserted.total, (await t.update('a', { count: 3 }))?.total]).toEqual([2, 3]);
  await t.upsert({ id: 'a', cents: 2 });
  await store
    .txn()
    .do(t.op.insert({ id: 'b', cents: 7 }), t.op.upsert({ id: 'c', cents: 8 }, { replace: true }))
    .commit();
  expect((await t.query('byTotal', { gte: 0 })).documents.map(({ total }) => total)).toEqual([6, 7, 8]);
  expect(() => t.op.upsert({ id: 'a', cents: 1 })).toThrow('derive()');
});
