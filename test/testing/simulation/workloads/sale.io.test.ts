import { expect, test } from 'vitest';
import { RecordTree } from '../../../../src/core/records/record-tree.ts';
import { checkSale } from '../../../../src/testing/simulation/checkers/sale.ts';
import { simulateSale } from '../../../../src/testing/simulation/workloads/sale.ts';

test('many shoppers buy each of a few units exactly once while leaders are killed', () => {
  const seed = Number(process.env['SEED']);
  const { failure, statistics, kills } = simulateSale({ seed, shoppers: 300, pieces: 20, kills: 5 });
  expect(failure?.detail, `seed ${seed}`).toBeUndefined();
  expect(statistics).toMatchObject({ sold: 20, overcharged: 0 });
  expect(kills).toBe(5);
});

test('all nodes of a simulated sale run the current release, so the sale can start', () => {
  const { failure } = simulateSale({ seed: 4, shoppers: 10, pieces: 5, kills: 0 });
  expect(failure?.detail).toBeUndefined();
});

test('a sale with too few shoppers need not sell out', () => {
  const { failure, statistics } = simulateSale({ seed: 1, shoppers: 10, pieces: 11, kills: 0 });
  expect(failure?.detail).toBeUndefined();
  expect(statistics?.sold).toBe(10);
});

test('a sale that leaves a unit unsold despite the demand is detected', () => {
  const records = new RecordTree();
  records.space('shop').put('p/1', { sold: 10 });
  expect(checkSale(records, { units: 11, demand: 10 }).sold).toBe(10);
  expect(() => checkSale(records, { units: 11, demand: 11 })).toThrow('10 of 11 pieces are sold');
});
