import { createRequire } from 'node:module';
import { expect, test } from 'vitest';
import { isFree } from '../../../../cluster/ports.ts';
import { setUp } from '../../../client/fixture.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { until } from '../../../support/until.ts';
import { run, start } from '../../run-cli.ts';

/** A server that drains its requests on SIGTERM, and then exits with status 0. */
const SERVER = `
  const server = require('node:http').createServer((_, response) => response.end('hello'));
  server.listen(Number(process.argv[1]), '127.0.0.1');
  process.on('SIGTERM', () => server.close(() => process.exit(0)));
`;

test('a program in any language is registered while it runs, and drained before it stops', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const [port] = await freePorts(1);
  const events = client.registry.watch({ service: 'hello' });
  const words = ['run', '--service', 'hello', '--port', String(port), '--id', 'one', '--notice', '100ms'];
  const program = start([...words, '--', process.execPath, '-e', SERVER, String(port)], { endpoints });
  const { value } = await events.next();
  expect(value).toMatchObject({ kind: 'register', instance: { id: 'one', address: '127.0.0.1', port } });
  expect(await (await fetch(`http://127.0.0.1:${port}`)).text()).toBe('hello');
  program.process.kill('SIGTERM');
  expect((await events.next()).value).toMatchObject({ kind: 'draining' });
  expect((await events.next()).value).toMatchObject({ kind: 'deregister', reason: 'requested' });
  const stderr = `hello is registered at 127.0.0.1:${port}\n`;
  expect(await program.ended).toMatchObject({ status: 0, stdout: '', stderr });
});

test("kvorum run exits with the program's exit status, and deregisters the program", async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const [port] = await freePorts(1);
  const words = ['run', '--service', 'brief', '--port', String(port), '--', process.execPath, '-e'];
  const leaving = `${SERVER} server.on('request', () => setTimeout(() => process.exit(7), 10));`;
  const events = client.registry.watch({ service: 'brief' });
  const program = start([...words, leaving, String(port)], { endpoints });
  await events.next();
  await fetch(`http://127.0.0.1:${port}`);
  expect(await program.ended).toMatchObject({ status: 7 });
  expect(await client.registry.lookup('brief')).toEqual([]);
});

test('kvorum run --restart restarts a program, and the registry shows the restart count', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const [port] = await freePorts(1);
  const words = ['run', '--restart', '--service', 'brief', '--port', String(port), '--notice', '0', '--'];
  const leaving = `${SERVER} server.on('request', () => setTimeout(() => process.exit(7), 10));`;
  const events = client.registry.watch({ service: 'brief' });
  const program = start([...words, process.execPath, '-e', leaving, String(port)], { endpoints });
  expect((await events.next()).value).toMatchObject({ kind: 'register', instance: { meta: {} } });
  await fetch(`http://127.0.0.1:${port}`);
  for await (const { instance } of events) if (instance.meta['restarts'] === '1') break;
  program.process.kill('SIGTERM');
  expect(await program.ended).toMatchObject({ status: 0 });
  expect(program.stderr()).toContain('brief exited with status 7, and restarts in 0.5 s\n');
});

test('when a script exits or restarts, the server that it started is stopped first', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const [port = 0] = await freePorts(1);
  const file = `echo "script $$"; "${process.execPath}" -e "$1" ${port}; echo over`;
  const words = ['run', '--restart', '--service', 'script', '--port', String(port), '--notice', '0', '--'];
  const events = client.registry.watch({ service: 'script' });
  const program = start([...words, 'sh', '-c', file, 'sh', SERVER], { endpoints });
  await events.next();
  process.kill(Number(/script (\d+)/.exec(program.stdout())?.[1]), 'SIGKILL');
  for await (const { instance } of events) if (instance.meta['restarts'] === '1') break;
  expect(program.stderr()).not.toContain('another process is already using port');
  program.process.kill('SIGTERM');
  expect(await program.ended).toMatchObject({ status: 0 });
  expect(await isFree(port)).toBe(true);
});

test('a program is stopped when the `kvorum run` that runs it is killed', async () => {
  const { cluster } = await setUp(1);
  const [port = 0] = await freePorts(1);
  const words = ['run', '--service', 'left', '--port', String(port), '--', process.execPath, '-e', SERVER];
  const program = start([...words, String(port)], { endpoints: cluster.endpoints });
  await until('the start', () => program.stderr().includes('left is registered'));
  program.process.kill('SIGKILL');
  await until({ what: 'the free port', timeoutMs: 30_000 }, async () => (await isFree(port)) || undefined);
});

test('kvorum run warns if another process already uses the port', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const port = new URL(`http://${endpoints[0]}`).port;
  const events = client.registry.watch({ service: 'known' });
  const words = ['run', '--service', 'known', '--port', port, '--notice', '0', '--', 'sleep', '1000'];
  const program = start(words, { endpoints });
  expect((await events.next()).value).toMatchObject({ kind: 'register' });
  expect(program.stderr()).toContain(
    `another process is already using port ${port}, and may get the requests\n`,
  );
  program.process.kill('SIGTERM');
  await program.ended;
});

