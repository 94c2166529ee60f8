/** Clients that use TLS and authentication, and the errors of rejected clients. */

import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import type { AddressInfo, Socket } from 'node:net';
import { join } from 'node:path';
import { createServer, type TlsOptions } from 'node:tls';
import { inspect } from 'node:util';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Client } from '../../../src/client/client.ts';
import type { ClientOptions } from '../../../src/client/options.ts';
import { hashPassword } from '../../../src/lib/passwords/password.ts';
import { createAuthority, issueCertificate } from '../../../src/lib/x509/issue-certificate.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { TestAuthority } from '../../node/test-authority.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { clientOf, isUnreachable, timeOutAfter } from '../fixture.ts';
import { startTlsProxy } from '../tls-proxy.ts';

const CA = createAuthority({ name: 'Test CA' });
const OTHER_CA = createAuthority({ name: 'Other CA' });
const member = issueCertificate(CA, { identity: { kind: 'member', clusterId: 'test', nodeId: 1 } });
const DAY_MS = 86_400_000;

async function startCluster(): Promise<InProcessCluster> {
  const cluster = await InProcessCluster.start(1);
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  await cluster.leader();
  return cluster;
}

/** Starts a cluster behind a TLS proxy, and returns the proxy's endpoint. */
async function startSecure(options: TlsOptions = member): Promise<string> {
  return startTlsProxy((await startCluster()).address(1), options);
}

/** Enables authorization in a cluster. The user `root` has the password `open` and the returned token. */
async function enableAuth(client: Client): Promise<string> {
  const auth = client.machine('kvorum-auth');
  const secret = randomBytes(32);
  const password = await hashPassword('open');
  await auth.command({ kind: 'put-user', name: 'root', roles: ['admin'], password, secret });
  const token = `kvt_${randomBytes(24).toString('base64url')}`;
  await auth.command({ kind: 'add-token', user: 'root', hash: createHash('sha256').update(token).digest() });
  await auth.command({ kind: 'set-mode', mode: 'on' });
  return token;
}

test('a client connects over TLS to a node whose member certificate names no host', async () => {
  const endpoint = await startSecure();
  const client = clientOf([endpoint], { tls: { ca: CA.cert } });
  await client.kv.put('a', '1');
  expect((await client.status(endpoint)).nodeId).toBe(1);
  expect((await client.kv.get('a', { from: 'any' }))?.text()).toBe('1');
});

test('a client finds the leader of a TLS cluster from any node', async () => {
  using authority = new TestAuthority();
  await using cluster = await InProcessCluster.create(3);
  await Promise.all([1, 2, 3].map((id) => cluster.startNode(id, { tls: authority.node(id, 'accept') })));
  await cluster.leader();
  for (const id of [1, 2, 3]) {
    const client = clientOf([cluster.address(id)], { tls: { ca: authority.pair.cert } });
    await client.kv.put('a', String(id));
    expect((await client.kv.get('a', { from: id }))?.text()).toBe(String(id));
    expect(await client.statusAll()).toMatchObject([{ status: {} }, { status: {} }, { status: {} }]);
    await client.close();
  }
});

test('a node that requires TLS rejects a plaintext client immediately', async () => {
  using authority = new TestAuthority();
  await using cluster = await InProcessCluster.create(1);
  await cluster.startNode(1, { tls: authority.node(1, 'require') });
  await expect(clientOf([cluster.address(1)]).kv.get('a')).rejects.toMatchObject({ code: 'NOT_ENCRYPTED' });
});

test('environment variables name the TLS files, and https:// enables TLS', async () => {
  const endpoint = await startSecure();
  const path = join(temporaryDirectory(), 'ca.pem');
  writeFileSync(path, CA.cert);
  vi.stubEnv('KVORUM_CA', path);
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(await clientOf([endpoint]).kv.put('a', '1')).toMatchObject({ version: 1 });
  vi.unstubAllEnvs();
  const publicOnly = clientOf([`https://${endpoint}`]).kv.get('a');
  await expect(publicOnly).rejects.toThrow('was signed by "Test CA", not by a trusted CA');
});

