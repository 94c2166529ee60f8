import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineCollection, each } from '../../../src/client/collection/define-collection.ts';
import { anyOf } from '../../../src/client/collection/queries/index-range.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { cases } from '../../support/cases.ts';
import { open } from './fixture.ts';

const posts = defineCollection('posts', {
  schema: z.object({ id: z.number(), tags: z.array(z.number()).default([]), body: z.string().optional() }),
  key: 'id',
  indexes: { byTag: { on: [each('tags')] } },
});
const numbers = (length: number) => Array.from({ length }, (_, at) => at);
const idsOf = ({ documents }: { documents: readonly { id: number }[] }) => documents.map(({ id }) => id);

test('an offset selects a slice of the query, as of the commit and with the writes of its transaction', async () => {
  const post = fc.record({ id: fc.nat(20), tags: fc.subarray([0, 1, 2, 3]) });
  const programs = fc.record({
    stored: fc.array(post, { maxLength: 40, size: 'max' }),
    own: fc.array(post, { maxLength: 4 }),
    rivals: fc.array(post, { maxLength: 2 }),
    tags: fc.oneof(fc.subarray([0, 1, 2, 3]), fc.constant(numbers(50))),
    page: fc.record({ offset: fc.nat(12), limit: fc.integer({ min: 1, max: 4 }), reverse: fc.boolean() }),
  });
  const property = fc.property(programs, async ({ stored, own, rivals, tags, page }) => {
    await using store = memoryStore({ time: 'virtual' });
    const collection = store.collection(posts);
    await collection.ready();
    await collection.insertMany(stored, { replace: true });
    const { offset, limit, reverse } = page;
    const range = { equal: [anyOf(...tags)], reverse } as const;
    const found = await store.transact(async (tx) => {
      for (const written of own) await tx.collection(posts).upsert(written);
      const read = await tx.collection(posts).query('byTag', { ...range, ...page });
      stored.push(...rivals);
      for (const rival of rivals.splice(0)) await collection.upsert(rival);
      tx.put('read', '');
      return read;
    });
    const all = [...new Map([...stored, ...own].map((one) => [one.id, one.tags]))]
      .flatMap(([id, has]) => (has.some((tag) => tags.includes(tag)) ? id : []))
      .sort((one, other) => (reverse ? other - one : one - other));
    const outside = await collection.query('byTag', { ...range, ...page });
    expect([found, outside].map(idsOf)).toEqual([0, 1].map(() => all.slice(offset, offset + limit)));
    const follow = async (cursor?: string) =>
      cursor ? idsOf(await collection.query('byTag', { ...range, cursor })) : [];
    expect([await follow(outside.previous), await follow(outside.cursor)]).toEqual([
      all.slice(0, offset),
      all.slice(offset + limit),
    ]);
    const { limit: pageSize, ...others } = page;
    const pageOfScan = { ...others, pageSize };
    const scanned = [];
    for await (const { id } of collection.scan('byTag', { ...range, ...pageOfScan })) scanned.push(id);
    expect(scanned).toEqual(all.slice(offset));
  });
  await fc.assert(property, { numRuns: cases(300) });
});

test('numbered pages of large documents have no gaps, and getMany reads a repeated one once', async () => {
  const collection = open().collection(posts);
  await collection.insertMany(numbers(7).map((id) => ({ id, body: 'x'.repeat(400_000) })));
  const pages = await Promise.all([0, 4].map((offset) => collection.query('id', { offset, limit: 4 })));
  expect(pages.flatMap(idsOf)).toEqual(numbers(7));
  expect(new Set(await collection.getMany(numbers(12).fill(1))).size).toBe(12);
});

test('an offset is refused if it is invalid, has a cursor or a filter, or skips too many entries of several ranges', async () => {
  const collection = open().collection(posts);
  for (const id of numbers(6)) await collection.insert({ id, tags: numbers(1_000) });
  const range = { equal: [anyOf(...numbers(1_000))] } as const;
  const { previous: cursor, ...last } = await collection.query('byTag', { ...range, offset: 5 });
  expect(idsOf(last)).toEqual([5]);
  expect(idsOf(await collection.query('byTag', { equal: [777], offset: 4 }))).toEqual([4, 5]);
  for (const wrong of [
    ...[-1, 1.5, '1', NaN, 6].map((offset) => ({ offset })),
    { cursor },
    { filter: Boolean },
  ])
    await expect(collection.query('byTag', { ...range, offset: 0, ...wrong } as never)).rejects.toMatchObject(
      { code: 'BAD_REQUEST', message: expect.stringContaining('offset') },
    );
});
