/** `startsWith` compares text as `equal` does, in every method that takes a range. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import { anyOf } from '../../../src/client/collection/queries/index-range.ts';
import { STEP } from '../../../src/client/collection/writes/bulk-writes.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { open } from './fixture.ts';

const files = defineCollection('files', {
  schema: z.object({
    id: z.number(),
    disk: z.string().default('a'),
    path: z.string(),
    body: z.string().optional(),
    isSeen: z.boolean().default(false),
  }),
  key: 'id',
  indexes: {
    byPath: { on: ['path'] },
    byDisk: { on: ['disk', 'path'] },
    caseless: { on: ['path'], collation: 'caseless' },
    binary: { on: ['path'], collation: 'binary' },
  },
});

const text = (minLength: number, maxLength: number) =>
  fc.string({ unit: fc.constantFrom('a', 'a', 'A', 'á', 'Á', '\0'), minLength, maxLength });
const stored = fc.array(fc.record({ disk: fc.constantFrom('a', 'B'), path: text(0, 3) }), {
  minLength: 20,
  maxLength: 30,
});

/** Each index, with its `equal`, and the form in which that compares text. */
const INDEXES: readonly { index: string; equal?: unknown[]; compared: (path: string) => string }[] = [
  { index: 'byPath', compared: (path: string) => path },
  { index: 'byDisk', equal: ['B'], compared: (path: string) => path },
  { index: 'byDisk', equal: [anyOf('a', 'B')], compared: (path: string) => path },
  { index: 'caseless', compared: (path: string) => path.toLowerCase() },
  { index: 'binary', compared: (path: string) => path },
];

const idsOf = (documents: readonly { readonly id: number }[]): number[] => documents.map(({ id }) => id);

test.each(INDEXES)('every method selects only the given spelling in $index $equal', async (each) => {
  // The compiler cannot relate each index to its `equal`.
  const { index, equal, compared } = each as typeof each & { index: 'byPath'; equal?: [] };
  await fc.assert(
    fc.property(stored, text(1, 2), fc.boolean(), async (documents, startsWith, reverse) => {
      await using store = memoryStore({ time: 'virtual' });
      const t = store.collection(files);
      await t.ready();
      await t.insertMany(documents.map((document, id) => ({ id, ...document })));
      const whole = { ...(equal && { equal }), reverse };
      const all = await Array.fromAsync(t.scan(index, whole));
      const expected = idsOf(all.filter(({ path }) => compared(path).startsWith(compared(startsWith))));
      const range = { ...(equal && { equal }), startsWith };
      const ordered = { ...range, reverse };

      expect(idsOf(await Array.fromAsync(t.scan(index, { ...ordered, pageSize: 2 })))).toEqual(expected);
      expect(idsOf(await Array.fromAsync(t.scan(index, { ...ordered, snapshot: true })))).toEqual(expected);
      const numbered = await t.query(index, { ...ordered, offset: 1, limit: 2 });
      expect(idsOf(numbered.documents)).toEqual(expected.slice(1, 3));
      expect(await t.count(index, range)).toBe(expected.length);
      expect(await store.transact((tx) => tx.collection(files).count(index, range))).toBe(expected.length);
      for await (const batch of t.watch(index, { ...ordered, limit: 2 }).batches()) {
        expect(idsOf(batch.documents ?? [])).toEqual(expected.slice(0, 2));
        break;
      }
      expect(await t.updateMany(index, range, { isSeen: true })).toBe(expected.length);
      const seen = await Array.fromAsync(t.scan(index, { ...whole, filter: ({ isSeen }) => isSeen }));
      expect(idsOf(seen)).toEqual(expected);
      expect(await t.deleteMany(index, range)).toBe(expected.length);
      const left = await Array.fromAsync(t.scan(index, whole));
      expect(idsOf(left)).toEqual(idsOf(all).filter((id) => !expected.includes(id)));
    }),
    { numRuns: 10 },
  );
});

test('a resumed live query reports no document of another spelling', async () => {
  const t = open().collection(files);
  await t.insertMany(['acme/x', 'ACME/x', 'acmé/x'].map((path, id) => ({ id, path })));
  const { revision } = await t.query('byPath');
  await t.delete(1);
  await t.update(2, { path: 'acme/y' });
  await t.update(0, { path: 'ACME/x' });
  const seen = [];
  for await (const { kind, key } of t.watch('byPath', { startsWith: 'acme/', afterRevision: revision })) {
    seen.push([kind, key]);
    if (key === 0) break;
  }
  expect(seen).toEqual([
    ['ready', undefined],
    ['enter', 2],
    ['leave', 0],
  ]);
});

test('a cursor reveals no document of another spelling, even if a filter stops early', async () => {
  const t = open().collection(files);
  const paths = ['ACME/a', 'ACME/b', 'acme/c', 'ACME/d', 'ACME/e', 'ACME/f', 'acme/g'];
  await t.insertMany(paths.map((path, id) => ({ id, path })));
  const { cursor } = await t.query('byPath', {
    startsWith: 'acme/',
    limit: 1,
    scanLimit: 1,
    filter: () => false,
  });
  const position = Buffer.from(cursor ?? '', 'base64url').toString('latin1');
  expect(position).toContain('acme/c');
  expect(position).not.toContain('ACME');
});

test('a page of a prefix ends at about 1 MiB', async () => {
  const t = open().collection(files);
  for (let id = 0; id < 8; id++) await t.insert({ id, path: 'acme/x', body: 'x'.repeat(400_000) });
  const { documents, cursor } = await t.query('byPath', { startsWith: 'acme/' });
  expect(idsOf(documents)).toEqual([0, 1, 2]);
  expect(idsOf((await t.query('byPath', { startsWith: 'acme/', cursor })).documents)).toEqual([3, 4, 5]);
});

test("a bulk write's error reveals no other spelling, and its cursor writes each document once", async () => {
  const t = open().collection(files);
  const others = Array.from({ length: 2 * STEP.documents }, () => 'ACME/b');
  const paths = ['acme/a', ...others, 'acme/c'];
  await t.insertMany(paths.map((path, id) => ({ id, path })));
  const range = { startsWith: 'acme/' };
  const error = await t
    .updateMany('byPath', range, (file) => ({
      ...file,
      isSeen: file.path === 'acme/a' || ('invalid' as never),
    }))
    .catch((failure) => failure);
  expect(error.count).toBe(1);
  expect(Buffer.from(error.cursor.split('.')[0], 'base64url').toString('latin1')).not.toContain('ACME');
  expect(await t.updateMany('byPath', { ...range, cursor: error.cursor }, { isSeen: true })).toBe(1);
});

test('startsWithIgnoreCase selects every spelling, and is refused by a binary index', async () => {
  const t = open().collection(files);
  await t.insertMany(['acme/x', 'ACME/x', 'acmé/x', 'acmf'].map((path, id) => ({ id, path })));
  expect(await t.count('byPath', { startsWithIgnoreCase: 'Acme/' })).toBe(3);
  expect(await t.count('caseless', { startsWithIgnoreCase: 'Acme/' })).toBe(3);
  await expect(t.count('binary', { startsWithIgnoreCase: 'a' })).rejects.toMatchObject({
    code: 'BAD_REQUEST',
    message: expect.stringContaining('cannot ignore case'),
  });
});
