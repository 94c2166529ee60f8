/** Random documents give the same rows in `kvorum/sql` as in PostgreSQL, which reads them from a `jsonb` column. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { openSnapshot } from '../../../../src/sql/sql.ts';
import { memoryStore } from '../../../../src/testing/memory/memory-store.ts';
import { store } from '../../../sql/documents.ts';
import { cases } from '../../../support/cases.ts';
import { PostgresServer } from './postgres-server.ts';

const number = fc.integer({ min: -4, max: 8 }).map((halves) => halves / 2);
const text = fc.constantFrom('', '1', '2', 'a', 'A', 'é', "o'x");
const values = {
  n: fc.nat(4),
  f: number,
  s: text,
  d: fc.nat(3).map((month) => new Date(Date.UTC(2026, month, 31, 23, 59, 59, 999))),
  m: fc.oneof(number, text, fc.boolean(), fc.constant([1]), fc.constant({ n: 1 })),
  o: fc.record({ n: fc.nat(4) }, { requiredKeys: [], noNullPrototype: true }),
  l: fc.array(fc.nat(4), { maxLength: 3 }),
};
const documents = fc.array(
  fc.record(
    Object.fromEntries(Object.entries(values).map(([name, value]) => [name, fc.option<unknown>(value)])),
    { requiredKeys: [] },
  ),
  { maxLength: 25 },
);
/** With these, every column exists, and `m` has several kinds. */
const FIRST = [{ n: 0, f: 0.5, s: 'a', d: new Date(0), m: 0.5, o: { n: 0 }, l: [0] }, { m: '1' }];

/** An expression in both dialects, on a table with the alias `$`. */
type Pair = readonly [kvorum: string, postgres: string];
const ofKind = (kind: string, type: string): string =>
  `CASE WHEN jsonb_typeof($.doc->'m') = '${kind}' THEN ($.doc->>'m')::${type} END`;
const NUMBERS: readonly Pair[] = [
  ['$.n', "($.doc->>'n')::float8"],
  ['$.f', "($.doc->>'f')::float8"],
  ['$.o.n', "($.doc->'o'->>'n')::float8"],
  ['$.m.number', ofKind('number', 'float8')],
  ['$.l[2]', "($.doc->'l'->>1)::float8"],
  ['month($.d)', "extract(month FROM ($.doc->>'d')::timestamptz AT TIME ZONE 'UTC')::float8"],
];
const TEXTS: readonly Pair[] = [
  ['$.s', `($.doc->>'s') COLLATE "C"`],
  ['$.m.text', `${ofKind('string', 'text')} COLLATE "C"`],
];
const operator = fc.constantFrom('=', '<>', '<', '>=', 'IS DISTINCT FROM');
const compared = ([[one, other], sign, value]: readonly [Pair, string, string | number]): Pair => {
  const literal = typeof value === 'string' ? `'${value.replaceAll("'", "''")}'` : value;
  return [`${one} ${sign} ${literal}`, `${other} ${sign} ${literal}`];
};
const condition = fc.oneof(
  fc.tuple(fc.constantFrom(...NUMBERS), operator, number).map(compared),
  fc.tuple(fc.constantFrom(...TEXTS), operator, text).map(compared),
  number.map((value): Pair => [`$.m = ${value}`, `nullif($.doc->'m', 'null') = '${value}'`]),
  fc.constantFrom<Pair>(
    ["$.m = '1'", `nullif($.doc->'m', 'null') = '"1"'`],
    ['$.m IS NULL', "$.doc->>'m' IS NULL"],
    ['2 IN $.l', "nullif($.doc->'l', 'null') @> '2'"],
  ),
);
const query = fc.record({
  join: fc.constantFrom('JOIN', 'LEFT JOIN', 'FULL JOIN'),
  on: fc.oneof(...[NUMBERS, TEXTS].map((all) => fc.tuple(fc.constantFrom(...all), fc.constantFrom(...all)))),
  where: fc.tuple(condition, fc.constantFrom('AND', 'OR', 'OR NOT'), condition),
  group: fc.constantFrom(...NUMBERS, ...TEXTS),
  sum: fc.constantFrom(...NUMBERS),
});

function statementsOf(
  { join, on, where, group, sum }: typeof query extends fc.Arbitrary<infer Value> ? Value : never,
  dialect: 0 | 1,
): string[] {
  const of = (pair: Pair, alias: string): string => `(${pair[dialect].replaceAll('$', alias)})`;
  const from = `FROM one a ${join} other b ON ${of(on[0], 'a')} = ${of(on[1], 'b')} WHERE ${of(where[0], 'a')} ${where[1]} ${of(where[2], 'b')}`;
  return [
    `SELECT a.id AS a, b.id AS b, sum(${of(sum, 'b')}) OVER (PARTITION BY ${of(group, 'a')} ORDER BY a.id, b.id) AS running ${from} ORDER BY 1, 2`,
    `SELECT ${of(group, 'a')} AS value, count(*)::INTEGER AS rows, sum(${of(sum, 'b')}) AS total, min(${of(sum, 'a')}) AS least ${from} GROUP BY 1 ORDER BY 1`,
  ];
}

test('joins, groups, windows and filters give equal rows, also with mixed types and missing fields', async () => {
  await using postgres = await PostgresServer.start();
  const db = await postgres.connect();
  let rowsCompared = 0;
  await fc.assert(
    fc.property(documents, documents, fc.array(query, { minLength: 10 }), async (one, other, queries) => {
      await using client = memoryStore({ time: 'virtual' });
      for (const [name, given] of Object.entries({ one, other })) {
        const all = [...FIRST, ...given].map((fields, id) => ({ id, ...fields }));
        await store(client, name, all);
        await db.query(`DROP TABLE IF EXISTS ${name}; CREATE TABLE ${name} (id integer, doc jsonb)`);
        await db.query(
          `INSERT INTO ${name} SELECT (value->>'id')::integer, value FROM jsonb_array_elements($1)`,
          [JSON.stringify(all)],
        );
      }
      await using snapshot = await openSnapshot(client, ['one', 'other']);
      for (const each of queries)
        for (const [at, statement] of statementsOf(each, 0).entries()) {
          const { rows } = await db.query(statementsOf(each, 1)[at]!);
          expect((await snapshot.query(statement)).rows).toEqual(rows);
          rowsCompared += rows.length;
        }
    }),
    { numRuns: cases(150) },
  );
  expect(rowsCompared).toBeGreaterThan(1_000);
  await db.end();
});
