import { randomUUID } from 'node:crypto';
import { type } from 'arktype';
import { beforeEach, expect, expectTypeOf, test } from 'vitest';
import { z } from 'zod';
import type { UntypedCollection } from '../../../src/client/collection/collections-client.ts';
import {
  type DefinedCollection,
  defineCollection,
} from '../../../src/client/collection/define-collection.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { open } from './fixture.ts';

// Most of these schemas change their own output.
beforeEach(() => void captureWarnings());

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
])('a timestamp moves if its field is %s', async (_, schema) => {
  expect(Number(await afterUpdate(schema, LONG_AGO))).toBeGreaterThan(Number(LONG_AGO));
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
])('an omitted field keeps its value under %s', async (_, value, stored) => {
  for (const schema of [base, base.loose()])
    expect(await afterUpdate(schema.extend({ value }), stored)).toEqual(stored);
});

test('a key or a secret that the schema generates at random stays', async () => {
  const schema = z
    .object({ title: z.string() })
    .transform((note) => ({ ...note, id: randomUUID(), secret: randomUUID() }));
  const t = open().collection(defineCollection('notes', { schema, key: 'id' }));
  const note = await t.insert({ title: 'Old' });
  expect(await t.update(note.id, { title: 'New' })).toEqual({ ...note, title: 'New' });
});

test('a value is never derived from one that is transformed twice', async () => {
  const warnings = captureWarnings();
  const line = base.extend({ cents: z.number().transform((dollars) => dollars * 100), count: z.number() });
  const t = open().collection(
    define(line.transform((each) => ({ ...each, total: each.cents * each.count }))),
  );
  await t.insert({ id: 'n', title: 'Old', cents: 1, count: 2 });
  expect(await t.update('n', { title: 'New' })).toMatchObject({ cents: 100, total: 200 });
  expect(await t.update('n', { cents: 3 })).toMatchObject({ cents: 300, total: 600 });
  expect(await t.update('n', { count: 5 })).toMatchObject({ cents: 300, total: 600 });
  await expect
    .poll(() => warnings.filter((each) => Reflect.get(each, 'code') === 'KVORUM_STALE_VALUE'))
    .toMatchObject([{ message: expect.stringMatching(/^total .* derive\(\)/) }]);
});

test('derive runs on every write, types its fields, and refuses an operation that cannot read', async () => {
  const lines = defineCollection('lines', {
    schema: z.object({
      id: z.string(),
      cents: z.number().transform((dollars) => dollars * 100),
      count: z.number().optional(),
    }),
    key: 'id',
    derive: ({ cents, count = 1 }) => ({ total: cents * count }),
    indexes: { byTotal: { on: ['total'] } },
  });
  const store = open();
  const t = store.collection(lines);
  const inserted = await t.insert({ id: 'a', cents: 1, count: 2 });
  expectTypeOf(inserted.total).toEqualTypeOf<number>();
  expect([inserted.total, (await t.update('a', { count: 3 }))?.total]).toEqual([200, 300]);
  await t.upsert({ id: 'a', cents: 2 });
  await store
    .txn()
    .do(t.op.insert({ id: 'b', cents: 7 }), t.op.upsert({ id: 'c', cents: 8 }, { replace: true }))
    .commit();
  expect((await t.query('byTotal', { gte: 0 })).documents.map(({ total }) => total)).toEqual([600, 700, 800]);
  expect(() => t.op.upsert({ id: 'a', cents: 1 })).toThrow('which derive() needs');
});
