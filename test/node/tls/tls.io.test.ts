import { connect } from 'node:net';
import { connect as connectSecurely } from 'node:tls';
import { expect, test } from 'vitest';
import { connect as connectClient } from '../../../src/client/client.ts';
import { until } from '../../support/until.ts';
import { ISSUING_CA } from '../certificates/issuing-authority.ts';
import { InProcessCluster } from '../in-process-cluster.ts';
import { startSecured } from '../secured-cluster.ts';
import { requestSecurely, TestAuthority } from '../test-authority.ts';

test('a node accepts plain and encrypted connections on one port', async () => {
  using authority = new TestAuthority();
  await using cluster = await InProcessCluster.create(1);
  await cluster.startNode(1, { tls: authority.node(1, 'accept') });
  await cluster.leader();
  const address = cluster.address(1);
  const ca = authority.pair.cert;
  expect((await fetch(`http://${address}/ready`)).status).toBe(200);
  expect(await requestSecurely(address, '/ready', { ca })).toEqual([200, '{"ready":true}\n']);
  expect(await requestSecurely(address, '/ready', { ca, ...authority.user('ann') })).toEqual([
    200,
    '{"ready":true}\n',
  ]);
});

test('a node that requires TLS responds to plain requests with status 426', async () => {
  using authority = new TestAuthority();
  await using cluster = await InProcessCluster.create(1);
  await cluster.startNode(1, { tls: authority.node(1, 'require') });
  const address = cluster.address(1);
  const response = await fetch(`http://${address}/status`);
  expect([response.status, response.headers.get('upgrade')]).toEqual([426, 'TLS/1.2, HTTP/1.1']);
  expect(await response.json()).toMatchObject({ error: { code: 'NOT_ENCRYPTED' } });
  const [status] = await requestSecurely(address, '/status', { ca: authority.pair.cert });
  expect(status).toBe(200);
});

test('a node without a certificate logs why it cannot serve a TLS caller', async () => {
  using authority = new TestAuthority();
  await using cluster = await InProcessCluster.start(1);
  await expect(requestSecurely(cluster.address(1), '/ready', { ca: authority.pair.cert })).rejects.toThrow(
    'wrong version number',
  );
  expect(cluster.logged('tls refused')).toMatchObject([{ message: expect.stringContaining('--tls-cert') }]);
});

test('a certificate from another CA is rejected with the reason', async () => {
  using authority = new TestAuthority();
  using other = new TestAuthority('other');
  await using cluster = await InProcessCluster.create(1);
  await cluster.startNode(1, { tls: authority.node(1, 'require') });
  const untrusted = { ca: authority.pair.cert, ...other.user('ann') };
  const [status, body] = await requestSecurely(cluster.address(1), '/ready', untrusted);
  expect([status, JSON.parse(body)]).toMatchObject([
    403,
    {
      error: {
        code: 'CERTIFICATE_REFUSED',
        message: 'the client certificate was signed by "other", not by "test"',
      },
    },
  ]);
});

test('nodes and clients trust an issuing CA without the root that signed it', async () => {
  using authority = new TestAuthority('issuing', undefined, ISSUING_CA);
  await using cluster = await startSecured(authority, 2);
  await cluster.leader();
  const client = connectClient(cluster.address(1), {
    tls: { ca: ISSUING_CA.cert, ...authority.user('ann') },
  });
  expect(await client.kv.put('a', 'b')).toHaveProperty('version', 1);
  await client.close();
});

test('a node does not start with the certificate of another node', async () => {
  using authority = new TestAuthority();
  await using cluster = await InProcessCluster.create(1);
  await expect(cluster.startNode(1, { tls: authority.node(2, 'require') })).rejects.toThrow(
    'belongs to node 2 of cluster test, not to node 1 of cluster test',
  );
});

test('a malformed TLS handshake closes only its own connection', async () => {
  using authority = new TestAuthority();
  await using cluster = await startSecured(authority, 1, { headersMs: 300 });
  const [host = '', port] = cluster.address(1).split(':');
  for (const text of ['\x16', '\x16\x03\x01\x02\x00garbage', '\x16'.repeat(70_000)]) {
    const socket = connect({ host, port: Number(port) });
    socket.on('error', () => undefined);
    socket.end(text, 'latin1');
    socket.resume();
    await new Promise((resolve) => socket.once('close', resolve));
  }
  expect(await requestSecurely(cluster.address(1), '/health', { ca: authority.pair.cert })).toMatchObject([
    200,
    {},
  ]);
});

test.each(['nothing', 'the begin of a handshake', 'no request'])(
  'connections on which a client sends %s are closed when other clients need their sockets',
  async (sent) => {
    using authority = new TestAuthority();
    await using cluster = await startSecured(authority, 1, { socketsMax: 40, headersMs: 600_000 });
    const address = cluster.address(await cluster.leader());
    const { hostname: host, port: text } = new URL(`http://${address}`);
    const port = Number(text);
    const ca = authority.pair.cert;
    const crowd = Array.from({ length: 60 }, () => {
      const socket =
        sent === 'no request'
          ? connectSecurely({ host, port, ca, checkServerIdentity: () => undefined })
          : connect({ host, port });
      if (sent === 'the begin of a handshake') socket.write('\x16\x03');
      return socket.on('error', () => undefined).resume();
    });
    await until('the surplus is closed', () => crowd.some((socket) => socket.closed) || undefined);
    const isReady = (): Promise<boolean> =>
      requestSecurely(address, '/ready', { ca }).then(
        ([status]) => status === 200,
        () => false,
      );
    await until('the node answers', async () => (await isReady()) || undefined);
    for (const socket of crowd) socket.destroy();
  },
);
