import { expect, test, vi } from 'vitest';
import { connect } from '../../../../src/client/client.ts';
import { isIdTaken } from '../../../../src/service/registry/is-id-taken.ts';
import { setUp } from '../../../client/fixture.ts';
import { InProcessCluster } from '../../../node/in-process-cluster.ts';
import { until } from '../../../support/until.ts';
import { runAtTerminal } from '../../at-terminal.ts';
import { run, start } from '../../run-cli.ts';

test('a service is registered, listed, kept alive and deregistered', async () => {
  const { cluster } = await setUp(1);
  const { endpoints } = cluster;
  const register = [
    'service',
    'register',
    'api',
    '10.0.0.7:80',
    '--id',
    'one',
    '--tag',
    'v2',
    '--meta',
    'zone=a',
  ];
  expect(await run(register, { endpoints })).toEqual({ status: 0, stdout: 'one\n', stderr: '' });
  expect((await run(['service', 'list'], { endpoints })).stdout).toBe(
    'SERVICE  PASSING  CRITICAL  TAGS\napi      1        0         v2\n',
  );
  expect((await run(['service', 'list', 'api', '--passing'], { endpoints })).stdout).toBe(
    'ID   ADDRESS      STATUS   TAGS  META\none  10.0.0.7:80  passing  v2    zone=a\n',
  );
  expect(await run(['service', 'list', 'api', '--tag', 'v1'], { endpoints })).toMatchObject({ status: 1 });
  expect(await run(['service', 'heartbeat', 'api', 'one'], { endpoints })).toMatchObject({ status: 0 });
  expect(await run(['service', 'deregister', 'api', 'one'], { endpoints })).toMatchObject({ status: 0 });
  expect(await run(['service', 'heartbeat', 'api', 'one'], { endpoints })).toMatchObject({ status: 1 });
  expect(await run(['service', 'deregister', 'api', 'one'], { endpoints })).toMatchObject({ status: 1 });
});

test('register --keep exits on SIGTERM, and does not remove a newer registration', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const keep = (address: string): ReturnType<typeof start> =>
    start(['service', 'register', 'api', address, '--id', 'one', '--ttl', '1s', '--keep'], { endpoints });
  const one = keep('10.0.0.1:80');
  await until('the first registration', () => one.stderr().includes('until Ctrl-C'));
  const two = keep('10.0.0.2:80');
  await until('the news for the first', () =>
    one.stderr().includes('another process has registered api/one'),
  );
  one.process.kill('SIGTERM');
  expect(await one.ended).toMatchObject({ status: 0, stdout: 'one\n' });
  expect(await client.registry.lookup('api')).toMatchObject([{ address: '10.0.0.2' }]);
  two.process.kill('SIGTERM');
  expect(await two.ended).toMatchObject({ status: 0 });
  expect(await client.registry.lookup('api')).toEqual([]);
});

test.for(['SIGTERM', 'SIGKILL'] as const)(
  'register --keep takes its registration back after %s has ended the process that replaced it',
  async (signal) => {
    await using cluster = await InProcessCluster.start(1);
    const { endpoints } = cluster;
    await using client = connect(endpoints);
    await cluster.leader();
    const keep = (address: string): ReturnType<typeof start> =>
      start(['service', 'add', 'api', address, '--id', 'one', '--ttl', '1s', '--keep'], { endpoints });
    const one = keep('127.0.0.1:80');
    await until('the first registration', () => one.stderr().includes('until Ctrl-C'));
    const two = keep('127.0.0.1:81');
    await until('the news for the first', () => one.stderr().includes('waiting until it is gone'));
    two.process.kill(signal);
    await two.ended;
    await until('the first again', async () => (await client.registry.lookup('api'))[0]?.port === 80);
    one.process.kill('SIGTERM');
    expect(await one.ended).toMatchObject({ status: 0, stdout: 'one\n' });
    expect(await client.registry.lookup('api')).toEqual([]);
  },
);

test('register --keep takes its registration back once its successor is critical', async () => {
  await using cluster = await InProcessCluster.start(1);
  const { endpoints } = cluster;
  await using client = connect(endpoints);
  await cluster.leader();
  const one = start(['service', 'add', 'api', '127.0.0.1:80', '--id', 'one', '--ttl', '1s', '--keep'], {
    endpoints,
  });
  await until('the first registration', () => one.stderr().includes('until Ctrl-C'));
  await using successor = await client.registry.register({
    service: 'api',
    id: 'one',
    address: '127.0.0.1',
    port: 81,
  });
  await successor.report('critical');
  await until('the first again', async () => (await client.registry.lookup('api'))[0]?.port === 80);
  one.process.kill('SIGTERM');
  expect(await one.ended).toMatchObject({ status: 0 });
});

