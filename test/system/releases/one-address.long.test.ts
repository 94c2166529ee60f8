/** Relays and started programs, where one side runs 0.19. */

import { json } from 'node:stream/consumers';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { builtCommit } from '../../../bench/targets/built-commit.ts';
import { run, runAsProcess } from '../../cli/run-cli.ts';
import { clientOf } from '../../client/fixture.ts';
import { PublishedNode } from '../../client/published-node.ts';
import { startTlsProxy } from '../../client/tls-proxy.ts';
import { TestAuthority } from '../../node/test-authority.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { ProcessCluster } from '../processes/process-cluster.ts';

const RELEASE_19 = '7c8b181f';

test("a node of 0.19 serves a relayed request, and its own data never passes for another member's", async () => {
  using authority = new TestAuthority();
  await using cluster = await ProcessCluster.create(3);
  const { program } = cluster.local;
  cluster.local.program = (await builtCommit(RELEASE_19)).program;
  await cluster.local.start();
  await cluster.leader();
  const [first = '', second = ''] = cluster.endpoints;
  const proxy = await startTlsProxy(first, authority.issue({ hosts: ['127.0.0.1'] }));
  const client = clientOf([proxy], { tls: { ca: authority.pair.cert } });
  const responders = async () =>
    (await client.statusAll()).flatMap((report) => ('status' in report ? report.status.nodeId : []));
  const request = { method: 'GET', path: '/status' } as const;
  expect(await responders()).toEqual([1]);
  await expect(client.requestNode(second, request)).rejects.toThrow('does not use TLS');

  cluster.local.program = program;
  await cluster.local.restart(1);
  await cluster.statusWhere(1, 'has a leader', ({ leader }) => leader !== undefined);
  expect(await responders()).toEqual([1, 2, 3]);
  expect(await json(await client.requestNode(second, request))).toMatchObject({
    nodeId: 2,
    version: '0.19.0',
  });
});

test('a started program of 0.19 gets an unverified address only once its cluster responds there', async () => {
  const [tunnel = '', member = ''] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  await using node = new PublishedNode(tunnel, member);
  await node.start();
  const env = { XDG_CONFIG_HOME: temporaryDirectory(), KVORUM_PASSWORD: 'correct horse' };
  await node.use(({ auth }) => auth.addUser('ann', { password: env.KVORUM_PASSWORD, roles: ['admin'] }));
  await node.use(({ auth }) => auth.setMode('on'));
  expect(await run(['login', 'ann', '--endpoints', tunnel], { env })).toMatchObject({ status: 0 });
  const program = `import { connect } from '${pathToFileURL((await builtCommit(RELEASE_19)).library).href}';
    const client = connect();
    console.log(client.endpoints.join());
    await client.kv.put('a', '1', { timeoutMs: 60_000 });
    await client.close();`;
  const words = ['exec', '--timeout', '1m', '--', process.execPath, '--input-type=module', '-e', program];
  const options = { env, cwd: temporaryDirectory() };
  expect(await runAsProcess(words, options)).toMatchObject({ status: 0, stdout: `${tunnel}\n` });
  await node.stop();
  await node.listen({ listen: member });
  expect(await runAsProcess(words, options)).toMatchObject({ status: 0, stdout: `${member},${tunnel}\n` });
});
