import { expect, onTestFinished, test } from 'vitest';
import { listEdges } from '../../../../src/apps/etcd/server/edges.ts';
import { EtcdFixture } from '../../../apps/etcd/etcd-fixture.ts';
import { clientOf, setUp } from '../../../client/fixture.ts';
import { InProcessCluster } from '../../../node/in-process-cluster.ts';
import { until } from '../../../support/until.ts';
import { run, start } from '../../run-cli.ts';

test('kvorum etcd serves until it is stopped, and its member keeps the URL afterwards', async () => {
  const cluster = await InProcessCluster.start(1);
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  await cluster.leader();
  const endpoints = [cluster.address(1)];
  const client = clientOf(endpoints);
  const server = start(['etcd', '--listen', '127.0.0.1:0'], { endpoints });
  await until('its address', () => server.stdout().includes('put hello world'));
  const [, url = ''] = /reach the cluster at (\S+);/.exec(server.stdout()) ?? [];
  await expect(fetch(`${url}/health`).then((response) => response.json())).resolves.toMatchObject({
    health: 'true',
  });
  await expect.poll(() => listEdges(client.registry)).toEqual(new Map([[1, [url]]]));

  const other = await run(['etcd', '--listen', new URL(url).host], { endpoints });
  expect(other.stderr).toContain(`${new URL(url).host} is in use`);
  expect(other.status).not.toBe(0);

  const itself = await run(['etcd', 'import', url, '--follow'], { endpoints });
  expect(itself).toMatchObject({ status: 2, stderr: expect.stringContaining('is this cluster itself') });

  server.process.kill('SIGTERM');
  expect(await server.ended).toMatchObject({ status: 0 });
  expect(await listEdges(client.registry)).toEqual(new Map([[1, [url]]]));
  expect(await client.registry.lookup('kvorum-etcd', { passingOnly: true })).toEqual([]);
});

test('kvorum etcd import --follow warns that changes may be pending while the source etcd is unavailable', async () => {
  const { cluster } = await setUp(1);
  const { endpoints } = cluster;
  const { server } = await EtcdFixture.start();
  const following = start(['etcd', 'import', server.url, '--follow'], { endpoints });
  await until('the copy', () => following.stderr().includes('following etcd'));
  await server.close();
  const problem = `etcd does not respond at ${server.url}`;
  await until('a word about it', () =>
    following.stderr().includes(`changes may still be pending: ${problem}`),
  );
  following.process.kill('SIGINT');
  const { status, stderr } = await following.ended;
  expect([status === 0, stderr]).toEqual([false, expect.stringContaining('the import is incomplete')]);

  const late = await run(['etcd', 'import', server.url], { endpoints });
  expect(late).toMatchObject({ status: 3, stderr: expect.stringContaining(`error: ${problem}`) });
});