test('register --keep exits on Ctrl-C, and a watch reports when the instance joins and leaves', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const watch = start(['service', 'watch', 'api'], { endpoints });
  await until('the watch', () => cluster.node(1).watches === 1);
  const keep = start(['service', 'register', 'api', '[::1]:80', '--id', 'one', '--keep'], { endpoints });
  await until('the registration', () => keep.stderr().includes('until Ctrl-C'));
  expect(await client.registry.lookup('api')).toMatchObject([{ address: '::1', port: 80 }]);
  keep.process.kill('SIGINT');
  expect(await keep.ended).toMatchObject({ stdout: 'one\n' });
  await until('both events', () => watch.stdout().includes('DEREGISTER'));
  watch.process.kill('SIGINT');
  const { status, stdout } = await watch.ended;
  expect(status).toBe(130);
  expect(stdout).toBe('REGISTER api/one rev=2 [::1]:80\nDEREGISTER api/one rev=3 [::1]:80 (requested)\n');
});

test('a user must confirm before an instance is removed or replaced, or the last one is drained', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const ask = (words: string, typed: string) =>
    runAtTerminal(['service', ...words.split(' ')], typed, { endpoints });
  await client.registry.registerOnce({ service: 'api', id: 'one', address: '10.0.0.1', port: 80 });
  const lost = 'api/one at 10.0.0.1:80 (passing)';
  const end = '; no instance of api will then accept requests';
  const results = await Promise.all([
    ask('delete api one', 'no\n'),
    ask('drain api one', ''),
    ask('add api 10.0.0.2:80 --id one', 'n\n'),
  ]);
  expect(results.map(({ status }) => status)).toEqual([1, 1, 1]);
  expect(results.map(({ stderr }) => stderr.split('\n', 1)[0]?.trim())).toEqual([
    `${lost}${end}`,
    `${lost}${end}`,
    lost,
  ]);
  // A process that re-registers at the same address loses nothing.
  expect(await ask('add api 10.0.0.1:80 --id one', '')).toMatchObject({ status: 0 });
  expect(await ask('drain api one', 'y\n')).toMatchObject({ status: 0 });
  const shown = await run(['service', 'show', 'api', 'one', '--json'], { endpoints });
  expect(JSON.parse(shown.stdout)).toMatchObject({ id: 'one', status: 'draining' });
  expect(await ask('rm api one', 'yes\n')).toMatchObject({ status: 0 });
  expect(await client.registry.lookup('api')).toEqual([]);
});

test('register --keep and the library warn once their token is refused', async () => {
  await using cluster = await InProcessCluster.start(1);
  await using client = connect(cluster.address(1));
  await client.auth.addUser('ada', { roles: ['admin'] });
  const created = await client.auth.createToken('ada');
  if (created.kind === 'refused') throw new Error(created.message);
  const { id, token } = created;
  const keep = start(['service', 'add', 'api', '127.0.0.1:80', '--ttl', '1s', '--keep'], {
    endpoints: [cluster.address(1)],
    env: { KVORUM_TOKEN: token },
  });
  await until('the registration', () => keep.stderr().includes('until Ctrl-C'));
  await using service = connect(cluster.address(1), { token });
  await service.registry.register({ service: 'revoked', address: '127.0.0.1', port: 80, ttlMs: 3_000 });
  using warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  await client.auth.revokeToken(id);
  await expect
    .poll(() => warn.mock.calls)
    .toEqual([[expect.stringContaining('token'), { code: 'KVORUM_HEARTBEAT_REFUSED' }]]);
  await expect.poll(keep.stderr).toMatch(/warning: heartbeats fail: .*token/);
  keep.process.kill('SIGTERM');
  await keep.ended;
});

test('a replaced process leaves its id to a successor that drains', async () => {
  const { registry } = (await setUp(1)).client;
  const instance = { service: 'api', id: 'one' };
  await registry.registerOnce({ ...instance, address: '127.0.0.1', port: 80, ttlMs: 3_600_000 });
  const taken: boolean[] = [];
  for (const status of ['passing', 'draining', 'critical'] as const) {
    await registry.heartbeat('api', 'one', { status });
    taken.push(await isIdTaken(registry, instance, { timeoutMs: 60_000 }));
  }
  expect(taken).toEqual([true, true, false]);
});

test('a drain outlasts an expired registration, until `drain --undo` ends it', async () => {
  const { cluster, client } = await setUp(1);
  const { registry } = client;
  const { endpoints } = cluster;
  const instance = { service: 'api', id: 'one', address: '127.0.0.1', port: 80, ttlMs: 3_600_000 };
  const registration = await registry.register(instance);
  const statusAfterExpiry = async (meanwhile?: () => Promise<unknown>) => {
    await run(['service', 'drain', 'api', 'one', '--yes'], { endpoints });
    await until('the expiry', async () => {
      cluster.timeMs += instance.ttlMs;
      await client.kv.put('time', '');
      return (await registry.lookup('api')).length === 0;
    });
    await meanwhile?.();
    await registration.sendHeartbeat();
    return (await registry.lookup('api'))[0]?.status;
  };
  const watch = start(['service', 'watch', 'api'], { endpoints });
  await until('the watch', () => cluster.node(1).watches === 1);
  expect(await statusAfterExpiry()).toBe('draining');
  await until('the return', () => /^REGISTER api\/one .* \(draining\)$/m.test(watch.stdout()));
  watch.process.kill('SIGINT');
  await watch.ended;
  const undo = async () =>
    expect(await run(['service', 'drain', 'api', 'one', '--undo'], { endpoints })).toMatchObject({
      status: 0,
    });
  expect(await statusAfterExpiry(undo)).toBe('passing');
});
