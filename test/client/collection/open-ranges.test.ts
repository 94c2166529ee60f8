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
