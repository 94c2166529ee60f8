import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import { anyOf } from '../../../src/client/collection/queries/index-range.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { cases } from '../../support/cases.ts';
import { open } from './fixture.ts';

const rows = defineCollection('rows', {
  schema: z.object({ id: z.number(), group: z.number(), rank: z.number() }),
  key: 'id',
  indexes: { byRank: { on: ['group', 'rank'] } },
});

test('any walk by `cursor` and `previous` returns the neighbouring documents in the order of the query', async () => {
  const programs = fc.record({
    values: fc.array(fc.record({ group: fc.nat(2), rank: fc.nat(4) }), { maxLength: 25, size: 'max' }),
    groups: fc.subarray([0, 1, 2], { minLength: 1 }),
    gte: fc.option(fc.nat(2), { nil: undefined }),
    reverse: fc.boolean(),
    isFiltered: fc.boolean(),
    isInTransaction: fc.boolean(),
    moves: fc.array(fc.record({ isBack: fc.boolean(), limit: fc.integer({ min: 1, max: 4 }) }), {
      maxLength: 20,
      size: 'max',
    }),
  });
  const property = fc.property(programs, async ({ values, groups, gte, reverse, moves, ...mode }) => {
    await using store = memoryStore({ time: 'virtual' });
    const all = values.map((value, id) => ({ id, ...value }));
    await store.collection(rows).insertMany(all);
    const filter = mode.isFiltered ? ({ id }: { id: number }) => id % 3 !== 0 : undefined;
    const sorted = all
      .filter((row) => groups.includes(row.group) && row.rank >= (gte ?? 0) && (filter?.(row) ?? true))
      .sort((one, other) => (reverse ? -1 : 1) * (one.rank - other.rank || one.id - other.id));
    const read = (cursor: string | undefined, limit: number) => {
      const options = { equal: [anyOf(...groups)], gte, reverse, filter, cursor, limit } as const;
      return mode.isInTransaction
        ? store.transact((tx) => tx.collection(rows).query('byRank', options))
        : store.collection(rows).query('byRank', options);
    };
    let page = await read(undefined, 2);
    let [from, to] = [0, Math.min(2, sorted.length)];
    expect(page.previous).toBeUndefined();
    for (const { isBack, limit } of moves) {
      const cursor = isBack ? page.previous : page.cursor;
      if (cursor === undefined) {
        expect(isBack ? from : sorted.length - to).toBe(0);
        continue;
      }
      page = await read(cursor, limit);
      [from, to] = isBack ? [Math.max(0, from - limit), from] : [to, Math.min(sorted.length, to + limit)];
      expect(page.documents).toEqual(sorted.slice(from, to));
      if (!mode.isFiltered)
        expect([page.previous === undefined, page.cursor === undefined]).toEqual([
          from === 0,
          to === sorted.length,
        ]);
    }
  });
  await fc.assert(property, { numRuns: cases(300) });
});

test('an empty page leads back, and another query refuses its cursor', async () => {
  const collection = open().collection(rows);
  await collection.insertMany([1, 2, 3].map((id) => ({ id, group: 0, rank: 0 })));
  const first = await collection.query('id', { limit: 2 });
  await collection.delete(3);
  const { documents, previous: cursor } = await collection.query('id', { cursor: first.cursor });
  expect(documents).toEqual([]);
  expect((await collection.query('id', { cursor })).documents).toEqual(first.documents);
  await expect(collection.query('id', { cursor, reverse: true })).rejects.toMatchObject({
    code: 'BAD_REQUEST',
  });
});
