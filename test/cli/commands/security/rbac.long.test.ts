/** A cluster whose users and roles are managed from the command line, and its callers with and without a login. */

import { once } from 'node:events';
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { InProcessCluster } from '../../../node/in-process-cluster.ts';
import { TestAuthority } from '../../../node/test-authority.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { type Ended, run, type RunOptions } from '../../run-cli.ts';

interface Shell {
  readonly cluster: InProcessCluster;
  readonly path: (name: string) => string;
  /** Runs a command with the logins of this shell. */
  readonly kvorum: (line: string, options?: RunOptions) => Promise<Ended>;
}

async function open(authority?: TestAuthority): Promise<Shell> {
  const cluster = await InProcessCluster.create(1);
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  await cluster.startNode(1, authority === undefined ? {} : { tls: authority.node(1, 'accept') });
  await cluster.leader();
  const directory = temporaryDirectory();
  const kvorum: Shell['kvorum'] = (line, options = {}) =>
    run(line.split(' '), { cwd: directory, ...options, env: { XDG_CONFIG_HOME: directory, ...options.env } });
  return { cluster, path: (name) => join(directory, name), kvorum };
}

test('a cluster gets an administrator, and an application that can do only what its role allows', async () => {
  const { cluster, path, kvorum } = await open();
  const endpoints = [cluster.address(1)];
  expect(await kvorum('auth status', { endpoints })).toMatchObject({ status: 0, stdout: 'off\n' });
  expect(await kvorum('auth enable', { endpoints })).toMatchObject({
    status: 6,
    stderr: expect.stringContaining('--role admin'),
  });
  writeFileSync(path('password'), '\ufeffopen sesame\r\n', 'utf16le');
  const enabled = await kvorum('auth enable --admin ann --password-file password', { endpoints });
  expect(enabled).toMatchObject({ status: 0, stderr: expect.stringContaining('npx kvorum login ann') });
  expect(await kvorum('get a', { endpoints })).toMatchObject({
    status: 5,
    stderr: expect.stringContaining('npx kvorum login'),
  });
  const status = await kvorum('status', { endpoints });
  expect(status).toMatchObject({ status: 5, stdout: expect.stringContaining(`${endpoints[0]}  refused`) });
  const joined = await kvorum(`node --join ${endpoints[0]} --address 127.0.0.1:1 --dir n2`);
  expect(joined).toMatchObject({
    stderr: expect.stringMatching(/npx kvorum member invite[^]*KVORUM_TOKEN_FILE/),
  });
  writeFileSync(path('join.token'), '');
  const empty = await kvorum(`node --join ${endpoints[0]} --port 1 --dir n2 --token-file join.token`);
  expect(empty).toMatchObject({ stderr: expect.stringMatching(/[^-]join.token contains no join token/) });
  expect(empty).toMatchObject({ stderr: expect.stringContaining('KVORUM_TOKEN_FILE') });

  const login = `login ann --endpoints ${endpoints[0]}`;
  const wrong = await kvorum(login, { input: 'open', env: { KVORUM_TOKEN: 'kvt_other' } });
  expect(wrong).toMatchObject({ status: 5, stderr: expect.stringContaining('password is wrong') });
  expect(await kvorum(login, { input: 'open sesame\n' })).toMatchObject({ status: 0, stdout: '' });
  expect(statSync(path('kvorum/logins.json')).mode & 0o777).toBe(0o600);

  const words = 'role add jobs --read kv:jobs/ --write kv:jobs/ --include service';
  expect(await kvorum(words)).toMatchObject({ status: 0 });
  expect(await kvorum(words)).toMatchObject({ status: 6, stderr: expect.stringContaining('--replace') });
  expect(await kvorum('role show jobs')).toMatchObject({
    stdout: 'MAY      THING\nread     kv:jobs/\nwrite    kv:jobs/\ninclude  service\n',
  });
  expect(await kvorum('user add worker --role jobs --no-password')).toMatchObject({ status: 0 });
  const { stdout: token } = await kvorum('token create worker --ttl 90d --label host-7');
  writeFileSync(path('token'), token);
  const worker = { endpoints, env: { KVORUM_TOKEN_FILE: path('token') } };
  expect(await kvorum('put jobs/1 x', worker)).toMatchObject({ status: 0 });
  expect(await kvorum('put config x', worker)).toMatchObject({
    status: 5,
    stderr: expect.stringContaining('worker may not write kv "config"'),
  });
  expect((await kvorum('user list')).stdout).toMatch(/^ann +admin +yes .*\nworker +jobs +no /m);
  const [{ id }] = JSON.parse((await kvorum('token list --json')).stdout).tokens;
  expect(await kvorum(`token revoke ${id}`)).toMatchObject({ status: 0 });
  expect(await kvorum('get jobs/1', worker)).toMatchObject({ status: 5 });
});

