/** Nodes that join with a token, and get their certificate from the cluster. */

import { X509Certificate } from 'node:crypto';
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { type Client, connect } from '../../../src/client/client.ts';
import type { StoreError } from '../../../src/lib/base/errors.ts';
import { until } from '../../support/until.ts';
import { InProcessCluster } from '../in-process-cluster.ts';
import { Newcomer } from '../newcomer.ts';
import { createSecured } from '../secured-cluster.ts';
import { TestAuthority } from '../test-authority.ts';

const DAY_MS = 86_400_000;

/** Starts a cluster with TLS, in which only node 1 has the CA's key. */
async function startSigning(authority: TestAuthority, count: number): Promise<InProcessCluster> {
  const cluster = await createSecured(authority, count);
  await Promise.all(
    cluster.members.map(({ id }) => {
      const tls = authority.node(id, 'require');
      return cluster.startNode(id, { tls: id === 1 ? { ...tls, caKey: authority.keyFile() } : tls });
    }),
  );
  await cluster.leader();
  return cluster;
}

function clientOf(cluster: InProcessCluster, authority: TestAuthority, token?: string): Client {
  const endpoints = cluster.members.map(({ address }) => address);
  return connect(endpoints, { tls: { ca: authority.pair.cert }, token, timeoutMs: 30_000 });
}

async function invite(client: Client, authority: TestAuthority, ttlMs?: number): Promise<string> {
  const reply = await client.auth.invite(authority.pair.cert, ttlMs === undefined ? {} : { ttlMs });
  if (reply.kind === 'refused') throw new Error(reply.message);
  return reply.token;
}

test("a node can join with only a token, even through a node without the CA's key", async () => {
  using authority = new TestAuthority();
  await using cluster = await startSigning(authority, 2);
  await using client = clientOf(cluster, authority);
  await using newcomer = await Newcomer.create();
  const token = await invite(client, authority);
  const identity = await newcomer.join(cluster.address(2), token);
  expect(identity).toMatchObject({ clusterId: 'test', nodeId: 3 });
  expect(readdirSync(newcomer.directory)).toEqual(expect.arrayContaining(['ca.pem', 'node.pem']));
  expect(statSync(join(newcomer.directory, 'node.pem')).mode & 0o777).toBe(0o600);
  const node = await newcomer.start(identity);
  await client.kv.put('key', 'value');
  await until('the new node follows', () => node.status().leader !== undefined || undefined);
  expect(node.status().counts['plainPeers']).toBe(0);
});

test('a token admits one node, which may repeat its request after a crash', async () => {
  using authority = new TestAuthority();
  await using cluster = await startSigning(authority, 1);
  await using client = clientOf(cluster, authority);
  await using first = await Newcomer.create();
  await using second = await Newcomer.create();
  const token = await invite(client, authority);
  const identity = await first.join(cluster.address(1), token);
  await expect(second.join(cluster.address(1), token)).rejects.toMatchObject({
    code: 'DENIED',
    message: expect.stringContaining('another node has joined with this token: each one needs its own'),
  });
  // The directory looks like this if the node crashes before it stores its identity.
  for (const name of ['identity.json', 'identity.copy.json']) rmSync(join(first.directory, name));
  writeFileSync(join(first.directory, 'joining'), `${identity.incarnation}\n`);
  expect(await first.join(cluster.address(1), token)).toMatchObject({ nodeId: identity.nodeId });
  expect((await client.members.list()).members).toHaveLength(2);
});

test('an invalid token changes nothing, and the error gives the reason', async () => {
  using authority = new TestAuthority();
  using other = new TestAuthority('other');
  await using cluster = await startSigning(authority, 1);
  await using client = clientOf(cluster, authority);
  await using newcomer = await Newcomer.create();
  const refusalOf = async (token: string): Promise<unknown> =>
    newcomer.join(cluster.address(1), token).catch(({ code, message }: StoreError) => `${code}: ${message}`);
  const revoked = await client.auth.invite(authority.pair.cert);
  if (revoked.kind === 'refused') throw new Error(revoked.message);
  await client.auth.revokeToken(revoked.id);
  const over = await invite(client, authority, 1_000);
  await until('the token is over', async () => (await client.auth.tokens()).length === 0 || undefined);
  const good = await invite(client, authority);

  expect(await refusalOf(good.slice(0, -1))).toContain('a truncated or modified token');
  expect(await refusalOf('kvt_abc')).toContain('no join token');
  expect(await refusalOf(revoked.token)).toContain('DENIED');
  expect(await refusalOf(over)).toContain(
    'the token has expired, was revoked, or belongs to another cluster',
  );
  expect(await refusalOf(await invite(client, other))).toContain(
    "the token is for a cluster whose CA differs from this node's",
  );
  expect((await client.members.list()).members).toHaveLength(1);
});

