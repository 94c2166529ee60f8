import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { DrillCluster } from '../../../../../cluster/drill-cluster.ts';
import { connect } from '../../../../../src/client/client.ts';
import { requestBackup } from '../../../../../src/client/cluster/request-backup.ts';
import { GuardedCluster } from '../../../../node/guarded-cluster.ts';
import {
  backupsIn,
  createScheduler,
  openCluster,
  FastForwardClock,
} from '../../../../operations/backup/scheduler-fixture.ts';
import { storedBackup } from '../../../../support/stored-backup.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { run } from '../../../run-cli.ts';

test('a drill shows what a backup contains, without connecting to the production cluster', async () => {
  const { cluster, client } = await openCluster(1);
  const directory = temporaryDirectory();
  const endpoints = [cluster.address(1)];
  expect(await run(['backup', 'drill', '--check'], { endpoints })).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('the cluster has recorded no backup'),
  });
  for (let n = 0; n < 5; n++) await client.kv.put(`key ${n}`, 'x');
  await client.kv.put('soon over', 'x', { ttlMs: 3_600_000 });
  await client.registry.registerOnce({
    service: 'api',
    id: '1',
    address: '10.0.0.1',
    port: 80,
    ttlMs: 3_600_000,
  });
  await client.shop.products.add({ name: 'mug', priceMinor: 1, stock: 1 });
  const { scheduler } = createScheduler(client, directory, new FastForwardClock('2026-03-09T12:00Z'));
  const report = await scheduler.runOnce(new AbortController().signal);
  const { revision } = await client.kv.put('later', 'x');

  for (const args of [[], ['--to', directory], [join(directory, report?.file ?? '')]]) {
    const drilled = await run(['backup', 'drill', ...args, '--check', '--json'], { endpoints });
    expect(drilled).toMatchObject({ status: 0, stderr: '' });
    const found = { keys: 6, services: 1, users: 0, products: 1, orders: 0, revision: report?.revision };
    expect(JSON.parse(drilled.stdout)).toMatchObject(found);
  }
  expect((await client.kv.put('later', 'y')).revision).toBe(revision + 1);
  expect(await client.registry.lookup('api')).toHaveLength(1);
});

test("a drill's cluster has its own token, and leaves no files behind", async () => {
  await using guarded = await GuardedCluster.start(1, {});
  const token = 'kvt_token-of-root';
  await using client = connect(guarded.cluster.address(1), { token });
  const directory = temporaryDirectory();
  await client.kv.put('a', 'old');
  const { scheduler } = createScheduler(client, directory, new FastForwardClock('2026-03-09T12:00Z'), {
    request: (signal) => requestBackup({ client, call: { timeoutMs: 30_000, signal } }),
  });
  await scheduler.runOnce(new AbortController().signal);
  const [name = ''] = backupsIn(directory);
  let drillDirectory: string;
  {
    await using drill = await DrillCluster.start(storedBackup(join(directory, name)));
    expect(await drill.check()).toBe(1);
    const { tokenFile = '' } = drill;
    drillDirectory = dirname(tokenFile);
    expect(existsSync(drillDirectory)).toBe(true);
    await using other = connect(drill.address, { tls: false, tokenFile });
    expect((await other.kv.get('a'))?.text()).toBe('old');
    await other.kv.put('a', 'new');
  }
  expect(existsSync(drillDirectory)).toBe(false);
  expect((await client.kv.get('a'))?.text()).toBe('old');
});
