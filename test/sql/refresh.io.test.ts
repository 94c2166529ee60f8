import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { openSnapshot } from '../../src/sql/sql.ts';
import { memoryStore } from '../../src/testing/memory/memory-store.ts';
import { open } from '../client/collection/fixture.ts';
import { cases } from '../support/cases.ts';
import { anyValue, manyKeys, outcomeOf, store } from './documents.ts';

const STATEMENTS = ['SELECT id, n // 2 FROM t', 'SELECT o.x, typeof(o.x) FROM t', 'DESCRIBE t', 'FROM t'];
const number = fc.constantFrom(1, 7, 0.5, null);
const object = fc
  .tuple(fc.constantFrom(0, 1, 2, 410), fc.constantFrom('k', 'j'), number)
  .map(([count, prefix, x]) => ({ ...manyKeys(count, prefix), x }));
const fields = fc.record({ v: anyValue, n: number, o: object }, { requiredKeys: [], noNullPrototype: true });
const write = fc.tuple(
  fc.constantFrom(0, 1, 1.4, 2, 40, 99, '1', '\uffff', '😀'),
  fc.option(fields, { freq: 2 }),
);
const numbered = (length: number) => Array.from({ length }, (_, id) => ({ id, n: id }));

test('a refreshed snapshot equals a new one, with its types and the order of rows and fields', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.array(write, { maxLength: 5 }), { minLength: 3, maxLength: 5 }),
      async (rounds) => {
        await using client = memoryStore({ time: 'virtual' });
        await store(client, 't', numbered(70));
        const t = await client.collections.open('t');
        await using snapshot = await openSnapshot(client, ['t']);
        for (const [at, writes] of rounds.entries()) {
          for (const [id, document] of writes)
            await (document === null ? t.delete(id) : t.upsert({ id, ...document }, { replace: true }));
          await snapshot.refresh({ onProgress: () => expect.unreachable('it reloads') });
          await using fresh = await openSnapshot(client, ['t']);
          for (const statement of STATEMENTS.slice(0, at + 2))
            expect(await outcomeOf(snapshot, statement)).toBe(await outcomeOf(fresh, statement));
        }
      },
    ),
    { numRuns: cases(45) },
  );
});

test('a refresh reloads after compaction or a drop, and changes nothing if it fails', async () => {
  const client = open();
  for (const name of ['t', 'u']) await store(client, name, numbered(1));
  await using snapshot = await openSnapshot(client, ['t', 'u'], { memoryBytesMax: 64 * 2 ** 20 });
  await store(client, 't', [{ id: 1 }]);
  await client.past.compact((await client.kv.put('other', '')).revision);
  expect(await snapshot.refresh()).toBe(snapshot.revision);
  expect((await snapshot.query('FROM t')).rows).toHaveLength(2);
  const before = await outcomeOf(snapshot, 'FROM t, u');
  await store(client, 't', [{ id: 2, n: 'text' }]);
  await expect(snapshot.refresh({ signal: AbortSignal.abort() })).rejects.toMatchObject({ code: 'ABORTED' });
  await store(client, 'u', [{ id: 1, ...manyKeys(2_001) }]);
  await expect(snapshot.refresh()).rejects.toMatchObject({ code: 'VALUE_TOO_LARGE' });
  await client.collections.drop('u');
  await expect(snapshot.refresh()).rejects.toMatchObject({ code: 'COLLECTION_UNKNOWN' });
  expect(await outcomeOf(snapshot, 'FROM t, u')).toBe(before);
  await store(client, 'u', [{ id: 'new' }]);
  await snapshot.refresh();
  expect(await snapshot.query('FROM u')).toMatchObject({ rows: [{ id: 'new' }], mixedFields: ['t.n'] });
  await snapshot.close();
  await expect(snapshot.refresh()).rejects.toMatchObject({ code: 'CLOSED' });
});

test('no table or statistic shows a deleted document', async () => {
  const client = open();
  await store(client, 't', [...numbered(9), { id: 9, n: 987_654 }]);
  await using snapshot = await openSnapshot(client, ['t']);
  const statement = "SELECT n, stats(n)::VARCHAR FROM query_table('t')";
  expect(await outcomeOf(snapshot, statement)).toContain('987654');
  await (await client.collections.open('t')).delete(9);
  await snapshot.refresh();
  expect(JSON.stringify(await snapshot.query(statement))).not.toContain('987654');
  expect((await snapshot.query('SELECT table_name FROM duckdb_tables()')).rows).toEqual([
    { table_name: 't' },
  ]);
});

test('statements run beside each other and beside refreshes, each at the revision that it reports', async () => {
  const client = open();
  await store(client, 't', numbered(10));
  await using snapshot = await openSnapshot(client, ['t']);
  const stop = new AbortController();
  const endless = snapshot.query('SELECT sum(range + id) FROM t, range(1e15::BIGINT)', [], {
    signal: stop.signal,
  });
  const counts = new Map([[snapshot.revision, 10]]);
  const results = [];
  for (let id = 10; id < 20; id++) {
    await store(client, 't', [{ id, n: id / 5 }]);
    results.push(snapshot.query('SELECT count(n + $1) AS n FROM t', [1]));
    counts.set(await snapshot.refresh(), id + 1);
  }
  for (const { rows, revision } of await Promise.all(results))
    expect(rows).toEqual([{ n: counts.get(revision) }]);
  stop.abort();
  await expect(endless).rejects.toMatchObject({ code: 'ABORTED' });
});
