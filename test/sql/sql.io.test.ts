import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineCollection } from '../../src/client/collection/define-collection.ts';
import { openSnapshot, sql, type SqlValue } from '../../src/sql/sql.ts';
import { splitStatements } from '../../src/sql/statement.ts';
import { memoryStore } from '../../src/testing/memory/memory-store.ts';
import { fill, open, tickets } from '../client/collection/fixture.ts';
import { cases } from '../support/cases.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { anyValue, store } from './documents.ts';

/** SQL cannot tell a missing field from a null one. */
function withoutNulls(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutNulls);
  if (typeof value !== 'object' || value === null || Object.getPrototypeOf(value) !== Object.prototype)
    return value;
  return Object.fromEntries(
    Object.entries(value).flatMap(([name, each]) => (each === null ? [] : [[name, withoutNulls(each)]])),
  );
}

const typesOf = async (client: Parameters<typeof sql>[0], name: string): Promise<object> =>
  Object.fromEntries(
    (await sql(client, `DESCRIBE ${name}`)).rows.map((row) => [row['column_name'], row['column_type']]),
  );

test('SELECT * returns every stored value with its type, whatever the other documents hold', async () => {
  const documents = fc.array(
    fc.record({ v: anyValue, w: anyValue }, { requiredKeys: [], noNullPrototype: true }),
    { maxLength: 6 },
  );
  await fc.assert(
    fc.property(documents, async (all) => {
      await using client = memoryStore({ time: 'virtual' });
      const stored = all.map((fields, id) => ({ id, ...fields }));
      await store(client, 't', stored);
      const { rows } = await sql(client, 'SELECT * FROM t ORDER BY id');
      expect(withoutNulls(rows)).toEqual(withoutNulls(stored));
    }),
    { numRuns: cases(450) },
  );
});

test('a parameter returns as it was passed', async () => {
  const scalars = [
    fc.boolean(),
    fc.maxSafeInteger(),
    fc.double(),
    fc.bigInt({ min: -(10n ** 37n), max: 10n ** 37n }),
    fc.string(),
    fc.date({ noInvalidDate: true }),
    fc.uint8Array(),
  ];
  const value = fc.oneof(
    fc.constant(null),
    ...scalars,
    ...scalars.map((each: fc.Arbitrary<unknown>) => fc.array(fc.option(each))),
  );
  const client = open();
  await fill(client.collection(tickets), 1);
  await using snapshot = await openSnapshot(client, ['tickets']);
  await fc.assert(
    fc.property(
      value.filter((each) => ![each].flat().some((item) => Object.is(item, -0))),
      async (given) => {
        expect((await snapshot.query('SELECT $1 AS v', [given as SqlValue])).rows).toEqual([{ v: given }]);
      },
    ),
  );
  for (const values of [[undefined], [{}], [new Date(Number.NaN)], [[1, 'a']], [], [1, 2], { a: 1 }])
    await expect(snapshot.query('SELECT $1', values as never)).rejects.toMatchObject({ code: 'BAD_REQUEST' });
  const injected = await snapshot.query('SELECT id FROM tickets WHERE id = $1', ["' OR true --"]);
  expect(injected.rows).toEqual([]);
});

test('types come from all documents, and a field of several kinds compares exactly', async () => {
  const client = open();
  const plain = Array.from({ length: 2_500 }, (_, id) => ({
    id,
    count: id,
    price: 2,
    code: 2,
    tags: new Set(['a']),
  }));
  await store(client, 't', [
    ...plain,
    { id: 2_500, price: 1.5, code: '2', half: '😀'.slice(0, 1) },
    { id: 2_501, code: 1.5 },
  ]);
  expect(await typesOf(client, 't')).toEqual({
    id: 'BIGINT',
    count: 'BIGINT',
    price: 'DOUBLE',
    code: 'UNION(number DOUBLE, "text" VARCHAR)',
    tags: 'VARCHAR[]',
    half: 'VARCHAR',
  });
  const result = await sql(
    client,
    `SELECT sum(price) AS price, sum(count) AS count, count(*) FILTER (code = 2) AS twos, count(code.text) AS texts, max(half) AS half FROM t`,
  );
  expect(result).toMatchObject({
    rows: [{ price: 5_001.5, count: 3_123_750, twos: 2_500, texts: 1, half: '\ufffd' }],
    mixedFields: ['t.code'],
  });
  expect((await sql(client, 'SELECT code FROM t WHERE code.number > 10')).rows).toEqual([]);
  await expect(sql(client, 'SELECT code FROM t WHERE code > 10')).rejects.toMatchObject({
    code: 'BAD_REQUEST',
  });
  await expect(sql(client, 'SELECT sum(code) FROM t')).rejects.toMatchObject({ code: 'BAD_REQUEST' });
});