const hosts = ['127.0.0.1'];
const longAgo = { from: new Date(Date.now() - 10 * DAY_MS), days: 5 };
test.each<[string, TlsOptions, string]>([
  ['another CA', issueCertificate(OTHER_CA, { hosts }), 'was signed by "Other CA", not by "Test CA"'],
  ['another host', issueCertificate(CA, { hosts: ['a.example'] }), 'is not for 127.0.0.1, but for a.example'],
  ['the past', issueCertificate(CA, { hosts, ...longAgo }), 'expired on'],
  ['a user', issueCertificate(CA, { identity: { kind: 'user', name: 'ann' } }), 'is valid for a client'],
  [
    'another cluster',
    issueCertificate(CA, { identity: { kind: 'member', clusterId: 'prod', nodeId: 1 } }),
    'its certificate to prod',
  ],
])('a node with a certificate for %s is rejected immediately', async (_, options, reason) => {
  const endpoint = await startSecure(options);
  const failed = clientOf([endpoint], { tls: { ca: CA.cert } }).kv.put('a', '1');
  await expect(failed).rejects.toThrow(reason);
  await expect(failed).rejects.toMatchObject({
    code: expect.stringMatching(/^(CERTIFICATE_REFUSED|CLUSTER_MISMATCH)$/),
    outcome: 'not-applied',
  });
});

test('plaintext to a TLS port and TLS to a plaintext port both fail with advice', async () => {
  const cluster = await startCluster();
  const plain = cluster.address(1);
  await expect(clientOf([plain], { tls: true }).kv.get('a')).rejects.toMatchObject({
    code: 'CONFIG_INVALID',
    message: expect.stringContaining(`${plain}: this port does not use TLS`),
  });
  const secure = await startTlsProxy(plain, member);
  // The port closes the connection without a response, as a crashing node does.
  await expect(timeOutAfter(isUnreachable, [secure], ({ kv }) => kv.get('a'))).rejects.toMatchObject({
    code: 'UNREACHABLE',
    message: expect.stringContaining('this port may require TLS'),
  });
});

test('a client presents its certificate for mTLS, and reports a missing certificate', async () => {
  const endpoint = await startSecure({ ...member, ca: CA.cert, requestCert: true });
  const { cert, key } = issueCertificate(CA, { identity: { kind: 'user', name: 'ann' } });
  const ca = CA.cert;
  expect(await clientOf([endpoint], { tls: { ca, cert, key } }).kv.put('a', '1')).toMatchObject({
    version: 1,
  });
  await expect(clientOf([endpoint], { tls: { ca } }).kv.get('a')).rejects.toThrow(
    'requires a client certificate',
  );
});

test('a user without a role is denied also with a password, and served once a role is granted', async () => {
  const endpoint = (await startCluster()).address(1);
  const root = clientOf([endpoint], { token: await enableAuth(clientOf([endpoint])) });
  await root.auth.addUser('ann', { password: 'correct horse' });
  const ann = clientOf([endpoint], { user: 'ann', password: 'correct horse' });
  await expect(ann.kv.get('a')).rejects.toMatchObject({ code: 'DENIED', reason: 'no-role' });
  await root.auth.updateUser('ann', { roles: ['admin'] });
  await expect.poll(() => ann.kv.get('a')).toBeUndefined();
});

