/** Client limits leave a node the file descriptors and the memory that it needs. */

import { createConnection } from 'node:net';
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import type { ConnectionEvent } from '../../../src/client/options.ts';
import { capClientLimits } from '../../../src/node/clients/cap-client-limits.ts';
import { DEFAULT_LIMITS } from '../../../src/node/config.ts';
import { clientOf, timeOutAfter } from '../../client/fixture.ts';
import { until } from '../../support/until.ts';
import { get, InProcessCluster, TestSession } from '../in-process-cluster.ts';
import { RawClient } from '../raw-client.ts';

test('the default limits apply unless the system allows fewer files or less memory', () => {
  const system = { openFiles: 2 ** 20, memoryBytes: 16 * 2 ** 30 };
  expect(capClientLimits(DEFAULT_LIMITS, system)).toEqual(DEFAULT_LIMITS);
  const low = capClientLimits(DEFAULT_LIMITS, { openFiles: 160, memoryBytes: 2 ** 28 });
  expect(low).toMatchObject({
    socketsMax: 96,
    connectionsMax: 72,
    operatorConnectionsMax: 6,
    bufferedBytesTotalMax: 2 ** 26,
  });
  const given = capClientLimits({ ...DEFAULT_LIMITS, socketsMax: 40 }, system);
  expect(given).toMatchObject({ socketsMax: 40, connectionsMax: 30, operatorConnectionsMax: 2 });
});

test('peers, health checks and operators can connect even if clients use all their sockets', async () => {
  await using cluster = await InProcessCluster.start(3, { connectionsMax: 100, socketsMax: 40 });
  const leader = await cluster.leader();
  const address = cluster.address(leader);
  const crowd: RawClient[] = [];
  const isFull = (): boolean => crowd.some(({ frames }) => frames.some(({ kind }) => kind === 'goodbye'));
  while (!isFull()) {
    const client = new RawClient(address);
    crowd.push(client);
    await client.opened();
    client.send({ kind: 'hello', clusterId: undefined, client: 'raw' });
    await until('an answer', () => client.frames.length > 0 || undefined);
  }
  expect(crowd).toHaveLength(31);
  // Peers can reconnect. A client learns why it cannot reach the leader, even if it reaches the other nodes.
  const late = (leader % 3) + 1;
  await cluster.stop(late);
  await cluster.startNode(late);
  await until('a peer is back', () => cluster.nodes.get(late)?.status().leader === leader || undefined);
  expect((await fetch(`http://${address}/ready`)).status).toBe(200);
  const endpoints = cluster.members.map((member) => member.address);
  let isConnected = false;
  const isTurnedAway = ({ kind, endpoint }: ConnectionEvent): boolean => {
    isConnected ||= kind === 'connected';
    return isConnected && kind === 'unreachable' && endpoint === address;
  };
  const surplus = timeOutAfter(isTurnedAway, endpoints, ({ kv }) => kv.get('a'));
  await expect(surplus).rejects.toMatchObject({ code: 'CONNECTION_LIMIT' });
  expect(await clientOf(endpoints).status(address)).toMatchObject({ role: 'leader' });
  await using operator = connect(endpoints, { timeoutMs: 60_000, operator: true });
  expect(await operator.kv.get('a')).toBeUndefined();
  for (const client of crowd) client.close();
});

test('silent connections are closed when clients and health checks need their sockets', async () => {
  await using cluster = await InProcessCluster.start(1, { socketsMax: 40, headersMs: 600_000 });
  const address = cluster.address(await cluster.leader());
  const { hostname, port } = new URL(`http://${address}`);
  const idleSockets = Array.from({ length: 60 }, () =>
    createConnection(Number(port), hostname).on('error', () => undefined),
  );
  await until('the surplus is closed', () => idleSockets.some((socket) => socket.closed) || undefined);
  const isReady = (): Promise<boolean> =>
    fetch(`http://${address}/ready`).then(
      ({ status }) => status === 200,
      () => false,
    );
  await until('the node answers', async () => (await isReady()) || undefined);
  for (const socket of idleSockets) socket.destroy();
});

test('the unread responses of all clients together are limited', async () => {
  await using cluster = await InProcessCluster.start(1, {
    bufferedBytesLow: 1_000_000,
    bufferedBytesTotalMax: 4_000_000,
  });
  await cluster.leader();
  const client = await cluster.client(1);
  await (await TestSession.open(client)).put('big', 'v'.repeat(500_000));
  const greedy = await Promise.all(Array.from({ length: 8 }, () => RawClient.open(cluster.address(1))));
  for (const each of greedy) each.socket.pause();
  const body = { kind: 'get', key: 'big' };
  for (let request = 0; request < 24; request++) {
    for (const each of greedy) {
      each.send({ kind: 'query', request, machine: 'kv', consistency: 'stale', body });
    }
  }
  await until('the node has cut some', () => cluster.logged('client refused').length > 0 || undefined);
  expect(cluster.logged('client refused')[0]).toMatchObject({ code: 'TOO_BUSY' });
  expect(await get(client, 'big')).toMatchObject({ kind: 'result' });
  for (const each of greedy) each.close();
});
