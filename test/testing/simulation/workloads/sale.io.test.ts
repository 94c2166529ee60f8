import { expect, test } from 'vitest';
import { simulateSale } from '../../../../src/testing/simulation/workloads/sale.ts';

test('many shoppers buy each of a few units exactly once while leaders are killed', () => {
  const seed = Number(process.env['SEED']);
  const { failure, figures, kills } = simulateSale({ seed, shoppers: 300, pieces: 20, kills: 5 });
  expect(failure?.detail, `seed ${seed}`).toBeUndefined();
  expect(figures).toMatchObject({ sold: 20, overcharged: 0 });
  expect(kills).toBe(5);
});

test('all nodes of a simulated sale run the current release, so the sale can start', () => {
  const { failure } = simulateSale({ seed: 4, shoppers: 10, pieces: 5, kills: 0 });
  expect(failure?.detail).toBeUndefined();
});

test('a sale that leaves a unit unsold is detected', () => {
  const { failure } = simulateSale({ seed: 1, shoppers: 10, pieces: 11, kills: 0 });
  expect(failure?.detail).toContain('10 of 11 pieces are sold');
});
