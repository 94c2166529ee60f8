import { expect, test } from 'vitest';
import { run } from '../../cli/run-cli.ts';
import { clientOf } from '../../client/fixture.ts';
import { InProcessCluster } from '../in-process-cluster.ts';

test('an operator is warned before a quota is full, and rejected clients learn the reason', async () => {
  await using cluster = await InProcessCluster.start(1);
  const endpoints = [cluster.address(1)];
  const client = clientOf(endpoints);
  const quota = (...words: string[]): ReturnType<typeof run> => run(['quota', ...words], { endpoints });
  expect(await quota('set', 'app/', '--bytes', '1KiB', '--keys', '10')).toMatchObject({ status: 0 });
  await client.kv.put('app/a', new Uint8Array(900));
  expect(await client.status(cluster.address(1))).toMatchObject({ alarms: [] });
  await client.kv.put('app/b', new Uint8Array(100));
  expect(await client.status(cluster.address(1))).toMatchObject({
    alarms: [{ code: 'NO_SPACE', message: expect.stringContaining('"app/" (98 %)') }],
  });
  const metrics = await (await fetch(`http://${cluster.address(1)}/metrics`)).text();
  expect(metrics).toContain('kvorum_quota_bytes{prefix="app/"} 1010\n');
  expect(metrics).toContain('kvorum_quota_keys_max{prefix="app/"} 10\n');
  const full = { code: 'NO_SPACE', outcome: 'not-applied', message: expect.stringContaining('"app/"') };
  await expect(client.kv.put('app/c', new Uint8Array(100))).rejects.toMatchObject(full);
  await expect(client.transact(async (tx) => tx.put('app/c', new Uint8Array(100)))).rejects.toMatchObject(
    full,
  );
  expect((await quota('list')).stdout.split('\n').map((line) => line.split(/ {2,}/))).toEqual([
    ['PREFIX', 'KEYS', 'MOST', 'BYTES', 'MOST', 'USED'],
    ['app/', '2', '10', '1010 B', '1.0 KiB', '98 %'],
    [''],
  ]);
  await client.kv.delete('app/a');
  expect(await client.status(cluster.address(1))).toMatchObject({ alarms: [] });
  await client.kv.put('app/c', new Uint8Array(100));
  expect(await quota('delete', 'app/')).toMatchObject({ status: 0 });
  expect(await quota('delete', 'app/')).toMatchObject({ status: 1 });
  for (const wrong of [
    ['set', 'app/'],
    ['set', 'a', '--bytes', 'many'],
    ['delete'],
    ['user', 'ann', '--requests', '0'],
  ])
    expect(await quota(...wrong)).toMatchObject({ status: 2 });
  expect(await quota('user', 'nobody', '--requests', '5/s')).toMatchObject({
    stderr: expect.stringContaining('there is no user nobody'),
  });
});