test('fields that differ only in case are numbered, so that no statement reads the wrong one', async () => {
  const client = open();
  await store(client, 't', [
    { id: 1, email: 'a', '': 1, at: new Date(5) },
    { id: 2, Email: 'b', "a'/\0": [2] },
  ]);
  expect((await sql(client, 'FROM t ORDER BY id')).rows.map(withoutNulls)).toEqual([
    { id: 1, 'email#2': 'a', '#1': 1, at: new Date(5) },
    { id: 2, 'Email#1': 'b', "a'/#1": [2] },
  ]);
  await expect(sql(client, 'SELECT email FROM t')).rejects.toThrow(/email#2/);
});

test('a generated column name never replaces another column', async () => {
  const client = open();
  const { rows } = await sql(client, 'SELECT 1 a, 2 a, 3 "a:1", 4 a, 5 "constructor", 6 "constructor"');
  expect(rows.map((row) => JSON.stringify(row))).toEqual([
    '{"a":1,"a:2":2,"a:1":3,"a:3":4,"constructor":5,"constructor:1":6}',
  ]);
});

test('the number of a field skips the names of other fields', async () => {
  const client = open();
  await store(client, 't', [{ id: 1, A: 1, a: 2, 'a#1': 3 }]);
  expect((await sql(client, 'FROM t')).rows).toEqual([{ id: 1, 'A#2': 1, 'a#3': 2, 'a#1': 3 }]);
});

test('the published shape adds the columns that no document has', async () => {
  const client = open();
  const schema = z.object({
    id: z.string(),
    paidAt: z.date().nullable(),
    card: z.object({ last: z.string() }).optional(),
    extra: z.any(),
  });
  await client.collection(defineCollection('payments', { schema, key: 'id' })).ready();
  expect(await typesOf(client, 'payments')).toEqual({
    id: 'VARCHAR',
    paidAt: 'TIMESTAMP WITH TIME ZONE',
    card: 'STRUCT("last" VARCHAR)',
    extra: '"NULL"',
  });
  expect(
    (await sql(client, "SELECT date_trunc('month', paidAt), card.last, extra.a FROM payments")).rows,
  ).toEqual([]);
});

test('a statement reads exactly the collections that it names', async () => {
  const client = open();
  for (const name of ['a', 'shop.orders', 'x-y:z', 'main.a', 'p.q.r'])
    await store(client, name, [{ id: name }]);
  const ids = async (statement: string): Promise<unknown[]> =>
    (await sql(client, statement)).rows.map(({ id }) => id);
  expect(
    await ids(
      'FROM shop.orders UNION ALL FROM "shop.orders" UNION ALL FROM "x-y:z" UNION ALL FROM "main.a" UNION ALL FROM a ORDER BY id',
    ),
  ).toEqual(['a', 'main.a', 'shop.orders', 'shop.orders', 'x-y:z']);
  expect(await ids("WITH a AS (SELECT id || '!' AS id FROM a), Other AS (FROM a) FROM other")).toEqual([
    'a!',
  ]);
  expect(
    await ids('WITH RECURSIVE n(id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM n WHERE id < 2) FROM n'),
  ).toEqual([1, 2]);
  expect(await ids('SELECT id FROM a JOIN a b USING (id), unnest([1]) WHERE EXISTS (FROM "p.q.r");')).toEqual(
    ['a'],
  );
  for (const statement of [
    'FROM A',
    'FROM missing',
    "FROM 'a.csv'",
    'FROM "no such"',
    'FROM (WITH c AS (SELECT 1) FROM c), c',
  ])
    await expect(sql(client, statement)).rejects.toMatchObject({ code: 'COLLECTION_UNKNOWN' });
  for (const statement of ['FROM p.q.r', 'FROM main.a'])
    await expect(sql(client, statement)).rejects.toThrow(/in double quotes/);
  await using snapshot = await openSnapshot(client, ['a']);
  await client.collections.drop('a');
  expect((await snapshot.query('SELECT id, id FROM a')).rows).toEqual([{ id: 'a', 'id:1': 'a' }]);
  await expect(snapshot.query('FROM shop.orders')).rejects.toMatchObject({ code: 'COLLECTION_UNKNOWN' });
  await snapshot.close();
  await expect(snapshot.query('FROM a')).rejects.toMatchObject({ code: 'CLOSED' });
});

test('collections that differ only in case are refused together', async () => {
  const client = open();
  for (const name of ['users', 'Users']) await store(client, name, [{ id: name }]);
  expect((await sql(client, 'FROM Users')).rows).toEqual([{ id: 'Users' }]);
  await expect(sql(client, 'FROM users, Users')).rejects.toThrow(/"users" and "Users" differ only in case/);
});

test('a statement changes nothing, and reaches no file or extension', async () => {
  const client = open();
  await store(client, 't', [{ id: 1 }]);
  const file = join(temporaryDirectory(), 'own.csv');
  writeFileSync(file, 'secret\n');
  await using snapshot = await openSnapshot(client, ['t']);
  for (const statement of [
    'DELETE FROM t',
    'WITH gone AS (DELETE FROM t RETURNING *) FROM gone',
    'SELECT 1; DROP TABLE t',
    'SET enable_external_access = true',
    `COPY t TO '${file}'`,
    `ATTACH '${file}'`,
    'INSTALL httpfs',
    `FROM read_csv('${file}')`,
    `FROM glob('${file}')`,
    "FROM query('DELETE FROM t')",
    'SHOW TABLES',
    'SELEKT 1',
    '',
    'SELECT 1\0',
    5 as never,
  ])
    await expect(snapshot.query(statement)).rejects.toMatchObject({ code: 'BAD_REQUEST' });
  expect((await snapshot.query('FROM t')).rows).toEqual([{ id: 1 }]);
});

test('limits, failures and cancellation end a statement with an error, never with fewer rows', async () => {
  const client = open();
  await store(
    client,
    't',
    Array.from({ length: 300 }, (_, id) => ({ id, text: String(id).repeat(30_000) })),
  );
  await expect(
    sql(client, 'SELECT count(*) FROM t', [], { memoryBytesMax: 16 * 2 ** 20 }),
  ).rejects.toMatchObject({ code: 'NO_SPACE', message: expect.stringContaining('16 MiB') });
  await expect(
    sql(client, 'SELECT list(range) FROM range(1e8::BIGINT)', [], { memoryBytesMax: 32 * 2 ** 20 }),
  ).rejects.toMatchObject({ code: 'NO_SPACE' });
  expect((await sql(client, 'FROM range(3)', [], { rowsMax: 3 })).rows).toHaveLength(3);
  await expect(sql(client, 'FROM range(1e12::BIGINT)', [], { rowsMax: 3 })).rejects.toMatchObject({
    code: 'VALUE_TOO_LARGE',
  });
  await expect(
    sql(client, "SELECT CASE WHEN range < 400000 THEN 1 ELSE error('late') END FROM range(500000)"),
  ).rejects.toThrow(/late/);
  const signal = AbortSignal.timeout(100);
  await expect(
    sql(client, 'SELECT sum(range) FROM range(1e15::BIGINT)', [], { signal }),
  ).rejects.toMatchObject({ code: 'ABORTED' });
  await expect(sql(client, 'FROM t', [], { signal })).rejects.toMatchObject({ code: 'ABORTED' });
  for (const options of [{ rowsMax: 0 }, { memoryBytesMax: '1GB' }, { timeout: 1 }])
    await expect(sql(client, 'SELECT 1', [], options as never)).rejects.toMatchObject({
      code: 'BAD_REQUEST',
    });
});

test('computed values are exact, or text', async () => {
  const { rows } = await sql(
    open(),
    `SELECT 9007199254740993 AS big, 12.50 AS price, 0.12345678901234567891 AS long, DATE '2026-01-31' AS day,
    INTERVAL 2 DAY AS span, TIMESTAMP '2026-01-31 12:00:00' AS time, 'infinity'::TIMESTAMPTZ AS never, MAP {'a': 1} AS counts, row(1, 'a') AS pair`,
  );
  expect(rows).toEqual([
    {
      big: 9_007_199_254_740_993n,
      price: 12.5,
      long: '0.12345678901234567891',
      day: '2026-01-31',
      span: '2 days',
      time: new Date('2026-01-31T12:00Z'),
      never: 'infinity',
      counts: new Map([['a', 1]]),
      pair: [1, 'a'],
    },
  ]);
});

test('a script is split only at semicolons outside quotes and comments', () => {
  const first = `SELECT ';', "a;b", e'\\';', $$;$$, $x$ $$; $x$ /* ; */ -- ;\n`;
  expect(splitStatements(`${first};; -- none\n; SELECT 'a;`)).toEqual({
    statements: [first],
    rest: " SELECT 'a;",
  });
  expect(splitStatements('SELECT $1; -- end')).toEqual({ statements: ['SELECT $1'], rest: '' });
});
