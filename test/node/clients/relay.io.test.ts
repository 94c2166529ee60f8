import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { expect, test } from 'vitest';
import { hashPassword } from '../../../src/lib/passwords/password.ts';
import { readRefusal } from '../../../src/node/transport/outgoing-link.ts';
import {
  CALLER_ADDRESS_HEADER,
  CALLER_IDENTITY_HEADER,
  RELAY_HEADER,
} from '../../../src/wire/wire-limits.ts';
import { InProcessCluster, TestSession } from '../in-process-cluster.ts';
import { RawClient, webSocketTo } from '../raw-client.ts';
import { startSecured } from '../secured-cluster.ts';
import { TestAuthority } from '../test-authority.ts';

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
