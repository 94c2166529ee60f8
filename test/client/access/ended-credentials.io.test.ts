/** Only a refused handshake is a refusal. A node that closes an accepted connection says nothing about new credentials. */

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import type { Client } from '../../../src/client/client.ts';
import type { ClientOptions, ConnectionEvent } from '../../../src/client/options.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { until } from '../../support/until.ts';
import { clientOf, isUnreachable, setUp } from '../fixture.ts';
import type { ScriptedCluster } from '../scripted-cluster.ts';

const HOUR_MS = 3_600_000;

interface Watcher {
  readonly client: Client;
  readonly events: readonly ConnectionEvent[];
  /** Waits through an outage of all nodes, restarts the first, and expects the watch to go on. */
  readonly expectSurvival: () => Promise<void>;
}

function startWatcher(
  cluster: ScriptedCluster,
  endpoints: readonly string[],
  options: ClientOptions = {},
): Watcher {
  const events: ConnectionEvent[] = [];
  const client = clientOf(endpoints, {
    handshakeTimeoutMs: HOUR_MS,
    silenceMaxMs: HOUR_MS,
    onConnection: (event) => events.push(event),
    ...options,
  });
  let ended: unknown;
  const next = client.watch({ key: 'a', fromRevision: 1 }).next();
  next.catch((error: unknown) => (ended = error));
  const expectSurvival = async (): Promise<void> => {
    const failures = events.filter(isUnreachable).length + 3 * cluster.nodes.length;
    await until(
      'several rounds of attempts',
      () => ended !== undefined || events.filter(isUnreachable).length > failures,
    );
    expect(ended).toBeUndefined();
    cluster.leader = 1;
    await cluster.node(1).restart();
    await client.kv.put('a', '1');
    expect((await next).value?.text()).toBe('1');
  };
  return { client, events, expectSurvival };
}

test('a watch survives an outage after followers have closed its standby connections with DENIED', async () => {
  const { cluster } = await setUp(3);
  cluster.voters = [1, 2, 3];
  const { client, expectSurvival } = startWatcher(cluster, [cluster.node(1).address], {
    standby: true,
    standbyDelayMs: 5,
  });
  await until('both connections', () => cluster.node(2).connections + cluster.node(3).connections === 2);
  await client.kv.get('a');
  await Promise.all([2, 3].map((id) => cluster.node(id).stopWithGoodbye('DENIED')));
  await client.kv.get('a');
  await cluster.node(1).stop();
  await expectSurvival();
});

test('a watch survives an outage after a node has closed a connection of the search with DENIED', async () => {
  const { cluster } = await setUp(4);
  const { client, events, expectSurvival } = startWatcher(cluster, [cluster.node(1).address]);
  await client.ready();
  // While the dial to this node is pending, the client withholds a refusal.
  cluster.node(4).silent = true;
  cluster.leader = undefined;
  await cluster.node(1).stop();
  await until('the connections', () => [2, 3, 4].every((id) => cluster.node(id).connections === 1));
  await client.kv.get('a', { consistency: 'stale' });
  const inUse = events.findLast(({ kind }) => kind === 'connected')?.endpoint;
  const [current, other] = inUse === cluster.node(2).address ? [2, 3] : [3, 2];
  await cluster.node(other).stopWithGoodbye('DENIED');
  await cluster.node(current).stop();
  await until('the loss of the connection', () =>
    events.some(({ kind, endpoint }) => kind === 'disconnected' && endpoint === inUse),
  );
  await cluster.node(4).stop();
  await expectSurvival();
});

test('a watch survives an outage after one node has refused a handshake, and the leader has accepted the next', async () => {
  const { cluster } = await setUp(1);
  const lagging = createServer((_, response) =>
    response.writeHead(401).end(JSON.stringify({ error: { code: 'DENIED', message: 'unknown token' } })),
  );
  onTestFinished(() => void lagging.close());
  await once(lagging.listen(0, '127.0.0.1'), 'listening');
  const endpoints = [cluster.node(1).address, `127.0.0.1:${(lagging.address() as AddressInfo).port}`];
  const welcomes: (() => void)[] = [];
  cluster.node(1).onHello = (welcome) => welcomes.push(welcome);
  const { client, events, expectSurvival } = startWatcher(cluster, endpoints, {
    clusterId: cluster.clusterId,
  });
  await until('the refusal', () => welcomes.length > 0 && events.some(isUnreachable));
  lagging.close().closeAllConnections();
  cluster.node(1).onHello = (welcome) => welcome();
  for (const welcome of welcomes) welcome();
  await client.kv.get('a');
  await cluster.node(1).stop();
  await expectSurvival();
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