test('a client can authenticate with a token, a token file, or a password', async () => {
  const cluster = await startCluster();
  const endpoint = cluster.address(1);
  const token = await enableAuth(clientOf([endpoint]));
  const tokenFile = join(temporaryDirectory(), 'token');
  writeFileSync(tokenFile, `\ufeff${token}\r\n`, 'utf16le');
  const ways: readonly ClientOptions[] = [{ token }, { tokenFile }, { user: 'root', password: 'open' }];
  for (const way of ways) expect(await clientOf([endpoint], way).kv.put('a', '1')).toHaveProperty('version');
  const denied = (way: ClientOptions): Promise<unknown> => clientOf([endpoint], way).kv.get('a');
  await expect(denied({})).rejects.toMatchObject({
    code: 'DENIED',
    message: expect.stringMatching(/requires authentication$/),
    advice: expect.stringContaining('npx kvorum exec'),
  });
  await expect(denied({ token: token.slice(0, -1) })).rejects.toMatchObject({ code: 'DENIED' });
  await expect(denied({ user: 'root', password: 'shut' })).rejects.toMatchObject({
    code: 'DENIED',
    message: expect.stringContaining('the name or the password is wrong'),
  });
});

test('a client keeps retrying while a node cannot verify its token yet', async () => {
  await using cluster = await InProcessCluster.create(3);
  await cluster.startNode(1);
  const waiting = clientOf([cluster.address(1)], { token: 'kvt_new', timeoutMs: 1_000 }).kv.get('a');
  await expect(waiting).rejects.toMatchObject({ code: 'NO_LEADER' });
});

test('a client sends no token to a node with an untrusted certificate', async () => {
  let heard = '';
  const server = createServer(issueCertificate(OTHER_CA, { hosts }), (socket) => {
    socket.on('data', (data) => (heard += String(data))).on('error', () => undefined);
  });
  server.on('tlsClientError', () => undefined);
  onTestFinished(() => void server.close());
  let open = 0;
  server.on('connection', (socket: Socket) => {
    open++;
    socket.on('close', () => open--);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const endpoint = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const client = clientOf([endpoint], { tls: { ca: CA.cert }, token: 'kvt_secret' });
  await expect(client.kv.get('a')).rejects.toThrow('was signed by "Other CA"');
  await client.close();
  await until('the end of the connections', () => open === 0);
  expect(heard).toBe('');
});

test.each<[string, ClientOptions]>([
  ['a token', { tokenFile: `kvt_${'aB3-'.repeat(10)}` }],
  ['a token of others', { tokenFile: 'aB3/'.repeat(3) + 'aB3'.repeat(10) }],
  ['a key without its first line', { tls: { ca: CA.cert, cert: member.cert, key: 'aB3'.repeat(40) } }],
])('%s passed instead of a file path is not leaked in the error', (_, options) => {
  let error: unknown;
  try {
    clientOf(['127.0.0.1:1'], options);
  } catch (thrown) {
    error = thrown;
  }
  expect(error).toMatchObject({
    code: 'CONFIG_INVALID',
    advice: expect.stringContaining('path of that file'),
  });
  // Applications also log the cause.
  expect(inspect(error)).not.toContain('aB3');
});

test('certificates may be base64 strings, as Kubernetes shows them', async () => {
  const [ca, cert, key] = [CA.cert, member.cert, member.key].map((text) => btoa(text));
  await clientOf(['127.0.0.1:1'], { tls: { ca, cert, key } }).close();
});

test.each<[string, ClientOptions, string]>([
  ['two ways to log in', { token: 'a', user: 'b', password: 'c' }, 'specify only one of'],
  ['a user without a password', { user: 'b' }, 'must be used together'],
  ['a token of two words', { token: 'a b' }, 'token contains no valid token'],
  ['a token after a name', { token: 'KVORUM_TOKEN=kvt_a' }, 'contains more than a token'],
  ['a token in quotes', { token: '"kvt_a"' }, 'contains more than a token'],
  ['a missing file', { tokenFile: '/nowhere/token' }, 'cannot be read'],
  ['a certificate without its key', { tls: { cert: member.cert } }, 'without its private key'],
  ['half a key', { tls: { ca: CA.cert, cert: member.cert, key: 'MIGH\nAgEA' } }, 'neither the path'],
])('%s is rejected before the client connects', (_, options, reason) => {
  expect(() => clientOf(['127.0.0.1:1'], options)).toThrow(reason);
});
