import { expect, test } from 'vitest';
import { evaluateBenchmark } from '../../bench/report/benchmark-result.ts';
import { storeTable } from '../../bench/report/store-table.ts';

test('the table of stores has the range of the rounds beside each median', () => {
  const benchmark = { name: 'stores', asks: '', bars: [], begin: () => Promise.resolve([]) };
  const names = ['kvorum', 'etcd'];
  const rounds = [400, 200, 900].map((puts) => ({ kvorum: { puts }, etcd: { puts: puts / 2 } }));
  const table = storeTable(
    [evaluateBenchmark(benchmark, names, rounds)],
    names.map((name) => ({ name, version: '1' })),
  );
  expect(table).toContain('| 400 (200 to 900) | 200 (100 to 450), ratio 2 |');
});