test.each([
  ['two thirds of its time', 300],
  ['its end', 400],
])('a node renews its certificate automatically after %s', async (_, daysAgo) => {
  using authority = new TestAuthority();
  await using cluster = await startSigning(authority, 2);
  await using client = clientOf(cluster, authority);
  await using newcomer = await Newcomer.create();
  const identity = await newcomer.join(cluster.address(1), await invite(client, authority));
  const old = authority.issue({
    identity: { kind: 'member', clusterId: 'test', nodeId: identity.nodeId },
    from: new Date(Date.now() - daysAgo * DAY_MS),
    days: 365,
  });
  writeFileSync(newcomer.file, `${old.cert}${old.key}`);
  const node = await newcomer.start(identity);
  await until('the new node follows', () => node.status().leader !== undefined || undefined);
  await until('the certificate is new', () => {
    const { validTo } = new X509Certificate(readFileSync(newcomer.file));
    return Date.parse(validTo) > Date.now() + 360 * DAY_MS || undefined;
  });
  await until('the alarm is over', () => node.status().alarms.length === 0 || undefined);
});

test('with RBAC, a join token admits a node and allows nothing else', async () => {
  using authority = new TestAuthority();
  await using cluster = await startSigning(authority, 1);
  await using anonymous = clientOf(cluster, authority);
  await anonymous.auth.addUser('root', { roles: ['admin'] });
  const root = await anonymous.auth.createToken('root');
  if (root.kind === 'refused') throw new Error(root.message);
  await anonymous.auth.setMode('on');
  await using client = clientOf(cluster, authority, root.token);
  const token = await invite(client, authority);
  await using holder = clientOf(cluster, authority, token);
  await expect(holder.kv.get('key')).rejects.toMatchObject({ code: 'DENIED' });
  await expect(holder.members.add('127.0.0.1:1')).rejects.toMatchObject({ code: 'DENIED' });
  await expect(holder.members.remove(1)).rejects.toMatchObject({ code: 'DENIED' });
  await using newcomer = await Newcomer.create();
  const node = await newcomer.start(await newcomer.join(cluster.address(1), token));
  await until('the new node follows', () => node.status().leader !== undefined || undefined);
});

test("if no node has the CA's key, the error names the flag", async () => {
  using authority = new TestAuthority();
  await using cluster = await createSecured(authority, 1);
  await cluster.startNode(1, { tls: authority.node(1, 'require') });
  await cluster.leader();
  await using client = clientOf(cluster, authority);
  await using newcomer = await Newcomer.create();
  await expect(newcomer.join(cluster.address(1), await invite(client, authority))).rejects.toMatchObject({
    code: 'CONFIG_INVALID',
    message: expect.stringContaining('no node has the key of the CA: start one with --ca-key'),
  });
});

test('a node does not start with the key of a CA that it does not trust', async () => {
  using authority = new TestAuthority();
  using other = new TestAuthority('other');
  await using cluster = await InProcessCluster.create(1);
  const tls = { ...authority.node(1, 'require'), caKey: other.keyFile() };
  await expect(cluster.startNode(1, { tls })).rejects.toThrow('belongs to no CA that this node trusts');
});

test('a node without TLS rejects a join token, and explains how to join without one', async () => {
  using authority = new TestAuthority();
  await using cluster = await InProcessCluster.start(1);
  await cluster.leader();
  await using client = connect(cluster.address(1));
  await using newcomer = await Newcomer.create();
  await expect(newcomer.join(cluster.address(1), await invite(client, authority))).rejects.toMatchObject({
    code: 'CONFIG_INVALID',
    message: expect.stringContaining('this node does not use TLS'),
    advice: expect.stringContaining('--token-file'),
  });
});
