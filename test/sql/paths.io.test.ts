import { DuckDBInstance } from '@duckdb/node-api';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { NamedKeys } from '../../src/sql/named-keys.ts';
import { AGGREGATES } from '../../src/sql/rewrite/expression-rewriter.ts';
import { openSnapshot, sql } from '../../src/sql/sql.ts';
import { memoryStore } from '../../src/testing/memory/memory-store.ts';
import { open } from '../client/collection/fixture.ts';
import { cases } from '../support/cases.ts';
import { anyValue, type Document, manyKeys, outcomeOf, store } from './documents.ts';

const nested = (depth: number): unknown =>
  depth === 0 ? new Date(1) : ['add', 1, { of: nested(depth - 1) }];

/** Ways to change an object without changing its fields. */
const SIBLINGS = {
  many: (fields: object) => ({ ...manyKeys(450), ...fields }),
  twins: (fields: object) => ({ ...fields, twin: 1, Twin: 2 }),
  deep: (fields: object) => ({ ...fields, deep: nested(20), entries: new Map([['x', 1]]) }),
  map: (fields: object) => new Map<unknown, unknown>([[1, 2], ...Object.entries(fields)]),
};

const STATEMENTS = [
  'SELECT max(a.x), sum(t.a.x), min(A.X), typeof(any_value(a.x)) FROM t',
  "SELECT a.x, a['x'], (a).x, struct_extract(a, 'x'), a.c.upper(), a.o.p, a.o.d, a.n // 2 FROM t ORDER BY a.x",
  "SELECT id FROM t WHERE a.x > 10 AND a.c LIKE 'r%' OR 'b' IN a.tags",
  'SELECT a.tags[1], a.tags[-1], a.tags[1:1], len(a.tags), a.u, a.u.number, union_tag(a.u) FROM t',
  'SELECT year(a.o.d), a.c, count(*) FROM t GROUP BY year(a.o.d), a.c HAVING max(a.x) > 0 ORDER BY a.c',
  'SELECT #1, a.x + 1 FROM t UNION SELECT 9, 9 ORDER BY a.x + 1',
  'SELECT a.x FROM (SELECT a, -id AS x FROM t) ORDER BY x',
  'SELECT a.x, x, count(*) FROM (SELECT a, -id AS x FROM t) GROUP BY ALL ORDER BY x',
  'SELECT DISTINCT ON (c) a.c FROM (SELECT a, id::TEXT AS c FROM t) ORDER BY c COLLATE nocase DESC',
  'FROM (SELECT id, a FROM t) PIVOT (max((a).x), min((a).c) FOR id IN (1, 2))',
  'SELECT DISTINCT a.o.d FROM t ORDER BY a.o.d',
  'SELECT * FROM (SELECT a.u, sum(a.x) FILTER (a.x > 10) FROM t GROUP BY ALL) ORDER BY u::TEXT, 2',
  'SELECT sum(a.x) OVER (ORDER BY a.x), lag(a) OVER (ORDER BY id).x FROM t ORDER BY id',
  'WITH c(k, b) AS (SELECT id, a FROM t) SELECT max(b.x), max(c.b.o.p) FROM c',
  'SELECT max(b.x) FROM (SELECT * EXCLUDE (id) RENAME (a AS b) FROM t)',
  'SELECT max(a.x) FROM (SELECT a FROM t UNION ALL SELECT a FROM other)',
  'SELECT max(a.x) FROM (SELECT a FROM t UNION ALL SELECT l[1] FROM t)',
  'SELECT max(i.x) FROM t, unnest(l) i',
  'SELECT max(u.i.x) FROM t, unnest(l) WITH ORDINALITY u(i, n)',
  'SELECT max(i.x) FROM (SELECT unnest(l) AS i FROM t)',
  'SELECT l[1].x + 1, [i.x * 2 FOR i IN l IF i.x > 10], list_transform(l, lambda a: a.x + 1) FROM t',
  'SELECT coalesce(a, l[1]).x + 1, (CASE WHEN id > 1 THEN a END).x + 1 FROM t',
  'SELECT arg_max(a, id).x + 1 FROM t',
  'SELECT t.id, s.id FROM t JOIN t s ON t.a.x < s.a.x ORDER BY ALL',
  'SELECT (SELECT count(*) FROM t s WHERE s.a.o.d < t.a.o.d) FROM t ORDER BY id',
  "SELECT a.x, (SELECT a.x FROM (SELECT {x: 'own'} AS a)) FROM t USING SAMPLE 100 PERCENT (bernoulli)",
  "SELECT a->>'c', a->>'$.c', a->>('c' || ''), a->'o'->>'p' FROM t",
  'SELECT column_name, column_type FROM (DESCRIBE SELECT a.x, a.tags FROM t)',
  "FROM (SELECT a.c, a.x FROM t) PIVOT (max(x) FOR c IN ('red', 'blue'))",
];

