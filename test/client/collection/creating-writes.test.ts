/** `upsertBy`, and increments with `create`. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineCollection, each } from '../../../src/client/collection/define-collection.ts';
import type { StoreError } from '../../../src/lib/base/errors.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { cases } from '../../support/cases.ts';
import { open } from './fixture.ts';

const users = defineCollection('users', {
  schema: z.object({
    id: z.number(),
    email: z.string(),
    name: z.string().optional(),
    phone: z.string().nullish(),
    tags: z.array(z.string()).optional(),
  }),
  key: 'id',
  derive: ({ email }) => ({ login: email.toLowerCase() }),
  derived: ['login'],
  indexes: {
    byLogin: { on: ['login'], unique: true },
    byName: { on: ['name'] },
    byPhone: { on: ['phone'], unique: true, where: { name: 'Ann' } },
    byTag: { on: [each('tags')], unique: true },
  },
});

const codeOf = (error: unknown): string => (error as StoreError).code;

test('upsertBy writes the document with the same indexed values under its stored key, or else inserts', async () => {
  const given = fc.record(
    { id: fc.nat(4), email: fc.constantFrom('a', 'A', 'b', 'c'), name: fc.constantFrom('x', 'y') },
    { requiredKeys: ['id', 'email'] },
  );
  const calls = fc.array(fc.record({ given, replace: fc.boolean(), isInTransaction: fc.boolean() }));
  const property = fc.property(calls, async (program) => {
    await using store = memoryStore({ time: 'virtual' });
    const model = new Map<number, { id: number; login: string }>();
    for (const { given: document, replace, isInTransaction } of program) {
      const result = await (
        isInTransaction
          ? store.transact((tx) => tx.collection(users).upsertBy('byLogin', document, { replace }))
          : store.collection(users).upsertBy('byLogin', document, { replace })
      ).catch(codeOf);
      const login = document.email.toLowerCase();
      const found = [...model.values()].find((user) => user.login === login);
      const after = { ...(replace ? {} : found), ...document, login, id: found?.id ?? document.id };
      const isDuplicate = found === undefined && model.has(document.id);
      expect(result).toEqual(isDuplicate ? 'DUPLICATE' : { created: found === undefined, document: after });
      if (!isDuplicate) model.set(after.id, after);
    }
    expect((await store.collection(users).query('id')).documents).toEqual(
      [...model.values()].sort((one, other) => one.id - other.id),
    );
  });
  await fc.assert(property, { numRuns: cases(150) });
});

test('concurrent calls of upsertBy create one document', async () => {
  const collection = open().collection(users);
  const results = await Promise.all(
    Array.from({ length: 20 }, (_, id) => collection.upsertBy('byLogin', { id, email: 'a' })),
  );
  expect([results.filter(({ created }) => created).length, await collection.count()]).toEqual([1, 1]);
});

test.each([
  ['byName', { name: 'Ann' }],
  ['byTag', { tags: ['a'] }],
  ['byPhone', { name: 'Ann' }],
  ['byPhone', { name: 'Ann', phone: null }],
  ['byPhone', { name: 'Bob', phone: '1' }],
] as const)('upsertBy of %s refuses %j, which a second call would not find', async (index, fields) => {
  const collection = open().collection(users);
  const refused = collection.upsertBy(index, { id: 1, email: 'a', ...(fields as object) });
  await expect(refused).rejects.toMatchObject({ code: 'BAD_REQUEST', indexName: index });
  expect(await collection.count()).toBe(0);
});

const schema = z.object({ id: z.number(), hits: z.number().optional() });
const plain = defineCollection('counters', { schema, key: 'id', ttlMs: 1_000 });
const deriving = defineCollection('counters', {
  schema,
  key: 'id',
  ttlMs: 1_000,
  derive: () => ({}),
  derived: [],
});

test('on every path, an increment with `create` inserts a missing document and adds, or does neither', async () => {
  const call = fc.record({
    path: fc.constantFrom('call', 'derive', 'transact', 'txn', 'do', 'delete'),
    id: fc.nat(2),
    by: fc.integer({ min: -3, max: 3 }),
    hits: fc.option(fc.nat(3), { nil: undefined }),
    min: fc.constantFrom(0, -Infinity),
  });
  const property = fc.property(fc.array(call), async (program) => {
    await using store = memoryStore({ time: 'virtual' });
    const counters = store.collection(plain);
    const model = new Map<number, number>();
    for (const { path, id, by, hits, min } of program) {
      if (path === 'delete') {
        expect(await counters.delete(id)).toBe(model.delete(id));
        continue;
      }
      const options = { min, create: { id, hits } };
      const operation = counters.op.increment(id, 'hits', by, { ...options, initial: 0 });
      const paths = {
        call: () => counters.increment(id, 'hits', by, options),
        derive: () => store.collection(deriving).increment(id, 'hits', by, options),
        // The transaction commits, so a failed call must have left no write.
        transact: () =>
          store.transact((tx) => tx.collection(plain).increment(id, 'hits', by, options).catch(codeOf)),
        txn: async () => {
          const outcome = await store.txn().do(operation).commit();
          return outcome.kind === 'success' ? outcome.results[0] : 'BAD_REQUEST';
        },
        do: () =>
          store.transact(async (tx) => tx.do(operation)).then(async () => (await counters.get(id))?.hits),
      };
      const sum = (model.get(id) ?? hits ?? 0) + by;
      const isRefused = by < 0 && sum < min;
      expect(await paths[path]().catch(codeOf)).toBe(isRefused ? 'BAD_REQUEST' : sum);
      if (!isRefused) model.set(id, sum);
      expect(new Map((await counters.query('id')).documents.map((each) => [each.id, each.hits]))).toEqual(
        model,
      );
    }
    store.advance(2_000);
    expect(await counters.count()).toBe(0);
  });
  await fc.assert(property, { numRuns: cases(150) });
});

test('increments that create one document are all counted, concurrently and within one transaction', async () => {
  const store = open();
  const counters = store.collection(plain);
  const sums = Array.from({ length: 50 }, () =>
    counters.increment(1, 'hits', 1, { create: { id: 1, hits: 0 } }),
  );
  expect(await Promise.all(sums)).toEqual(sums.map((_, at) => at + 1));
  const operation = counters.op.increment(2, 'hits', 1, { create: { id: 2, hits: 0 } });
  expect(await store.txn().do(operation, operation).commit()).toMatchObject({ results: [1, 2] });
  const overwriting = store.transact(async (tx) => {
    tx.do(operation);
    await tx.collection(plain).update(2, {});
  });
  await expect(overwriting).rejects.toThrow('tx.do() has written this document');
  await expect(counters.increment(3, 'hits', 1, { create: { id: 4 } })).rejects.toThrow('with the key 4');
});
