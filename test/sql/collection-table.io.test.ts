import { DuckDBInstance } from '@duckdb/node-api';
import { expect, onTestFinished, test } from 'vitest';
import { CollectionTable } from '../../src/sql/collection-table.ts';
import { openSnapshot } from '../../src/sql/sql.ts';
import { StoredCollection } from '../../src/sql/stored-collection.ts';
import { open } from '../client/collection/fixture.ts';
import { store } from './documents.ts';

test('a table gets all paths with the second statement, and loses the unnamed ones at its first refresh', async () => {
  const instance = await DuckDBInstance.create();
  const db = await instance.connect();
  onTestFinished(() => (db.closeSync(), instance.closeSync()));
  const stored = new StoredCollection('t', 'id');
  const whole = { id: 1, a: 'a', b: { x: 'x', y: 'y' }, c: null, d: 'd' };
  stored.addPage(JSON.stringify([1, 2, 3].map((id) => ({ ...whole, id }))));
  const table = new CollectionTable(db, stored, 2 ** 30);
  const rowAfter = async (names: Record<string, boolean>) => {
    await table.update(
      { names: new Map(Object.entries(names)), keys: new Set(), isWhole: false, isDynamic: false },
      undefined,
    );
    return { ...(await db.runAndReadAll('FROM t')).getRowObjectsJS()[0], id: 1 };
  };
  expect(await rowAfter({ a: true })).toEqual({ id: 1, a: 'a' });
  expect(await rowAfter({ b: false, x: true, c: true })).toEqual(whole);
  table.markChanged([2]);
  expect(await rowAfter({ a: true })).toEqual({ id: 1, a: 'a', b: { x: 'x' }, c: null });
  expect(await rowAfter({ d: true })).toEqual(whole);
});

test('statements on single columns work although all columns would not fit into memory', async () => {
  const client = open();
  await store(
    client,
    't',
    Array.from({ length: 2_000 }, (_, id) => ({ id, a: 1, b: 2, c: 3, text: `${id}`.padEnd(10_000, 'x') })),
  );
  await using snapshot = await openSnapshot(client, ['t'], { memoryBytesMax: 36 * 2 ** 20 });
  for (const [at, name] of ['a', 'b', 'c'].entries())
    expect((await snapshot.query(`SELECT max(${name}) AS x FROM t`)).rows).toEqual([{ x: at + 1 }]);
  await expect(snapshot.query('FROM t LIMIT 1')).rejects.toMatchObject({ code: 'NO_SPACE' });
});
