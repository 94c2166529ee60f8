/** A proxy's header stands for another host here. test/system/peers/site/other-host.test.ts has a real one. */

import { once } from 'node:events';
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { CALLER_UNTRUSTED_HEADER, MEMBER_HEADER, RELAY_HEADER } from '../../../src/wire/wire-limits.ts';
import { InProcessCluster } from '../in-process-cluster.ts';
import { RawClient, refusalOf } from '../raw-client.ts';
import { startSecured } from '../secured-cluster.ts';
import { requestSecurely, TestAuthority } from '../test-authority.ts';

const REMOTE = { 'x-forwarded-for': '192.0.2.7' };
const REFUSAL = /while authentication is off, a caller on another host needs a client certificate/;

test('while authentication is off, a remote caller needs a certificate, also through a relay', async () => {
  using authority = new TestAuthority();
  await using cluster = await startSecured(authority, 3);
  const leader = await cluster.leader();
  const follower = cluster.address((leader % 3) + 1);
  const ca = authority.pair.cert;
  for (const route of [{}, { [MEMBER_HEADER]: String(leader) }]) {
    const headers = { ...REMOTE, ...route };
    expect(await requestSecurely(follower, '/status', { ca, headers })).toEqual([
      401,
      expect.stringMatching(REFUSAL),
    ]);
    expect((await requestSecurely(follower, '/status', { ca, headers: route }))[0]).toBe(200);
    expect((await requestSecurely(follower, '/status', { ca, headers, ...authority.user('ann') }))[0]).toBe(
      200,
    );
  }
  expect(await requestSecurely(follower, '/health', { ca, headers: REMOTE })).toEqual([
    200,
    '{"running":true}\n',
  ]);
  using other = new TestAuthority('other');
  expect((await requestSecurely(follower, '/status', { ca, headers: REMOTE, ...other.user('ann') }))[0]).toBe(
    403,
  );
});

test('nodes without TLS on loopback refuse what a proxy brings from another host, also at /peer', async () => {
  await using cluster = await InProcessCluster.start(3);
  const leader = await cluster.leader();
  const follower = (leader % 3) + 1;
  for (const headers of [
    REMOTE,
    { ...REMOTE, [RELAY_HEADER]: 'leader' },
    { [CALLER_UNTRUSTED_HEADER]: 'true' },
  ])
    expect(await refusalOf(cluster.address(follower), headers)).toEqual([
      401,
      expect.stringMatching(REFUSAL),
    ]);
  const { socket } = new RawClient(cluster.address(follower), '/peer', REMOTE);
  expect(await once(socket, 'unexpected-response')).toMatchObject([{}, { statusCode: 403 }]);
  await expect(cluster.client(follower, { [RELAY_HEADER]: 'leader' })).resolves.toBeDefined();
});

test('roles alone decide while authentication is on, and disabling it disconnects a remote caller', async () => {
  await using cluster = await InProcessCluster.start(1);
  const address = cluster.address(await cluster.leader());
  await using admin = connect(address, { user: 'root', password: 'open sesame' });
  await using open = connect(address);
  await open.auth.addUser('root', { roles: ['admin'], password: 'open sesame' });
  await open.auth.addUser('anonymous', { roles: ['observer'] });
  await open.auth.setMode('observe');
  expect(await refusalOf(address, REMOTE)).toEqual([401, expect.stringMatching(REFUSAL)]);
  await open.auth.setMode('on');
  const remote = await cluster.client(1, REMOTE);
  await admin.auth.setMode('off');
  await remote.end();
  expect(JSON.stringify(remote.frames)).toMatch(REFUSAL);
});

test('a trusted network serves everyone', async () => {
  await using cluster = await InProcessCluster.create(1);
  await cluster.startNode(1, { trustedNetwork: true });
  await cluster.leader();
  expect((await fetch(`http://${cluster.address(1)}/status`, { headers: REMOTE })).status).toBe(200);
});
