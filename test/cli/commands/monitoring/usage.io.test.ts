import { expect, test } from 'vitest';
import { defineJob } from '../../../../src/index.ts';
import type { SpaceUsage } from '../../../../src/wire/space-usage.ts';
import { fill, tickets } from '../../../client/collection/fixture.ts';
import { until } from '../../../support/until.ts';
import { run } from '../../run-cli.ts';
import { setUpNode } from '../../set-up-node.ts';

test('usage lists each kind of data, largest first, and its rows add up to the size in the status', async () => {
  const { cluster, client } = await setUpNode();
  const usage = async (...words: string[]) =>
    (await run(['usage', ...words], { endpoints: cluster.endpoints })).stdout;
  await client.kv.put('sessions/é/1', 'x'.repeat(90_000));
  await client.kv.put('sessions/ann/1', 'x');
  await client.kv.put('kvorum/api/record', 'x');
  await client.past.keepPrefix('config/', { revisionsMax: 5 });
  for (const value of ['a', 'b']) await client.kv.put('config/theme', value);
  await fill(client.collection(tickets), 3);
  await client.job(defineJob('mail', {})).send({});
  await client.shop.products.add({ name: 'Mug', priceMinor: 900, stock: 1 });
  const { rows } = await until('a state that has not changed meanwhile', async () => {
    const measured = JSON.parse(await usage('--json')) as SpaceUsage;
    return measured.bytes === (await client.status(cluster.address(1))).stateBytes && measured;
  });
  expect(rows[0]).toMatchObject({ kind: 'keys', name: 'sessions/', count: 2 });
  expect(rows.map(({ kind, name = '' }) => `${kind} ${name}`.trim())).toEqual(
    expect.arrayContaining([
      'history',
      'history config/',
      'kept-history',
      'collection tickets',
      'queue mail',
      'shop',
      'idempotency-records',
    ]),
  );
  expect(await usage('sessions/')).toMatch(
    /^SIZE .*\n.* 1 +keys +sessions\/.*\n.* sessions\/ann\/\n.*total\n$/,
  );
});
