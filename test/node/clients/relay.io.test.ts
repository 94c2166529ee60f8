import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { connect, createServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { hashPassword } from '../../../src/lib/passwords/password.ts';
import { readRefusal } from '../../../src/node/transport/outgoing-link.ts';
import {
  CALLER_ADDRESS_HEADER,
  CALLER_IDENTITY_HEADER,
  MEMBER_HEADER,
  RELAY_HEADER,
} from '../../../src/wire/wire-limits.ts';
import { until } from '../../support/until.ts';
import { get, InProcessCluster, TestSession } from '../in-process-cluster.ts';
import { RawClient, webSocketTo } from '../raw-client.ts';
import { createSecured, startSecured } from '../secured-cluster.ts';
import { requestSecurely, TestAuthority } from '../test-authority.ts';
import { admittedHandshakes, CLAIMS, requestText, statusesOf, UPGRADE } from './crowded-handshakes.ts';

const RELAYED = { [RELAY_HEADER]: 'leader' };
const put = (key: string): object => ({ kind: 'put', key, value: new Uint8Array([1]) });

/** Enforces RBAC, with `worker` allowed to write only under `jobs/`. */
async function guard(cluster: InProcessCluster, leader: number, ca: string): Promise<void> {
  const session = await TestSession.open(await cluster.client(leader, {}, { ca }));
  const password = await hashPassword('open');
  const secret = new Uint8Array(32).fill(7);
  const right = { machine: 'kv', may: 'write', from: 'jobs/', to: 'jobs0' };
  for (const body of [
    { kind: 'put-user', name: 'root', roles: ['admin'], password, secret },
    { kind: 'put-role', name: 'jobs', rights: [right] },
    { kind: 'put-user', name: 'worker', roles: ['jobs'] },
    { kind: 'set-mode', mode: 'on' },
  ])
    expect(await session.run('kvorum-auth', body)).toEqual({ kind: 'done' });
}

test("the leader authorizes a relayed client with that client's permissions", async () => {
  using authority = new TestAuthority();
  await using cluster = await startSecured(authority, 3);
  const leader = await cluster.leader();
  const follower = (leader % 3) + 1;
  const ca = authority.pair.cert;
  await guard(cluster, leader, ca);
  const worker = { ca, ...authority.user('worker') };
  const client = await cluster.client(follower, RELAYED, worker);
  const session = await TestSession.open(client);
  expect(await session.run('kv', put('jobs/1'))).toMatchObject({ kind: 'put' });
  await expect(session.run('kv', put('config'))).rejects.toThrow('DENIED: worker may not write kv "config"');

  const forged = { [CALLER_ADDRESS_HEADER]: '::1', [CALLER_IDENTITY_HEADER]: 'kvorum:///user/root' };
  for (const [node, headers] of [
    [leader, forged],
    [follower, { ...forged, ...RELAYED }],
  ] as const) {
    const other = await TestSession.open(await cluster.client(node, headers, worker));
    await expect(other.run('kv', put('config'))).rejects.toThrow('DENIED: worker may not');
    const socket = webSocketTo(cluster.address(node), '/client', headers, { ca });
    const [, response] = (await once(socket, 'unexpected-response')) as [unknown, IncomingMessage];
    expect(await readRefusal(response)).toMatchObject({ code: 'DENIED' });
  }
});

test('without TLS, a client that cannot reach the leader is also relayed to it', async () => {
  await using cluster = await InProcessCluster.start(3);
  const leader = await cluster.leader();
  const client = new RawClient(cluster.address((leader % 3) + 1), '/client', RELAYED);
  await client.opened();
  client.send({ kind: 'hello', clusterId: undefined, client: 'raw' });
  expect(await client.next('welcome')).toMatchObject({ nodeId: leader });
  client.close();
});

test('a named member authorizes the caller of a relayed request, and only reads are relayed', async () => {
  using authority = new TestAuthority();
  await using cluster = await startSecured(authority, 3);
  const leader = await cluster.leader();
  const follower = (leader % 3) + 1;
  const ca = authority.pair.cert;
  await guard(cluster, leader, ca);
  const send = async (user: string | undefined, method: string, path: string, member: unknown = leader) => {
    const forged = { [CALLER_ADDRESS_HEADER]: '::1', [CALLER_IDENTITY_HEADER]: 'kvorum:///user/root' };
    const headers = { ...forged, [MEMBER_HEADER]: String(member) };
    const tls = { ca, ...(user && authority.user(user)), checkServerIdentity: () => undefined };
    const sent = request(`https://${cluster.address(follower)}${path}`, {
      method,
      headers,
      agent: false,
      ...tls,
    });
    const [response] = await once(sent.end(), 'response');
    await text(response);
    return [response.statusCode, Number(response.headers[MEMBER_HEADER])];
  };
  expect(await send('root', 'POST', '/backup')).toEqual([200, leader]);
  expect(await send('worker', 'POST', '/backup')).toEqual([403, leader]);
  expect(await send(undefined, 'GET', '/status')).toEqual([401, leader]);
  for (const path of ['/login', '/certificate', '/faults'])
    expect((await send('root', 'POST', path))[0]).toBe(400);
  for (const member of [follower, 9, 'x', '', cluster.address(leader)])
    expect(await send(undefined, 'GET', '/health', member)).toEqual([200, follower]);
});

test.for(['refuses', 'closes'])('a relay to a member that %s the connection gets a response', async (how) => {
  await using cluster = await InProcessCluster.start(3);
  await cluster.leader();
  await cluster.stop(2);
  const server = createServer((socket) =>
    socket.on('error', () => undefined).once('data', () => socket.destroy()),
  );
  onTestFinished(() => void server.close());
  if (how === 'closes')
    await once(server.listen(Number(cluster.address(2).split(':')[1]), '127.0.0.1'), 'listening');
  const headers = { [MEMBER_HEADER]: '2' };
  const [, response] = await once(webSocketTo(cluster.address(1), '/client', headers), 'unexpected-response');
  expect([response.statusCode, await readRefusal(response)]).toMatchObject([503, { code: 'UNREACHABLE' }]);
  expect((await fetch(`http://${cluster.address(1)}/status`, { headers })).status).toBe(503);
});

test('a node that is not ready relays no certificate to a member, since it may lack a revocation', async () => {
  using authority = new TestAuthority();
  await using cluster = await createSecured(authority, 5);
  for (const id of [1, 2]) await cluster.startNode(id, { tls: authority.node(id, 'require') });
  const responderTo = async (certificate: object) => {
    const tls = { ca: authority.pair.cert, ...certificate, checkServerIdentity: () => undefined };
    const sent = request(`https://${cluster.address(1)}/health`, {
      headers: { [MEMBER_HEADER]: 2 },
      agent: false,
      ...tls,
    });
    const [response] = await once(sent.end(), 'response');
    return JSON.parse(await text(response)).nodeId;
  };
  expect([await responderTo({}), await responderTo(authority.user('root'))]).toEqual([2, 1]);
});

test('no number of headers gives a relayed caller access', async () => {
  using authority = new TestAuthority();
  await using cluster = await startSecured(authority, 2);
  const leader = await cluster.leader();
  const ca = authority.pair.cert;
  await guard(cluster, leader, ca);
  const relay = cluster.address(3 - leader);
  await until('enforcement', async () => (await requestSecurely(relay, '/status', { ca }))[0] === 401);
  expect(await admittedHandshakes(relay, leader, ca)).toEqual([]);
});

test("a connection that a node has dialled never has that node's permissions", async () => {
  using authority = new TestAuthority();
  await using cluster = await startSecured(authority, 1);
  const ca = authority.pair.cert;
  await guard(cluster, await cluster.leader(), ca);
  const script = { ca, ...authority.issue({ identity: { kind: 'member', clusterId: 'test', nodeId: 1 } }) };
  const dialled = { ...script, ALPNProtocols: ['http/1.1', 'kvorum-node-1'] };
  const send = (text: string, tls = dialled as object) => statusesOf(cluster.address(1), tls, text);
  const [bare, named] = [[], CLAIMS].map((more) => requestText('/audit', [...more, 'connection: close']));
  expect([await send(bare!), await send(named!), await send(bare!, script)]).toEqual([[403], [200], [200]]);
  const discovery = await cluster.client(1, {}, dialled);
  expect(await get(discovery, 'a')).toMatchObject({ code: 'DENIED' });

  // Node.js responds to an unknown expectation without an event.
  for (const first of [[], ['expect: nothing']])
    for (const second of [named, requestText('/peer', UPGRADE)])
      expect(Math.min(...(await send(requestText('/client', first) + second)))).toBe(400);
});

test('a relay writes its own headers first, and passes on only known ones, once each', async () => {
  await using cluster = await InProcessCluster.start(3);
  await cluster.leader();
  await cluster.stop(2);
  let head: string | undefined;
  const server = createServer((socket) =>
    socket
      .on('error', () => undefined)
      .once('data', (bytes) => {
        if (bytes.includes(CALLER_ADDRESS_HEADER)) head = String(bytes);
        socket.destroy();
      }),
  );
  onTestFinished(() => void server.close());
  const portOf = (id: number) => Number(cluster.address(id).split(':')[1]);
  await once(server.listen(portOf(2), '127.0.0.1'), 'listening');
  const known = ['authorization: a', 'authorization: b', 'kvorum-protocol: 19', 'kvorum-member: 2'];
  const client = connect(portOf(1), '127.0.0.1');
  client.write(requestText('/client', [...UPGRADE, ...CLAIMS, ...known, 'kvorum-new: 1', 'cookie: a=1']));
  await text(client);
  expect(head?.trim().split('\r\n')).toEqual([
    'GET /client HTTP/1.1',
    'kvorum-caller-address: 127.0.0.1',
    'host: node',
    'authorization: a',
    'sec-websocket-key: AAAAAAAAAAAAAAAAAAAAAA==',
    'sec-websocket-version: 13',
    'kvorum-protocol: 19',
    'connection: upgrade',
    'upgrade: websocket',
  ]);
});
