import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { RawCaller, request } from '../../../apps/etcd/raw-caller.ts';
import { clientOf } from '../../../client/fixture.ts';
import { CA, writeCertificate } from '../../../lib/tls/certificate-files.ts';
import { InProcessCluster } from '../../../node/in-process-cluster.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { run, type RunOptions, start } from '../../run-cli.ts';

async function setUp() {
  const nodes = await InProcessCluster.start(1);
  onTestFinished(() => nodes[Symbol.asyncDispose]());
  const endpoints = [nodes.address(1)];
  return { cluster: { endpoints }, client: clientOf(endpoints) };
}

async function get(caller: RawCaller, name: string): Promise<string> {
  return (await caller.send('KV/Range', request('RangeRequest', { key: Buffer.from(name) }))).text;
}

async function serve(flags: readonly string[], options: RunOptions) {
  const server = start(['etcd', '--listen', '127.0.0.1:0', ...flags], options);
  const url = await until('its address', () => /reach the cluster at (\S+);/.exec(server.stdout())?.[1]);
  return { server, url };
}

test('kvorum etcd refuses TLS options that would have no effect, also from the environment', async () => {
  const endpoints = (await setUp()).cluster.endpoints;
  const [noCertificate, noCa] = await Promise.all([
    run(['etcd', '--listen', '127.0.0.1:0'], { endpoints, env: { KVORUM_ETCD_TLS_CLIENT_CA: 'ca.pem' } }),
    run(['etcd', '--listen', '127.0.0.1:0', '--client-cert-auth'], { endpoints }),
  ]);
  expect(noCertificate).toMatchObject({ status: 2, stderr: expect.stringContaining('needs --tls-cert') });
  expect(noCa).toMatchObject({ status: 2, stderr: expect.stringContaining('needs --tls-client-ca') });
});

test("a certificate acts as its user until it is revoked, with or without etcd's --client-cert-auth", async () => {
  const { cluster, client } = await setUp();
  const { auth } = client;
  await auth.addRole('a', { own: ['kv:a/'] });
  await auth.addRole('keys', { own: ['kv:a/', 'kv:b/'] });
  await auth.addUser('ann', { roles: ['a'] });
  await auth.addUser('boss', { roles: ['admin'] });
  await auth.addUser('etcd', { roles: ['keys', 'service', 'observer'] });
  const [own = '', boss] = (await Promise.all([auth.createToken('etcd'), auth.createToken('boss')])).map(
    (made) => (made.kind === 'token' ? made.token : ''),
  );
  await auth.setMode('on');
  const directory = temporaryDirectory();
  const { cert, key } = writeCertificate(directory, 'server', { hosts: ['127.0.0.1'] });
  writeFileSync(join(directory, 'ca.pem'), CA.cert);
  const flags = ['--tls-cert', cert, '--tls-key', key, '--tls-client-ca', join(directory, 'ca.pem')];
  const options = { endpoints: cluster.endpoints, env: { KVORUM_TOKEN: own } };
  const ann = writeCertificate(directory, 'ann', { identity: { kind: 'user', name: 'ann' } });
  const [mapped, plain] = await Promise.all([
    serve([...flags, '--client-cert-auth'], options),
    serve(flags, options),
  ]);
  const callerAt = (url: string, files = ann): RawCaller =>
    new RawCaller(url, { ca: CA.cert, cert: readFileSync(files.cert), key: readFileSync(files.key) });
  const [asAnn, withoutFlag] = [callerAt(mapped.url), callerAt(plain.url)];
  await until(
    'the first check',
    async () => (await get(asAnn, 'a/1')) + (await get(withoutFlag, 'a/1')) === '',
  );
  expect(await get(asAnn, 'b/1')).toBe('etcdserver: permission denied');
  expect(await get(withoutFlag, 'b/1')).toBe('etcdserver: permission denied');
  // The server gains no permission by acting for a user.
  const asBoss = callerAt(
    mapped.url,
    writeCertificate(directory, 'boss', { identity: { kind: 'user', name: 'boss' } }),
  );
  expect(await get(asBoss, 'a/1')).toContain('etcd cannot act on behalf of boss');
  await expect(
    clientOf(cluster.endpoints, { token: own, onBehalfOf: '*operator' }).kv.get('c'),
  ).rejects.toMatchObject({ code: 'DENIED' });

  await clientOf(cluster.endpoints, { token: boss }).auth.revokeCertificates('ann');
  await until('open connections to close', () => asAnn.session.destroyed && withoutFlag.session.destroyed);
  const later = [callerAt(mapped.url), callerAt(plain.url)];
  await until('new connections to close', () => later.every(({ session }) => session.destroyed));
});

test("etcd's procedure enables and disables authentication, unless that affects other clients", async () => {
  const { cluster, client } = await setUp();
  const { endpoints } = cluster;
  await client.kv.put('a', '1');
  const { url } = await serve([], { endpoints });
  const call = async (path: string, body: object = {}, authorization = ''): Promise<string> => {
    const init = { method: 'POST', body: JSON.stringify(body), headers: { authorization } };
    const reply = (await (await fetch(`${url}/v3/${path}`, init)).json()) as Record<string, string>;
    return reply['token'] ?? reply['message'] ?? 'ok';
  };
  const root = { name: 'root', password: 'secret' };
  await call('auth/user/add', root);
  expect(await call('auth/enable')).toBe('etcdserver: root user does not have root role');
  expect(await call('auth/user/grant', { user: 'root', role: 'root' })).toBe('ok');
  expect(await call('auth/role/add', { name: 'root' })).toBe('ok');
  expect(await call('auth/role/add', { name: 'root' })).toBe('etcdserver: role name already exists');
  expect(await call('auth/role/delete', { role: 'service' })).toContain('is the same in every store');
  expect(await call('auth/enable')).toContain('would lock out');
  await client.close();
  await until('authentication', async () => (await call('auth/enable')) === 'ok');
  const token = await call('auth/authenticate', root);
  expect(await call('kv/put', { key: 'YQ==' }, token)).toBe('ok');
  expect(await call('kv/put', { key: 'YQ==' })).toBe('etcdserver: user name is empty');
  expect(await call('auth/disable')).toBe('etcdserver: user name is empty');
  expect(await call('auth/user/delete', { name: 'root' }, token)).toBe('etcdserver: invalid auth management');
  expect([await call('cluster/member/list'), (await fetch(`${url}/health`)).status]).toEqual(['ok', 200]);

  const other = clientOf(endpoints, { token, name: 'billing' });
  await other.kv.get('a');
  expect(await call('auth/disable', {}, token)).toContain('also protects billing');
  await other.close();
  await until('no authentication', async () => (await call('auth/disable', {}, token)) === 'ok');
  const { auth } = clientOf(endpoints);
  expect((await auth.users()).map(({ name }) => name)).toEqual(['root']);
  await auth.setMode('on');
  expect(await call('auth/disable', {}, token)).not.toBe('ok');
});
