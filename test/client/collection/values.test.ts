import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import { open } from './fixture.ts';

const things = defineCollection('things', {
  schema: z.custom<{ id: string; [name: string]: unknown }>(),
  key: 'id',
  indexes: { byCity: { on: ['address.city'] } },
});

const ODD_NAMES = ['$date', '$bytes', '$object', '$map', '__proto__', 'constructor', 'toJSON', 'a.b', ''];
const name = fc.constantFrom('a', ...ODD_NAMES);
const { value } = fc.letrec<{ value: unknown; object: object }>((tie) => ({
  object: fc
    .array(fc.tuple(name, tie('value')), { maxLength: 3 })
    .map((fields) => Object.fromEntries(fields)),
  value: fc.oneof(
    { maxDepth: 3 },
    fc.oneof(
      fc.constantFrom(null, true, '\ud800', '2030-01-01T00:00:00.000Z'),
      fc.double().filter((number) => !Object.is(number, -0)),
      fc.bigInt(),
      fc.date(),
      fc.uint8Array(),
      fc.string({ unit: 'binary' }),
    ),
    tie('object'),
    tie('object'),
    fc.array(tie('value'), { maxLength: 2 }),
    fc.tuple(fc.string(), tie('value')).map((entry) => new Map([entry])),
    tie('value').map((item) => new Set([item])),
  ),
}));
const document = fc
  .array(fc.tuple(name, value), { maxLength: 4 })
  .map((fields) => ({ ...Object.fromEntries(fields), id: 'x' }));

/** Spells out types and own fields, since `toEqual` treats `constructor` and `__proto__` specially. */
function exact(each: unknown): unknown {
  if (typeof each !== 'object' || each === null) return each;
  const type = Object.prototype.toString.call(each);
  if (each instanceof Date) return [type, each.getTime()];
  if (Symbol.iterator in each) return [type, Array.from(each as Iterable<unknown>, exact)];
  const fields = Object.entries(each).sort(([one], [other]) => (one < other ? -1 : 1));
  return [Object.getPrototypeOf(each) === Object.prototype, fields.map(exact)];
}

test('values and field names come back as they were stored, from every kind of read', async () => {
  const t = open().collection(things);
  await fc.assert(
    fc.property(document, async (stored) => {
      await t.upsert(stored, { replace: true });
      await using live = t.watch();
      const reads = [(await live.next()).value, await t.get('x'), (await t.query('id')).documents[0]];
      await live.next();
      reads.push(await t.update('x', {}), (await live.next()).value);
      const documents = reads.map((read, at) =>
        at % 4 === 0 ? (read as { document: unknown }).document : read,
      );
      for (const read of documents) expect(exact(read)).toEqual(exact(stored));
    }),
  );
});

test('an upsert merges alike in the cluster and in a transaction', async () => {
  const store = open();
  const t = store.collection(things);
  await fc.assert(
    fc.property(document, document, async (stored, given) => {
      await t.upsert(stored, { replace: true });
      await t.upsert({ ...stored, id: 'y' }, { replace: true });
      await store.txn().do(t.op.upsert(given)).commit();
      await store.transact((tx) => tx.collection(things).upsert({ ...given, id: 'y' }));
      expect(exact(await t.get('x'))).toEqual(exact({ ...(await t.get('y')), id: 'x' }));
    }),
  );
});

test('an object with a field named like a type tag is merged and indexed like any other', async () => {
  const t = open().collection(things);
  await t.insert({ id: 'x', address: { $date: 'soon' } });
  await t.upsert({ id: 'x', address: { city: 'Oslo' } });
  expect((await t.query('byCity', { equal: ['Oslo'] })).documents).toEqual([
    { id: 'x', address: { $date: 'soon', city: 'Oslo' } },
  ]);
  await t.update('x', () => ({ id: 'x', address: { $date: 'soon' } }));
  expect(await t.get('x')).toEqual({ id: 'x', address: { $date: 'soon' } });
});

test('a buffer comes back as bytes, -0 as 0, and an undefined field not at all', async () => {
  const t = open().collection(things);
  await t.insert({ id: 'x', bytes: Buffer.from('abc').subarray(1), zero: -0, gone: undefined });
  expect(await t.get('x')).toStrictEqual({ id: 'x', bytes: new Uint8Array([98, 99]), zero: 0 });
});