const load = async (wrap: (fields: object) => unknown) => {
  const client = open();
  const documents = [9.5, 10.4, 100].map((x, id) => {
    const o = wrap({ p: id * 5, d: new Date(id * 1e11) });
    const a = wrap({
      x,
      o,
      c: id === 0 ? 'blue' : 'red',
      n: 2n ** 70n,
      tags: ['a', 'b'],
      u: id || 'none',
    });
    return { id, a, l: [a] };
  });
  await store(client, 't', [...documents, { id: 3 }]);
  await store(client, 'other', documents);
  return openSnapshot(client, ['t', 'other']);
};

test.each(Object.entries(SIBLINGS))(
  'paths keep their types and names in every clause: %s',
  async (_, change) => {
    await using plain = await load((fields) => fields);
    await using changed = await load(change);
    for (const statement of STATEMENTS) {
      const { rows } = await plain.query(statement);
      expect
        .soft([statement, await changed.query(statement).then((result) => result.rows, String)])
        .toEqual([statement, rows]);
    }
    expect(await changed.query('SELECT max(a.x), count(a.u) AS n FROM t')).toMatchObject({
      rows: [{ 'max(a.x)': 100 }],
      mixedFields: expect.arrayContaining(['t.a.u']),
    });
  },
);

test('unrelated fields change no answer about generated values', async () => {
  const values = fc.array(fc.record({ x: anyValue, y: fc.oneof(fc.integer(), fc.double()) }), {
    minLength: 1,
    maxLength: 4,
  });
  const change = fc.constantFrom(...Object.values(SIBLINGS));
  await fc.assert(
    fc.property(values, change, change, async (all, outer, inner) => {
      await using client = memoryStore({ time: 'virtual' });
      await store(
        client,
        'plain',
        all.map(({ x, y }, id) => ({ id, a: { x, o: { y } } })),
      );
      await store(
        client,
        'changed',
        all.map(({ x, y }, id) => ({ id, a: outer({ x, o: inner({ y }) }), b: 1, B: 2 })),
      );
      await using snapshot = await openSnapshot(client, ['plain', 'changed']);
      for (const select of ['a.x, typeof(a.x), a.x IS NULL, a.o.y > 10', 'max(a.o.y), count(DISTINCT a.x)'])
        expect((await snapshot.query(`SELECT ${select} FROM changed`)).rows).toEqual(
          (await snapshot.query(`SELECT ${select} FROM plain`)).rows,
        );
    }),
    { numRuns: cases(60) },
  );
});

test('whole values, JSON functions and absent keys read what is stored', async () => {
  const client = open();
  const a = { ...manyKeys(201), c: 'red', C: 1, at: new Date(0) };
  const m = new Map<unknown, unknown>([
    ['k', 'x'],
    [1, 2],
  ]);
  await store(client, 't', [
    { id: 1, a, m },
    { id: 2, m: new Map([['k', 1]]) },
  ]);
  await using snapshot = await openSnapshot(client, ['t']);
  const expected = {
    a,
    m,
    'a.c': 'red',
    'a.C': 1,
    'json_keys(a)': Object.keys(a),
    "a.c->>'$'": 'red',
    'json_type(a.c)': 'VARCHAR',
    "a.at->>'/$date'": a.at.toJSON(),
    'a.absent': null,
    "a['c' || '']": 'red',
    "m->>'k'": 'x',
    "m->>'/$map/0/1'": 'x',
    "m->>('/$map/' || 0 || '/1')": 'x',
    'json_keys(m)': ['$map'],
    '(SELECT json_type(c) FROM (SELECT a.c))': 'VARCHAR',
  };
  const { rows } = await snapshot.query(`SELECT ${Object.keys(expected).join()} FROM t WHERE id = 1`);
  expect(Object.values(rows[0]!)).toEqual(Object.values(expected));
  for (const key of ['a.c', '1', 'colour']) {
    const grouped = `SELECT a.c AS colour, json_type(a.c) AS kind FROM t WHERE id = 1 GROUP BY ${key}`;
    expect((await snapshot.query(grouped)).rows).toEqual([{ colour: 'red', kind: 'VARCHAR' }]);
  }
  for (const statement of ['SELECT unnest(a) FROM t', 'SELECT a.* FROM t'])
    await expect(snapshot.query(statement)).rejects.toMatchObject({
      advice: expect.stringContaining('json_each'),
    });
  expect(await outcomeOf(snapshot, 'SELECT count(key) AS n FROM t, json_each(a)')).toContain('"n":204');
});

