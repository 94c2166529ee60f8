import { expect, test } from 'vitest';
import { cases } from '../../support/cases.ts';
import { fuzz } from './fuzz.ts';
import { mutate } from './mutate.ts';
import { TARGETS } from './targets.ts';

const SEED = Number(process.env['SEED'] ?? 1) % 2 ** 20;
const CASES = cases(1_500);

test.each(TARGETS)('corrupted input to $name is decoded correctly or rejected', async (target) => {
  const result = await fuzz(target, SEED, 0, CASES);
  expect(result.cases).toBe(CASES);
  expect(result.taken).toBeLessThan(CASES);
});

test('an unexpected error of a decoder is reported with the case that caused it', async () => {
  const careless = {
    name: 'careless',
    attack: (random: Parameters<typeof mutate>[1]): 'taken' => {
      const { length } = (mutate({ items: [1, 2] }, random) as { readonly items: readonly number[] }).items;
      return length >= 0 ? 'taken' : 'taken';
    },
  };
  await expect(fuzz(careless, 1, 0, 1_000)).rejects.toThrow(/case \d+ of careless, seed 1: TypeError/);
});
