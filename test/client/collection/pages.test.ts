import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import { open } from './fixture.ts';

const notes = defineCollection('notes', {
  schema: z.object({ id: z.union([z.number(), z.string()]), rank: z.number(), text: z.string() }),
  key: 'id',
  indexes: { byRank: { on: ['rank'] } },
});

test('pages of an index return documents of every size and alphabet, in both directions', async () => {
  const collection = open().collection(notes);
  // The lengths cross each size of a string header, and the size above which a record is held outside the arena.
  const texts = [0, 60, 110, 250, 5_000, 9_000, 70_000].flatMap((length) =>
    ['x', 'ü', '😀'].map((letter) => letter.repeat(length)),
  );
  const all = texts.map((text, rank) => ({ id: rank % 2 === 0 ? rank : 'é'.repeat(10 * rank), rank, text }));
  for (const note of all) await collection.insert(note, { ttlMs: note.rank % 3 === 0 ? 60_000 : Infinity });
  for (const reverse of [false, true]) {
    for (const limit of [1, 4, all.length - 2, 100]) {
      const found = [];
      for await (const note of collection.scan('byRank', {
        gt: 0,
        lt: all.length - 1,
        pageSize: limit,
        reverse,
      }))
        found.push(note);
      expect(found).toEqual(reverse ? all.slice(1, -1).toReversed() : all.slice(1, -1));
    }
  }
});

test.each(['id', 'byRank'] as const)('a page of %s ends after 1 MiB of UTF-8', async (index) => {
  const collection = open().collection(notes);
  for (const id of [0, 1, 2]) await collection.insert({ id, rank: id, text: '€'.repeat(150_000) });
  const { documents, cursor } = await collection.query(index);
  expect(documents.map(({ id }) => id)).toEqual([0, 1]);
  expect(await collection.query(index, { cursor })).toMatchObject({
    documents: [{ id: 2 }],
    cursor: undefined,
  });
});