test.each([
  ['a wide object', (fields: object) => ({ ...manyKeys(450), ...fields })],
  ['a map', (fields: object) => new Map(Object.entries(fields))],
])('a parameter or a computed key of %s gives a typed path', async (_, wrap) => {
  const client = open();
  const documents = [9, 10.4, 100].map((x, id) => ({
    id,
    key: `$/~${id}`,
    numbers: wrap({ [`$/~${id}`]: x }),
    mixed: wrap({ x, text: 'a', inner: { x } }),
    plain: { inner: wrap({ x }) },
    objects: new Map([[`$/~${id}`, { x }]]),
  }));
  await store(client, 't', documents);
  await using snapshot = await openSnapshot(client, ['t']);
  const check = async (path: string, values: readonly string[], xs: readonly number[]) => {
    const statement = `SELECT ${path} AS x FROM t WHERE ${path} > 10 GROUP BY ${path} ORDER BY x DESC`;
    expect.soft((await snapshot.query(statement, values)).rows).toEqual(xs.map((x) => ({ x })));
  };
  await check('mixed[$1]', ['x'], [100, 10.4]);
  await check('mixed[$1].x', ['inner'], [100, 10.4]);
  await check('mixed[$1]', ['absent'], []);
  for (const path of ['numbers[key]', 'objects[key].x', "mixed['x' || ''].number"])
    await check(path, [], [100, 10.4]);
  await check('plain[$1].x', ['inner'], [100, 10.4]);
  await check('plain.inner[$1]', ['x'], [100, 10.4]);
  await expect(snapshot.query("SELECT max(mixed['x' || '']) FROM t")).rejects.toThrow('several kinds');
  await store(client, 't', [{ id: 3, key: 'last', numbers: wrap({ last: 'text' }) }]);
  await snapshot.refresh();
  await expect(snapshot.query('SELECT max(numbers[key]) FROM t')).rejects.toThrow('several kinds');
  await (await client.collections.open('t')).delete(3);
  await snapshot.refresh();
  await check('numbers[key]', [], [100, 10.4]);
});

test('nested and sparse documents fit into little memory', async () => {
  const client = open();
  const documents: Document[] = Array.from({ length: 4_000 }, (_, id) => ({
    id,
    booked: { [`project${id % 100}`]: { [`person${Math.floor(id / 100)}`]: { hours: 8 } } },
    formula: id === 0 ? nested(25) : null,
  }));
  await store(client, 't', documents);
  await using snapshot = await openSnapshot(client, ['t'], { memoryBytesMax: 128 * 2 ** 20 });
  const deep = `formula${'[3].object.of'.repeat(25)}`;
  const { rows } = await snapshot.query(
    `SELECT sum(booked.project1.person1.hours) AS hours, max(year(${deep})) AS y FROM t`,
  );
  expect(rows).toEqual([{ hours: 8, y: 1970 }]);
  expect((await snapshot.query('FROM t')).rows).toEqual(documents);
});

