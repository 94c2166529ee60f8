import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import type { SecureContextOptions } from 'node:tls';
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { PROTOCOL_VERSION } from '../../../src/lib/base/version.ts';
import { type CertificateRequest, createAuthority } from '../../../src/lib/x509/issue-certificate.ts';
import { readRefusal } from '../../../src/node/transport/outgoing-link.ts';
import { decodePeerFrames, encodePeerFrames } from '../../../src/wire/peer-codec.ts';
import type { PeerFrame } from '../../../src/wire/peer-frames.ts';
import { until } from '../../support/until.ts';
import { get, InProcessCluster, TestSession } from '../in-process-cluster.ts';
import { RawClient, webSocketTo } from '../raw-client.ts';
import { createSecured, startSecured } from '../secured-cluster.ts';
import { requestSecurely, TestAuthority } from '../test-authority.ts';

test('nodes that require TLS form a cluster, and serve clients', async () => {
  using authority = new TestAuthority();
  await using cluster = await startSecured(authority, 3);
  const leader = await cluster.leader();
  const client = await cluster.client(leader, {}, { ca: authority.pair.cert });
  const session = await TestSession.open(client);
  await session.put('a', '1');
  const follower = await cluster.client((leader % 3) + 1, {}, { ca: authority.pair.cert });
  expect(await get(follower, 'a')).toMatchObject({ kind: 'result' });
});

test('nodes with and without TLS reach each other during a migration', async () => {
  using authority = new TestAuthority();
  await using cluster = await InProcessCluster.create(3);
  const tls = authority.node(1, 'accept');
  await Promise.all([1, 2, 3].map((id) => cluster.startNode(id, id === 1 ? { tls } : {})));
  await cluster.leader();
  await until('all links are up', () => cluster.logged('peer up').length === 6 || undefined);
});

/** Returns the status and reason with which a node rejects a caller at `/peer`. */
async function refusalOf(address: string, tls: SecureContextOptions): Promise<readonly [number, string]> {
  const { socket } = new RawClient(address, '/peer', {}, tls);
  const [, response] = (await once(socket, 'unexpected-response')) as [unknown, IncomingMessage];
  const { message } = await readRefusal(response);
  return [response.statusCode ?? 0, message];
}

const member = (clusterId: string): CertificateRequest => ({
  identity: { kind: 'member', clusterId, nodeId: 2 },
});

test('only nodes of the cluster can connect as peers, and others get the reason', async () => {
  using authority = new TestAuthority();
  using other = new TestAuthority('other');
  await using cluster = await createSecured(authority, 1);
  await cluster.startNode(1, { tls: authority.node(1, 'require') });
  const ca = authority.pair.cert;
  const refusal = async (pair?: SecureContextOptions): Promise<readonly [number, string]> =>
    refusalOf(cluster.address(1), { ca, ...pair });
  const itself = createAuthority({ name: 'itself' });
  const wanted = 'not to a node of cluster test';
  expect([
    await refusal(),
    await refusal(authority.user('ann')),
    await refusal(authority.issue({ hosts: ['a.example'] })),
    await refusal(authority.issue(member('prod'))),
    await refusal(other.issue(member('test'))),
    await refusal({ ...other.issue(member('test')), ca: [ca, other.pair.cert] }),
    await refusal(itself),
    await refusal(authority.issue({ ...member('test'), from: new Date(0), days: 1 })),
  ]).toEqual(
    [
      'is missing: it must be that of a node of cluster test',
      `belongs to user ann, ${wanted}`,
      'is valid for a server, not for a client',
      `belongs to node 2 of cluster prod, ${wanted}`,
      'was signed by "other", not by "test"',
      'was signed by "other", not by "test"',
      'is self-signed, not signed by "test"',
      'expired on 1970-01-02 00:00:00 UTC',
    ].map((reason) => [403, `the client certificate ${reason}`]),
  );
});

test('a node with an expired certificate cannot connect to its peers, and both ends log the reason', async () => {
  using authority = new TestAuthority();
  await using cluster = await createSecured(authority, 2);
  const expired = authority.node(2, 'accept', { from: new Date(0), days: 1 });
  await cluster.startNode(1, { tls: authority.node(1, 'accept') });
  await cluster.startNode(2, { tls: expired });
  const loggedMessage = (event: string, peer: number | undefined): string | undefined =>
    cluster.logged(event).find((fields) => fields['peer'] === peer)?.['message'] as string | undefined;
  const reason = 'expired on 1970-01-02 00:00:00 UTC';
  expect(
    await until('node 1 refuses node 2 as a caller', () => loggedMessage('certificate refused', undefined)),
  ).toBe(`the client certificate ${reason}`);
  expect(await until('node 2 knows why', () => loggedMessage('peer refused', 1))).toBe(
    `the client certificate ${reason}`,
  );
  expect(await until('node 1 refuses the answer of node 2', () => loggedMessage('peer refused', 2))).toBe(
    `the certificate of the node at ${cluster.address(2)} ${reason}`,
  );
});

/** Sends node 1 the hello frame of another node, and returns its response. */
async function greetAsPeer(
  cluster: InProcessCluster,
  tls: SecureContextOptions,
  nodeId: number,
): Promise<readonly PeerFrame[]> {
  const caller = webSocketTo(cluster.address(1), '/peer', {}, tls);
  await once(caller, 'open');
  const hello: PeerFrame = {
    kind: 'peer-hello',
    clusterId: 'test',
    nodeId,
    to: 1,
    incarnation: `i${nodeId}`,
    address: cluster.address(nodeId),
    formed: false,
    knownIncarnation: undefined,
    protocolMin: 1,
    protocol: PROTOCOL_VERSION,
  };
  const response = once(caller, 'message') as Promise<[Buffer]>;
  caller.send(encodePeerFrames([hello]));
  return decodePeerFrames((await response)[0]);
}

test('a node cannot impersonate another node', async () => {
  using authority = new TestAuthority();
  await using cluster = await createSecured(authority, 3);
  await cluster.startNode(1, { tls: authority.node(1, 'require') });
  const tls = { ca: authority.pair.cert, ...authority.issue(member('test')) };
  expect(await greetAsPeer(cluster, tls, 3)).toMatchObject([
    {
      kind: 'peer-goodbye',
      code: 'NODE_MISMATCH',
      message: 'the certificate of node 3 belongs to node 2 of cluster test, not to node 3 of cluster test',
    },
  ]);
});

test('the certificate of a removed node is rejected, and its open connections are closed', async () => {
  using authority = new TestAuthority();
  await using cluster = await startSecured(authority, 2, { receiptMs: 100 });
  await cluster.leader();
  const ca = authority.pair.cert;
  const former = { ca, ...authority.issue(member('test')) };
  const open = await cluster.client(1, {}, former);
  await using client = connect(cluster.address(1), { tls: { ca } });
  await client.members.remove(2);
  await until('the connection ends', () => open.closed);
  const [status, body] = await requestSecurely(cluster.address(1), '/ready', former);
  expect([status, body]).toEqual([403, expect.stringContaining('node 2, which is no longer a member')]);
  // At `/peer`, the node only learns of its removal, so it can neither send nor receive Raft messages.
  await until('node 1 refuses node 2 as a peer', async () => {
    const [frame] = await greetAsPeer(cluster, former, 2);
    return frame?.kind === 'peer-goodbye' && frame.code === 'MEMBER_REMOVED';
  });
});
