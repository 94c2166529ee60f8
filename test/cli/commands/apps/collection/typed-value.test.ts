import { expect, test } from 'vitest';
import { z } from 'zod';
import { parseFields, typedValue } from '../../../../../cli/commands/apps/collection/typed-value.ts';
import { defineCollection } from '../../../../../src/client/collection/define-collection.ts';
import { open } from '../../../../client/collection/fixture.ts';

const things = defineCollection('things', {
  schema: z.object({ id: z.number(), kind: z.string(), value: z.any() }),
  key: 'id',
  indexes: { byValue: { on: ['kind', 'value'] } },
});

test.each<[typed: string, stored: readonly unknown[], meant: unknown]>([
  ['10115', [1], 10_115],
  ['10115', ['80331'], '10115'],
  ['10115', [1n], 10_115n],
  ['10115', ['a', 1], 10_115],
  ['"10115"', ['a', 1], '10115'],
  ['007', ['a', 1], '007'],
  ['-1.5', [1], -1.5],
  ['1.10', ['1.9'], '1.10'],
  ['9007199254740993', [1, 1n], 9_007_199_254_740_993n],
  ['2026-01-31', [new Date(0)], new Date('2026-01-31T00:00Z')],
  ['1960-01-31T12:00+01:00', [new Date(0)], new Date('1960-01-31T11:00Z')],
  ['2026-01-31', ['2025-01-01'], '2026-01-31'],
  ['true', [false], true],
  ['true', ['yes'], 'true'],
  ['null', [null, 'a'], null],
  ['{"$bytes":"AP8="}', [Uint8Array.of(1)], Uint8Array.of(0, 255)],
  ['{draft}', ['a'], '{draft}'],
  ['', ['a'], ''],
])('%j gets its type from the stored values (%#)', async (typed, stored, meant) => {
  const store = open();
  const writer = store.collection(things);
  await writer.insert({ id: -1, kind: 'other', value: 1 });
  for (const [id, value] of stored.entries()) await writer.insert({ id, kind: 'this', value });
  const collection = await store.collections.open('things');
  expect(await typedValue(typed, { collection, index: 'byValue', equal: ['this'], read: {} })).toEqual(meant);
});

test('a document with an integer that would be rounded is refused, but its digits as text are not', () => {
  expect(() => parseFields('the document', '{"id":9007199254740993}')).toThrow('would be rounded');
  expect(parseFields('the document', '{"id":"9007199254740993"}')).toEqual({ id: '9007199254740993' });
});