test('// is exact on bigints, and unchanged on other numbers', async () => {
  const client = open();
  const n = 10n ** 37n + 7n;
  await store(client, 't', [{ id: 7, n, half: 7.5, none: null }]);
  const expected = {
    'n // 3': n / 3n,
    '-n // id': -n / 7n,
    'sum(n) OVER () // 2 // 2 // 2 // 2': n / 16n,
    '$1 // 3': n / 3n,
    '(n + $2) // $2': (n + 3n) / 3n,
    '(id + 0) // 2': 3,
    '(half + 0) // 2': 3.75,
    '7.5 // 2': 3.75,
    'coalesce("none", NULL) // 2': null,
  };
  const { rows, columns } = await sql(client, `SELECT ${Object.keys(expected).join()} FROM t`, [n, 3]);
  expect(Object.values(rows[0]!)).toEqual(Object.values(expected));
  expect(columns[0]).toBe('(n // 3)');
});

test('a cast of a mixed path converts each value from its own kind, and an absent key is NULL', async () => {
  const client = open();
  const values = [2.5, '7', 'n/a', true, [1, '2']];
  await store(
    client,
    't',
    values.map((v, id) => ({
      id,
      v,
      s: { v },
      m: new Map([['v', v]]),
      w: { ...manyKeys(450), v, n: 5 * id },
    })),
  );
  await using snapshot = await openSnapshot(client, ['t']);
  const column = async (expression: string, rest = '') =>
    (await snapshot.query(`SELECT ${expression} AS x FROM t ${rest}`)).rows.map((row) => row['x']);
  for (const path of ['v', 's.v', 'm.v', 'w.v', 'coalesce(w.none, m.v, v)', 'unnest([v])']) {
    // Through text, 2.5 would be rounded up, and true would be no number.
    expect(await column(`TRY_CAST(${path} AS INTEGER)`)).toEqual([2, 7, null, 1, null]);
    expect(await column(`${path}::DOUBLE[]`, 'WHERE id = 4')).toEqual([[1, 2]]);
    await expect(column(`${path}::DOUBLE`, 'WHERE id = 2')).rejects.toThrow('n/a');
  }
  expect(await column('TRY_CAST(v AS INT)', 'GROUP BY TRY_CAST(v AS INT) ORDER BY 1')).toEqual([
    1,
    2,
    7,
    null,
  ]);
  expect(await column('max(coalesce(w.none, m.none.deeper, w.n))')).toEqual([20]);
  expect(await column('e.value->>0', ", json_each(m->'/$map') e WHERE t.id = 0")).toEqual(['v']);
  for (const unknown of ['none_such', 's.none']) await expect(column(unknown)).rejects.toThrow('none');
});

test('in HAVING, a name is an alias, except in an aggregate or if it is grouped', async () => {
  const client = open();
  await store(client, 't', [
    { id: 1, total: 2 },
    { id: 2, total: 'n/a' },
  ]);
  for (const end of [
    'HAVING total::INT > 0',
    'HAVING max(try_cast(total AS INT)) = 2',
    'GROUP BY total HAVING total.number = 2',
  ])
    expect((await sql(client, `SELECT max(total.number) AS total FROM t ${end}`)).rows).toEqual([
      { total: 2 },
    ]);
});

test('the rewriter knows every aggregate function of DuckDB, and takes no scalar one for it', async () => {
  const connection = await (await DuckDBInstance.create()).connect();
  onTestFinished(() => connection.closeSync());
  const namesOf = async (type: string) => {
    const statement = `SELECT DISTINCT function_name FROM duckdb_functions() WHERE function_type = '${type}'`;
    return (await connection.runAndReadAll(statement)).getRows().map(String);
  };
  // HAVING allows no window functions.
  const windows = /rank|_value$|^(?:cume_dist|fill|lag|lead|ntile|row_number)$/;
  expect(
    (await namesOf('aggregate')).filter((name) => !AGGREGATES.test(name) && !windows.test(name)),
  ).toEqual([]);
  expect((await namesOf('scalar')).filter((name) => AGGREGATES.test(name))).toEqual([]);
});

test('only a name that a wide object may have needs another pass over the documents', () => {
  const named = new NamedKeys();
  const keys = Object.keys(manyKeys(1_000));
  expect(keys.some((key) => named.admit(key))).toBe(false);
  expect([named.add('total'), keys.every((key) => named.add(key)), named.add('k1')]).toEqual([
    false,
    true,
    false,
  ]);
});
