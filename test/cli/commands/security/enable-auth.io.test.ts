import { expect, test } from 'vitest';
import { startTlsProxy } from '../../../client/tls-proxy.ts';
import { InProcessCluster } from '../../../node/in-process-cluster.ts';
import { TestAuthority } from '../../../node/test-authority.ts';
import { probe } from '../../../support/probe.ts';
import { until } from '../../../support/until.ts';
import { run } from '../../run-cli.ts';

const ENABLE = ['auth', 'enable', '--admin', 'ann'];
const env = { KVORUM_PASSWORD: 'correct horse' };

test('once `auth enable` has returned, every member refuses anonymous callers', async () => {
  await using cluster = await InProcessCluster.start(3);
  const ended = await run([...ENABLE, '--json'], { endpoints: [cluster.address(1)], env });
  expect([ended.status, JSON.parse(ended.stdout)]).toEqual([0, { mode: 'on' }]);
  for (const { address } of cluster.members) expect((await probe(`http://${address}/audit`)).ok).toBe(false);
});

test('`auth enable` succeeds, and names the members that are cut off or down', async () => {
  await using cluster = await InProcessCluster.start(5);
  await cluster.untilNumbered();
  await cluster.stop(5);
  const body = JSON.stringify({ cutTo: [1, 2, 3], cutFrom: [1, 2, 3] });
  await (await fetch(`http://${cluster.address(4)}/faults`, { method: 'POST', body })).text();
  await until('a leader of the others', () => [1, 2, 3].includes(cluster.nodes.get(1)!.status().leader ?? 0));
  const { status, stderr } = await run(ENABLE, { endpoints: [cluster.address(1)], env });
  expect([status, stderr.match(/n\d(?= has not confirmed)/g)]).toEqual([0, ['n4', 'n5']]);
});

test('members that only a proxy reaches confirm through its node', async () => {
  using authority = new TestAuthority();
  await using cluster = await InProcessCluster.start(3);
  await cluster.untilNumbered();
  const proxy = await startTlsProxy(cluster.address(1), authority.issue({ hosts: ['127.0.0.1'] }));
  const { ca } = authority.node(1, 'require');
  const ended = await run([...ENABLE, '--json', '--ca', ca], { endpoints: [proxy], env });
  expect([ended.status, JSON.parse(ended.stdout)]).toEqual([0, { mode: 'on' }]);
});
