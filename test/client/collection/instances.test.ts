import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { z as z3 } from 'zod/v3';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { cases } from '../../support/cases.ts';
import { defineThings, open } from './fixture.ts';

class Dto {
  toString(): string {
    return 'whole';
  }
}
const dto = (fields: object): Record<string, unknown> => Object.assign(new Dto(), fields) as never;
const text = z.string().optional();
const schema = z.object({
  id: z.number(),
  phone: text,
  address: z.object({ city: text, street: text }).nullish(),
});
const STORED = { id: 1, phone: '1', address: { city: 'Bonn', street: 'Markt' } };

test('every merging write refuses undefined, or with ignoreUndefined takes only the defined fields', async () => {
  const value = fc.constantFrom(undefined, 'new');
  const property = fc.property(
    value,
    value,
    fc.boolean(),
    fc.boolean(),
    fc.nat(8),
    async (phone, city, isLiteral, ignoreUndefined, method) => {
      await using store = memoryStore({ time: 'virtual' });
      const defined = defineThings(schema, {
        ignoreUndefined,
        indexes: { by: { on: ['id'], unique: true } },
      });
      const t = store.collection(defined);
      await t.insert(STORED);
      const fields = { id: 1, phone, address: dto({ city, street: undefined }) };
      const given = isLiteral ? fields : dto(fields);
      const write = [
        () => t.update(1, given),
        () => t.updateMany('id', {}, given),
        () => t.upsert(given),
        () => t.upsertBy('by', given),
        () => store.txn().do(t.op.upsert(given)).commit(),
        () => store.transact((tx) => tx.collection(defined).update(1, given)),
        () => store.transact((tx) => tx.collection(defined).updateMany('id', {}, given)),
        () => store.transact((tx) => tx.collection(defined).upsert(given)),
        () => store.transact((tx) => tx.collection(defined).upsertBy('by', given)),
      ][method]!;
      if (!ignoreUndefined) {
        await expect((async () => write())()).rejects.toThrow('has undefined at');
        expect(await t.get(1)).toEqual(STORED);
        return;
      }
      await write();
      expect(await t.get(1)).toEqual({
        id: 1,
        phone: phone ?? '1',
        address: { city: city ?? 'Bonn', street: 'Markt' },
      });
    },
  );
  await fc.assert(property, { numRuns: cases(150) });
});

test('dates, the instances that a schema asks for, and variants of a union are left whole', async () => {
  const pay = z.union([
    z.object({ by: z.literal('card'), note: text }),
    z.object({ by: z.literal('cash'), note: text }),
  ]);
  const price = z.string().or(z.instanceof(Dto).transform(String));
  const t = open().collection(defineThings(schema.extend({ pay, price, at: z.date() })));
  await t.insert({ id: 1, pay: { by: 'card', note: 'visa' }, price: '1', at: new Date(0) });
  expect(await t.update(1, dto({ pay: dto({ by: 'cash' }), price: new Dto(), at: new Date(1) }))).toEqual({
    id: 1,
    pay: { by: 'cash' },
    price: 'whole',
    at: new Date(1),
  });
});

test('a patch and the document of an upsert need no shape to merge', async () => {
  const t = open().collection(
    defineThings(z3.object({ id: z3.number(), phone: z3.string().optional() }), { ignoreUndefined: true }),
  );
  await t.insert({ id: 1, phone: '1' });
  await t.upsert(dto({ id: 1, phone: undefined }));
  expect(await t.update(1, dto({ phone: undefined }))).toEqual({ id: 1, phone: '1' });
});

test('a nested instance merges like a plain object', async () => {
  const t = open().collection(defineThings(schema));
  await t.insert(STORED);
  expect(await t.update(1, { address: dto({ city: 'Ulm' }) })).toEqual({
    ...STORED,
    address: { city: 'Ulm', street: 'Markt' },
  });
});
