import { expect, test } from 'vitest';
import { sql, type SqlValue } from '../../src/sql/sql.ts';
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

const SIZES = [9, 100, 10].map((size, id) => ({
  id,
  text: JSON.stringify({ size }),
  map: new Map([['size', size]]),
}));
const SIZE = "(text::JSON->'size')";

test.each<[string, ...SqlValue[]]>([
  [`SELECT max(${SIZE}) FROM t`],
  [`SELECT $1, $2, $3, max(${SIZE}) FROM t WHERE id IN $4 LIMIT $5`, 'a', new Date(0), true, [0, 1], 1],
  [`SELECT max(${SIZE}) FROM t WHERE year($1) > 0 AND $1 - INTERVAL 1 DAY < now()`, new Date(0)],
  [
    `SELECT max(${SIZE}), $1, len($2), $3[1], $4 FROM t WHERE $5 < 2`,
    null,
    [],
    [new Date(0)],
    new Uint8Array(1),
    0.5,
  ],
  [`SELECT max(${SIZE}), quantile_cont(id, $1), $2 FROM t`, [0.5, 0.75], [Number.NaN, -Infinity]],
  ["SELECT max(json_extract(map, '$.size')) FROM t"],
  ['SELECT max(value) FROM t, json_each(text)'],
  [`SELECT id FROM t ORDER BY ${SIZE}`],
  [`SELECT id FROM t ORDER BY {size: ${SIZE}} LIMIT 1`],
  ['SELECT id FROM t ORDER BY map'],
  [`FROM t WHERE ${SIZE} > '50'`],
  [`FROM t WHERE ${SIZE} > $1`, '50'],
  [`FROM t WHERE ${SIZE} BETWEEN '1' AND '50'`],
  [`FROM t WHERE ${SIZE} > ANY (SELECT ${SIZE} FROM t)`],
  [`WITH u AS (SELECT ${SIZE} AS x FROM t) FROM u a JOIN u b ON a.x < b.x`],
  [`WITH RECURSIVE u(x) AS (SELECT ${SIZE} FROM t UNION SELECT x FROM u) SELECT min(x) FROM u`],
  [`PIVOT (SELECT id, ${SIZE} AS x FROM t) ON id IN (0, 1) USING max(x)`],
  [`SELECT rank() OVER (ORDER BY ${SIZE}) FROM t`],
  [`SELECT max(${SIZE}) OVER () FROM t`],
  [`SELECT list(id ORDER BY ${SIZE}) FROM t`],
  [`SELECT arg_max(id, ${SIZE}) FROM t`],
  [`SELECT median(${SIZE}) FROM t`],
  [`SELECT greatest(${SIZE}, ${SIZE}) FROM t`],
  [`SELECT list_sort(list(${SIZE})) FROM t`],
  [`SELECT list_max(list(${SIZE})) FROM t`],
])('the order of JSON is refused: %s', async (statement, ...values) => {
  const client = open();
  await store(client, 't', SIZES);
  await expect(sql(client, statement, values)).rejects.toThrow('JSON has no order');
});

test.each<[string, unknown, ...SqlValue[]]>([
  ['SELECT max(map.size) AS x FROM t', 100],
  [`SELECT max(${SIZE}::INTEGER) AS x FROM t`, 100],
  ["SELECT max(text::JSON->>'size') AS x FROM t", '9'],
  [`SELECT count(*) AS x FROM t WHERE ${SIZE} > 50`, 1],
  [`SELECT count(*) AS x FROM t WHERE ${SIZE} > $1`, 1, 50],
  [`SELECT count(DISTINCT ${SIZE}) AS x FROM t WHERE ${SIZE} <> '9'`, 2],
  [`SELECT arg_max(${SIZE}, id) AS x FROM t`, 10],
  [`SELECT ${SIZE} AS x FROM t ORDER BY id DESC LIMIT 1`, 10],
  ['SELECT count(*) AS x FROM (SUMMARIZE t)', 3],
  ['SELECT quantile_cont(id, $1) AS x FROM t', [1, 1.5], [0.5, 0.75]],
  ['SELECT quantile_disc(id, $1::DOUBLE[]) AS x FROM t', [0, 2], [0, 1]],
  ['SELECT max(COLUMNS($1)) AS x FROM t', 2, ['id']],
  ['SELECT list_reduce($1, lambda a, b: a + b) + $2 AS x', Infinity, [1, 2], Infinity],
])(
  'JSON may be converted, compared for equality, and ordered by another value: %s',
  async (statement, x, ...values) => {
    const client = open();
    await store(client, 't', SIZES);
    expect((await sql(client, statement, values)).rows).toEqual([{ x }]);
  },
);
