import { expect, test } from 'vitest';
import { sql } from '../../src/sql/sql.ts';
import { open } from '../client/collection/fixture.ts';
import { store } from './documents.ts';

const DOCUMENTS = [5, 5_000, '7'].map((total, id) => ({
  id,
  total,
  inner: { total },
  list: [total],
  map: new Map([['total', total]]),
}));

test('whatever depends on the order of values of several kinds is refused', async () => {
  const client = open();
  await store(client, 't', DOCUMENTS);
  for (const statement of [
    'FROM t WHERE total > 1000',
    'FROM t WHERE 1000 <= t.inner.total',
    'FROM t WHERE map.total < 1000',
    'FROM t WHERE total BETWEEN 1 AND 9',
    'FROM t WHERE total NOT BETWEEN 1 AND 9',
    'FROM t WHERE coalesce(total, 0) > 1000',
    'FROM t WHERE 6 > ALL (SELECT total FROM t)',
    'FROM t a JOIN t b ON a.total < b.total',
    'SELECT id FROM t ORDER BY total',
    'SELECT total AS id FROM t ORDER BY id',
    'SELECT id, total FROM t ORDER BY 2',
    'SELECT total FROM t ORDER BY ALL',
    'SELECT id FROM t ORDER BY list',
    'SELECT total FROM t UNION ALL SELECT total FROM t ORDER BY total',
    'WITH u AS (SELECT total AS x FROM t) SELECT max(x) FROM u',
    'SELECT arg_min(id, total) FROM t',
    'SELECT greatest(1, total) FROM t',
    'SELECT rank() OVER (ORDER BY total) FROM t',
    'SELECT max(total) OVER () FROM t',
    'SELECT list(id ORDER BY total) FROM t',
    'SELECT list_sort(list) FROM t',
  ]) {
    const outcome = await sql(client, statement).catch(String);
    expect({ statement, outcome }).toEqual({
      statement,
      outcome: expect.stringContaining('no common order'),
    });
  }
});

test('one kind or a cast has an order, and equality needs none', async () => {
  const client = open();
  await store(client, 't', DOCUMENTS);
  for (const [statement, ids] of [
    ['SELECT id FROM t WHERE total.number > 1000', [1]],
    ['SELECT id FROM t WHERE map.total.number > 1000', [1]],
    ['SELECT id FROM t ORDER BY total::DOUBLE', [0, 2, 1]],
    ['SELECT id, total::DOUBLE AS total FROM t ORDER BY total', [0, 2, 1]],
    ['SELECT id FROM t WHERE total = 5', [0]],
    ['SELECT min(id) AS id FROM t GROUP BY total ORDER BY 1', [0, 1, 2]],
    ['SELECT arg_max(total, id).text::INTEGER AS id FROM t', [7]],
  ] as const)
    expect((await sql(client, statement)).rows.map((row) => row['id'])).toEqual(ids);
});
