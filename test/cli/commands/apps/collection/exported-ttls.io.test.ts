import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineCollection } from '../../../../../src/client/collection/define-collection.ts';
import { setUp } from '../../../../client/fixture.ts';
import { run } from '../../../run-cli.ts';

const sessions = defineCollection('sessions', { schema: z.looseObject({ id: z.number() }), key: 'id' });

test.each([[[]], [['--snapshot']]])('an export %j and its import keep the remaining TTLs', async (flags) => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const source = client.collection(sessions);
  await source.insert({ id: 1 }, { ttlMs: 5_000 });
  await source.insert({ id: 2 });
  await source.insert({ id: 3, $leftMs: 'its own' }, { ttlMs: 9_000 });
  await source.insert({ id: 4, $leftMs: 7 });
  cluster.timeMs = 2_000;
  const { stdout: input } = await run(['collection', 'export', 'sessions', ...flags], { endpoints });
  expect(input.split('\n', 2)).toEqual(['{"id":1,"$leftMs":3000}', '{"id":2}']);
  await run(['collection', 'import', 'copy', '-', '--key-field', 'id'], { endpoints, input });
  expect((await run(['collection', 'export', 'copy'], { endpoints })).stdout).toBe(input);
  cluster.timeMs = 5_000;
  await client.kv.put('log time', 'advances');
  const copy = await client.collections.open('copy');
  expect((await copy.query('id')).documents).toEqual([
    { id: 2 },
    { id: 3, $leftMs: 'its own' },
    { id: 4, $leftMs: 7 },
  ]);
});

test('an import refuses an invalid TTL, and --ttl replaces a valid one', async () => {
  const { endpoints } = (await setUp(1)).cluster;
  const load = (input: string) =>
    run(['collection', 'import', 'copy', '-', '--key-field', 'id', '--ttl', '1m'], { endpoints, input });
  expect(await load('{"id":1,"$leftMs":0}')).toMatchObject({ status: 2 });
  await load('{"id":1,"$leftMs":5}');
  expect((await run(['collection', 'export', 'copy'], { endpoints })).stdout).toBe(
    '{"id":1,"$leftMs":60000}\n',
  );
});

test('`collection put` keeps the TTL of an exported line', async () => {
  const { endpoints } = (await setUp(1)).cluster;
  const lines = ['{"id":1,"$leftMs":3000}', '{"$object":[["id",2],["$leftMs",7]],"$leftMs":9000}'];
  for (const line of lines)
    await run(['collection', 'put', 'copy', line, '--key-field', 'id'], { endpoints });
  expect((await run(['collection', 'export', 'copy'], { endpoints })).stdout).toBe(`${lines.join('\n')}\n`);
});