test('a login waits for a slow node as long as --timeout says', async () => {
  const { cluster, kvorum } = await open();
  const input = 'open sesame\n';
  await kvorum('auth enable --admin ann', { endpoints: [cluster.address(1)], input });
  const { hostname: host, port } = new URL(`http://${cluster.address(1)}`);
  // The first connection is delayed for longer than a login waits by default.
  const delaysMs = [10_500];
  const proxy = createServer((near) => {
    const forward = () => pipeline(near, connect({ host, port: Number(port) }), near, () => undefined);
    setTimeout(forward, delaysMs.pop());
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void proxy.close());
  await once(proxy, 'listening');
  const endpoints = [`127.0.0.1:${(proxy.address() as AddressInfo).port}`];
  expect(await kvorum('login ann --timeout 1m', { endpoints, input })).toMatchObject({ status: 0 });
});

test('a rejected change of a user explains the error, and changes nothing', async () => {
  const { cluster, kvorum } = await open();
  const options = { endpoints: [cluster.address(1)], input: 'open\n' };
  for (const line of ['user add ann --role admin', 'auth enable'])
    expect(await kvorum(line, options)).toMatchObject({ status: 0 });
  expect(await kvorum('login ann', options)).toMatchObject({ status: 0 });
  const before = await kvorum('user list --json');
  const refusals = [
    ['user add ann', 6, 'there is a user ann already'],
    ['user add bob --role boss', 1, 'there is no role boss'],
    ['user add b/b --no-password', 2, 'name'],
    ['user password bob', 1, 'there is no user bob'],
    ['user grant ann boss', 1, 'there is no role boss'],
    ['user revoke ann admin', 6, 'without an administrator'],
    ['user disable ann', 6, 'without an administrator'],
    ['user delete bob', 1, 'there is no user bob'],
    ['role add service --read kv', 6, 'service'],
    ['role add mine --read orders', 2, 'kv:orders/'],
    ['role add mine', 2, '--read'],
    ['role delete mine', 1, 'there is no role mine'],
    ['token create bob', 1, 'there is no user bob'],
    ['token revoke 7', 1, 'there is no token 7'],
  ] as const;
  for (const [line, status, message] of refusals)
    expect([line, await kvorum(line, { input: 'x\n' })]).toMatchObject([
      line,
      { status, stdout: '', stderr: expect.stringContaining(message) },
    ]);
  expect(await kvorum('user list --json')).toEqual(before);
});

test('a login stores the CA, and logins to several clusters are saved separately', async () => {
  using authority = new TestAuthority();
  const one = await open(authority);
  const other = await open();
  writeFileSync(one.path('ca.pem'), authority.pair.cert);
  const [secure = '', plain = ''] = [one, other].map(({ cluster }) => cluster.address(1));
  const { kvorum } = one;
  for (const [endpoint, more] of [
    [plain, ''],
    [secure, ' --ca ca.pem'],
  ]) {
    const at = `--endpoints ${endpoint}${more}`;
    const input = 'open\n';
    expect(await kvorum(`auth enable --admin ann ${at}`, { input })).toMatchObject({ status: 0 });
    expect(await kvorum(`login ann ${at}`, { input })).toMatchObject({ status: 0 });
    expect(await kvorum(`put where ${endpoint}`)).toMatchObject({ status: 0 });
  }
  expect(readFileSync(one.path('kvorum/logins.json'), 'utf8')).toContain('BEGIN CERTIFICATE');
  expect((await kvorum('get where')).stdout).toBe(secure);
  expect((await kvorum(`get where --endpoints ${plain}`)).stdout).toBe(plain);
  expect(await kvorum('logout')).toMatchObject({ status: 0, stderr: expect.stringContaining(secure) });
  expect((await kvorum('get where')).stdout).toBe(plain);
  expect(await kvorum('backup save all.backup')).toMatchObject({ status: 0 });
  await kvorum('logout');
  expect(await kvorum('logout')).toMatchObject({ status: 1 });
});

test('in observe mode, the callers that would be rejected are listed', async () => {
  const { cluster, kvorum } = await open();
  const endpoints = [cluster.address(1)];
  await cluster.untilNumbered();
  expect((await kvorum('auth observe', { endpoints })).stdout).toBe('');
  expect(await kvorum('put a 1', { endpoints })).toMatchObject({ status: 0 });
  expect((await kvorum('auth observe', { endpoints })).stdout).toMatch(
    /^USER .*\nanonymous  127\.0\.0\.1 .* may not write kv "a".*\n$/,
  );
});