test('kvorum run does not register an unreachable program, and gives the reason', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const [port] = await freePorts(1);
  const words = ['run', '--service', 'inner', '--port', String(port), '--address', '127.0.0.2', '--'];
  const program = start([...words, process.execPath, '-e', SERVER, String(port)], { endpoints });
  await until('the reason', () =>
    program.stderr().includes(`inner gets no requests here: nothing is listening on 127.0.0.2:${port}\n`),
  );
  expect(await client.registry.lookup('inner')).toEqual([]);
  program.process.kill('SIGTERM');
  expect(await program.ended).toMatchObject({ status: 0 });
});

test('kvorum run reports that a program is not registered yet while the store is unavailable', async () => {
  const [port, store] = await freePorts(2);
  const words = ['run', '--service', 'early', '--port', String(port), '--', process.execPath, '-e'];
  const program = start([...words, SERVER, String(port)], { endpoints: [`127.0.0.1:${store}`] });
  const reason = `no node responds at 127.0.0.1:${store}: connection refused; endpoints from KVORUM_ENDPOINTS\n`;
  await until('the reason', () => program.stderr().includes(reason));
  expect(program.stderr()).toMatch(
    /^early is not registered yet, since the store is unavailable: register early/,
  );
  program.process.kill('SIGTERM');
  expect(await program.ended).toMatchObject({ status: 0 });
});

test('a second Ctrl-C kills a program that ignores the first', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const [port = 0] = await freePorts(1);
  const stubborn = `${SERVER} for (const name of ['SIGTERM', 'SIGINT']) process.removeAllListeners(name).on(name, () => {});`;
  const words = ['run', '--service', 'stubborn', '--port', String(port), '--notice', '0', '--'];
  const events = client.registry.watch({ service: 'stubborn' });
  const program = start([...words, process.execPath, '-e', stubborn, String(port)], { endpoints });
  await events.next();
  program.process.kill('SIGINT');
  expect((await events.next()).value).toMatchObject({ kind: 'draining' });
  program.process.kill('SIGINT');
  expect(await program.ended).toMatchObject({ status: 130 });
  await until('the end of the program', async () => ((await isFree(port)) ? true : undefined));
});

test('kvorum run rejects invalid arguments', async () => {
  const { cluster } = await setUp(1);
  const { endpoints } = cluster;
  const port = ['run', '--service', 'x', '--port', '70000', '--', 'true'];
  expect(await run(port, { endpoints })).toMatchObject({ status: 2 });
  const meta = ['run', '--service', 'x', '--port', '7000', '--meta', 'x', '--', 'sleep', '1000'];
  expect(await run(meta, { endpoints })).toMatchObject({ status: 2 });
  const some = [
    'run',
    '--service',
    'x',
    '--port',
    '7000',
    '--instances',
    '2',
    '--address',
    'a:1',
    '--',
    'true',
  ];
  const refused = await run(some, { endpoints });
  expect(refused).toMatchObject({ status: 2 });
  expect(refused.stderr).toContain('--address must have no port');
});

test.each([
  [137, ['sh', '-c', 'kill -KILL $$'], 'sh was terminated by SIGKILL\n'],
  [127, ['no-such-program'], 'error: no-such-program or its interpreter was not found (ENOENT)\n'],
  [126, [import.meta.dirname], /cannot be run: .*\(EACCES\)/],
])('kvorum run exits with status %i, as a shell would', async (expected, words, message) => {
  const { cluster } = await setUp(1);
  const { endpoints } = cluster;
  const [port] = await freePorts(1);
  const args = ['run', '--service', 'x', '--port', String(port), '--', ...words];
  const { status, stderr } = await run(args, { endpoints });
  expect(stderr).toMatch(message);
  expect(status).toBe(expected);
});

/** A gRPC server whose health service reports that it is serving. */
const GRPC_SERVER = `
  const grpc = require(${JSON.stringify(createRequire(import.meta.url).resolve('@grpc/grpc-js'))});
  const server = new grpc.Server();
  const same = (bytes) => bytes;
  server.register('/grpc.health.v1.Health/Check', (_, done) => done(null, Buffer.of(8, 1)), same, same, 'unary');
  server.bindAsync('127.0.0.1:' + process.argv[1], grpc.ServerCredentials.createInsecure(), () => {});
`;

test.each([[['--meta', 'protocol=grpc']], [[]]])(
  'a gRPC server with --health becomes ready: %j',
  async (meta) => {
    const { cluster, client } = await setUp(1);
    const [port] = await freePorts(1);
    const events = client.registry.watch({ service: 'rpc' });
    const words = ['run', '--service', 'rpc', '--port', String(port), '--health', '/', ...meta];
    start([...words, '--', process.execPath, '-e', GRPC_SERVER, String(port)], {
      endpoints: cluster.endpoints,
    });
    expect((await events.next()).value).toMatchObject({
      kind: 'register',
      instance: { port, status: 'passing' },
    });
    await events.return?.();
  },
);
