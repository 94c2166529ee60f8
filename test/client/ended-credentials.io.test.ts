/** Only a refused handshake is a refusal. A node that closes an accepted connection says nothing about new credentials. */

import { expect, test } from 'vitest';
import { InProcessCluster } from '../node/in-process-cluster.ts';
import { until } from '../support/until.ts';
import { clientOf, setUp } from './fixture.ts';

test('a watch survives an outage after the other nodes have closed its accepted connections with DENIED', async () => {
  const { cluster } = await setUp(3);
  let failures = 0;
  const client = clientOf([cluster.node(1).address], {
    onConnection: ({ kind }) => void (kind === 'unreachable' && failures++),
  });
  const next = client.watch({ key: 'a', fromRevision: 1 }).next();
  await client.ready();
  cluster.leader = undefined;
  await cluster.node(1).stop();
  await until('both connections', () => cluster.node(2).connections + cluster.node(3).connections === 2);
  await client.kv.get('a', { consistency: 'stale' });
  await Promise.all([2, 3].map((id) => cluster.node(id).stopWithGoodbye('DENIED')));
  failures = 0;
  await until('several rounds of attempts', () => failures > 9);
  cluster.leader = 1;
  await cluster.node(1).restart();
  await client.kv.put('a', '1');
  expect((await next).value?.text()).toBe('1');
});

test.for([false, true])('a revoked client gets DENIED, with standby: %s', async (standby) => {
  await using cluster = await InProcessCluster.start(3);
  await cluster.leader();
  const { auth } = clientOf(cluster.endpoints);
  await auth.addUser('root', { password: 'open', roles: ['admin'] });
  const [kept, revoked] = [await auth.createToken('root'), await auth.createToken('root')];
  if (kept.kind === 'refused' || revoked.kind === 'refused') throw new Error('no token was created');
  await auth.setMode('on');
  const client = clientOf(cluster.endpoints, { token: revoked.token, standby, standbyDelayMs: 5 });
  const ended = client
    .watch({ key: 'a' })
    .next()
    .catch((error: unknown) => error);
  await client.kv.get('a');
  const count = (): number =>
    [...cluster.nodes.values()].filter((node) => node.status().counts['standbyConnections'] === 1).length;
  await until('the standby connections', () => count() === (standby ? 2 : 0));
  await clientOf(cluster.endpoints, { token: kept.token }).auth.revokeToken(revoked.id);
  expect(await ended).toMatchObject({ code: 'DENIED' });
  await expect(client.kv.get('a')).rejects.toMatchObject({ code: 'DENIED' });
});
