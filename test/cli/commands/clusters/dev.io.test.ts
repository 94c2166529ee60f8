import { spawn } from 'node:child_process';
import {
  cpSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { connectLocal } from '../../../../cluster/connect-local.ts';
import { readText } from '../../../../cluster/json-file.ts';
import { LocalCluster } from '../../../../cluster/local-cluster.ts';
import { findFreeBlock } from '../../../../cluster/ports.ts';
import { SupervisorProcess } from '../../../../cluster/supervisor-process.ts';
import { present } from '../../../../src/lib/base/assert.ts';
import { acquireDirectoryLock } from '../../../../src/node/storage/directory-lock.ts';
import { readIdentity } from '../../../../src/node/storage/identity.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { clusterPort } from '../../../support/worker-ports.ts';
import { killParent } from '../../kill-parent.ts';
import { PROGRAM, run, type Running, start, startNode } from '../../run-cli.ts';

/** Arguments of `node` that increment a counter through `connect()` without options, and print it. */
const COUNT = [
  '--input-type=module',
  '--eval',
  `import { connect } from '${pathToFileURL(join(PROGRAM, '../index.js')).href}';
  const client = connect();
  const count = Number((await client.kv.get('count'))?.text() ?? 0) + 1;
  await client.kv.put('count', String(count));
  console.log('count', count);
  await client.close();`,
];
const IDLE = [
  '--',
  process.execPath,
  '--eval',
  'console.log("pid", process.pid); setInterval(() => {}, 1000)',
];

interface Project {
  readonly cwd: string;
  readonly port: number;
  readonly dev: (...words: string[]) => Running;
  readonly cluster: () => LocalCluster;
}

async function createProject(sharedPort?: number): Promise<Project> {
  const cwd = temporaryDirectory();
  const port = sharedPort ?? present(await findFreeBlock(clusterPort(), 3), 'three ports are free');
  const cluster = (): LocalCluster => LocalCluster.open({ path: join(cwd, '.kvorum') });
  onTestFinished(async () => {
    await new SupervisorProcess(cluster()).endRun();
    await cluster().killAll();
  });
  const dev = (...words: string[]): Running =>
    start(['dev', '--port', String(port), '--dashboard-port', '0', ...words], { cwd });
  return { cwd, port, dev, cluster };
}

const pidOf = async (dev: Running): Promise<number> =>
  Number(await until('the command', () => /^pid (\d+)\n/m.exec(dev.stdout())?.[1]));

test('`dev` serves a node and the dashboard, which the project finds, and Ctrl-C stops everything', async () => {
  const { cwd, port, dev, cluster } = await createProject();
  const running = dev('--json', ...IDLE);
  const pid = await pidOf(running);
  const ready = JSON.parse(running.stdout().split('\n')[0] ?? '');
  expect(ready.endpoints).toEqual([`127.0.0.1:${port}`]);
  expect((await fetch(ready.dashboard)).status).toBe(200);
  // Without this file, the next two would try the default ports.
  expect(existsSync(join(cwd, '.kvorum/endpoints'))).toBe(true);
  expect((await startNode(COUNT, { cwd }).ended).stdout).toBe('count 1\n');
  expect((await run(['get', 'count'], { cwd })).stdout.trim()).toBe('1');
  const inner = join(cwd, 'src', 'routes');
  mkdirSync(inner, { recursive: true });
  writeFileSync(join(cwd, 'package.json'), '{}');
  expect((await run(['get', 'count'], { cwd: inner })).stdout.trim()).toBe('1');
  // A second one uses the same node, and leaves it running.
  expect((await dev('--', process.execPath, ...COUNT).ended).stdout).toContain('count 2\n');
  expect(cluster().living).toEqual([1]);

  running.process.kill('SIGINT');
  expect(await running.ended).toMatchObject({ status: 0 });
  expect(() => process.kill(pid, 0)).toThrow('ESRCH');
  expect(cluster().isUp).toBe(false);
  expect(existsSync(join(cwd, '.kvorum/endpoints'))).toBe(false);
  expect((await dev('--', process.execPath, ...COUNT).ended).stdout).toContain('count 3\n');
});

test('`dev` stops with its command, and returns its exit status', async () => {
  const { dev, cluster } = await createProject();
  expect(await dev('--', 'sh', '-c', 'exit 9').ended).toMatchObject({ status: 9 });
  expect(await dev('--', './missing').ended).toMatchObject({ status: 127 });
  expect(cluster().isUp).toBe(false);
});

test('`dev` takes over the node of one that was killed, and `cluster stop` ends it', async () => {
  const { cwd, dev, cluster } = await createProject();
  const killed = dev(...IDLE);
  await pidOf(killed);
  await killParent(killed);
  // The output closes only once the command has exited too.
  await killed.ended;
  expect(await dev('--', 'true').ended).toMatchObject({ status: 0 });
  expect(cluster().isUp).toBe(false);

  const running = dev(...IDLE);
  const pid = await pidOf(running);
  await run(['cluster', 'stop'], { cwd });
  expect(await running.ended).toMatchObject({ status: 0 });
  expect(() => process.kill(pid, 0)).toThrow('ESRCH');
});

test('`cluster start --nodes 1` starts a single node, and keeps the next two ports free', async () => {
  const { cwd, port, cluster } = await createProject();
  const words = ['cluster', 'start', '--nodes', '1', '--port', String(port), '--no-consul', '--detach'];
  expect(await run(words, { cwd })).toMatchObject({ status: 0, stdout: `127.0.0.1:${port}\n` });
  expect(await run(['cluster', 'status'], { cwd })).toMatchObject({ status: 0 });
  expect(await cluster().freePort()).toBeGreaterThanOrEqual(port + 3);
});

const copy = (from: string, to: string): void =>
  cpSync(from, to, { recursive: true, filter: (path) => !lstatSync(path).isSocket() });

test('the project finds a cluster from `cluster start` once `dev` has used it, until it stops', async () => {
  const { cwd, port, dev } = await createProject();
  await run(['cluster', 'start', '--nodes', '1', '--port', String(port), '--no-consul', '--detach'], { cwd });
  const file = join(cwd, '.kvorum', 'endpoints');
  expect((await dev('--', 'cat', file).ended).stdout).toBe(`127.0.0.1:${port}\n`);
  expect(existsSync(file)).toBe(true);
  await run(['cluster', 'stop'], { cwd });
  expect(existsSync(file)).toBe(false);
});

test('the project follows its cluster when nodes are added and deleted', async () => {
  const { cwd, dev, cluster } = await createProject();
  await pidOf(dev(...IDLE));
  for (const words of [['add'], ['delete', '1', '--yes']]) {
    expect(await run(['cluster', ...words], { cwd })).toMatchObject({ status: 0 });
    expect(readFileSync(join(cwd, '.kvorum', 'endpoints'), 'utf8')).toBe(`${cluster().endpoints.join()}\n`);
  }
  expect(await run(['put', 'a', '1'], { cwd })).toMatchObject({ status: 0 });
});

test('the endpoints of a killed `dev` never lead to another project that has taken its port', async () => {
  const [killed, other] = [await createProject(), await createProject()];
  const { cwd, port } = killed;
  const running = killed.dev(...IDLE);
  await pidOf(running);
  await killParent(running);
  await running.ended;
  await killed.cluster().killAll();
  expect((await run(['get', 'count', '--timeout', '200ms'], { cwd })).stderr).toContain(
    '`npx kvorum dev` starts it',
  );
  await pidOf(start(['dev', '--port', String(port), '--dashboard-port', '0', ...IDLE], { cwd: other.cwd }));
  expect(other.cluster().endpoints).toEqual(killed.cluster().endpoints);

  const refusal = "does not belong to this project's cluster";
  expect((await startNode(COUNT, { cwd }).ended).stderr).toContain(refusal);
  const script = ['--', process.execPath, ...COUNT];
  const commands = [
    ['put', 'count', '7'],
    ['status'],
    ['shell'],
    ['exec', ...script],
    ['run', '--service', 'count', '--port', String(other.port), ...script],
    ['login', 'ann', '--password-file', '-'],
  ];
  for (const words of commands) {
    const { status, stdout, stderr } = await run(words, { cwd, input: 'put count 7\n' });
    expect({ words, status, output: stdout + stderr }).toMatchObject({
      words,
      status: 3,
      output: expect.stringMatching(/does not belong to this project's cluster.*CLUSTER_MISMATCH/),
    });
  }
  const env = { KVORUM_ENDPOINTS: `127.0.0.1:${port}` };
  expect((await startNode(COUNT, { cwd, env }).ended).stdout).toBe('count 1\n');
  expect(await countIn(killed)).toBe('count 1\n');
});

test('`run` and `watch` stop when another project takes the port of their `dev`', async () => {
  const [first, other] = [await createProject(), await createProject()];
  const { cwd, port } = first;
  const dev = first.dev(...IDLE);
  await pidOf(dev);
  const flags = ['--restart', '--service', 'idle', '--port', String(port + 2), '--notice', '0s'];
  const server = `console.log('pid', process.pid); net.createServer((socket) => socket.destroy()).listen(process.env.PORT, '127.0.0.1')`;
  const running = start(
    ['run', ...flags, '--address', '127.0.0.1', '--', process.execPath, '--eval', server],
    { cwd },
  );
  const watch = start(['watch', 'count', '--from-rev', '1'], { cwd });
  await pidOf(running);
  await run(['put', 'count', '7'], { cwd });
  await until('the event', () => watch.stdout().includes('7'));
  await until('the instance', async () => (await run(['service', 'list'], { cwd })).stdout.includes('idle'));
  dev.process.kill('SIGINT');
  await dev.ended;
  await pidOf(start(['dev', '--port', String(port), '--dashboard-port', '0', ...IDLE], { cwd: other.cwd }));
  for (const { status, stderr } of [await running.ended, await watch.ended]) {
    expect({ status, stderr }).toEqual({ status: 3, stderr: expect.stringContaining('does not belong') });
    expect(stderr).not.toContain('recovered or restored');
  }
  expect(running.stdout().match(/^pid /gm)).toHaveLength(1);
});

test('a copy of a running project has its own node, and a subdirectory uses that of its project', async () => {
  const [original, copied] = [await createProject(), await createProject()];
  writeFileSync(join(original.cwd, 'package.json'), '{}');
  await pidOf(original.dev(...IDLE));
  const inner = join(original.cwd, 'src');
  mkdirSync(inner);
  const count = ['--', process.execPath, ...COUNT];
  const inSubdirectory = async (): Promise<string> =>
    (await run(['dev', '--port', String(original.port), '--dashboard-port', '0', ...count], { cwd: inner }))
      .stdout;
  expect(await inSubdirectory()).toBe('count 1\n');
  expect(existsSync(join(inner, '.kvorum'))).toBe(false);

  copy(original.cwd, copied.cwd);
  expect((await startNode(COUNT, { cwd: copied.cwd }).ended).stderr).toContain('is a copy of');
  expect(await run(['get', 'count'], { cwd: copied.cwd })).toMatchObject({ status: 2 });
  await run(['cluster', 'stop'], { cwd: copied.cwd });
  expect(original.cluster().living).toEqual([1]);
  for (const expected of [2, 3]) {
    const { stdout, stderr } = await copied.dev(...count).ended;
    expect({ stdout, stderr }).toEqual({ stdout: `count ${expected}\n`, stderr });
  }
  expect(await inSubdirectory()).toBe('count 2\n');
});

test('a copy of a running cluster of several nodes does not start', async () => {
  const [original, copied] = [await createProject(), await createProject()];
  await run(['cluster', 'start', '--port', String(original.port), '--no-consul', '--detach'], {
    cwd: original.cwd,
  });
  copy(original.cwd, copied.cwd);
  const refused = { status: 2, stderr: expect.stringContaining('a copy of a running cluster') };
  expect(await copied.dev('--', 'true').ended).toMatchObject(refused);
});

const countIn = async ({ dev }: Project): Promise<string> =>
  (await dev('--', process.execPath, ...COUNT).ended).stdout;

test('a copy of a stopped cluster becomes a cluster of its own, with the same data', async () => {
  const original = await createProject();
  const copied = await createProject(original.port);
  const startIn = async ({ cwd }: Project): Promise<{ clusterId: string }> => {
    const flags = ['--port', String(original.port), '--no-consul', '--detach', '--json'];
    const started = await run(['cluster', 'start', ...flags], { cwd });
    expect(started).toMatchObject({ status: 0 });
    return JSON.parse(started.stdout);
  };
  const { clusterId } = await startIn(original);
  expect(await countIn(original)).toBe('count 1\n');
  await run(['cluster', 'stop'], { cwd: original.cwd });
  copy(original.cwd, copied.cwd);
  expect(await startIn(original)).toMatchObject({ clusterId });

  const refused = { status: 2, stderr: expect.stringContaining('is a copy of') };
  expect(await run(['cluster', 'restart', '3'], { cwd: copied.cwd })).toMatchObject(refused);
  const lookup = `import('${import.meta.resolve('../../../../src/client/target/resolve-target.ts')}')
    .then((module) => module.resolveTarget({ env: {} }))`;
  expect((await startNode(['--eval', lookup], { cwd: copied.cwd }).ended).stderr).toContain('is a copy of');
  // As if `kvorum node` ran on one of the copied directories.
  const { directory } = copied.cluster();
  const lock = await acquireDirectoryLock(directory.dataPath(3));
  await expect(copied.cluster().claim()).rejects.toMatchObject({ code: 'DIRECTORY_LOCKED' });
  await lock.release();
  expect(await readIdentity(directory.dataPath(1))).toMatchObject({ clusterId });

  expect(await startIn(copied)).not.toMatchObject({ clusterId });
  for (const expected of [2, 3]) expect(await countIn(copied)).toBe(`count ${expected}\n`);
  expect(await countIn(original)).toBe('count 2\n');
  for (const { cluster } of [original, copied]) {
    await using client = connectLocal(cluster(), 60_000);
    const addresses = async () => (await client.members.list()).members.map(({ address }) => address).join();
    await until('its own members', async () => (await addresses()) === cluster().endpoints.join());
  }
});

test('a moved or copied project keeps its data and runs its own `--machine`, and only a move keeps the cluster ID', async () => {
  const [first, moved] = [await createProject(), await createProject()];
  const module = `import { command, defineMachine } from '${pathToFileURL(join(PROGRAM, '../index.js')).href}';
    const commands = { run: command({ fields: {}, apply: () => ({ result: 0 }) }) };
    export const idle = defineMachine({ name: 'idle', commands, queries: {} });`;
  writeFileSync(join(first.cwd, 'idle.mjs'), module);
  const count = ['--', process.execPath, ...COUNT];
  expect(await first.dev('--machine', 'idle.mjs', ...count).ended).toMatchObject({ stdout: 'count 1\n' });
  const { clusterId } = first.cluster();
  renameSync(first.cwd, moved.cwd);
  // This copy even has the path that the original had.
  copy(moved.cwd, first.cwd);
  for (const { cwd, dev, cluster } of [moved, first]) {
    expect(await dev(...count).ended).toMatchObject({ stdout: 'count 2\n' });
    expect(cluster().nodeFlags).toContain(`--machine=${join(cwd, 'idle.mjs')}`);
    expect(cluster().clusterId === clusterId).toBe(cwd === moved.cwd);
  }
  const incomplete = await createProject();
  copy(moved.cwd, incomplete.cwd);
  const missing = join(incomplete.cwd, 'idle.mjs');
  rmSync(missing);
  expect(await incomplete.dev(...count).ended).toMatchObject({
    status: 3,
    stderr: expect.stringContaining(missing),
  });
});

test('a second `dev` may repeat the `--machine` of the running node, but not name another', async () => {
  const { cwd, dev } = await createProject();
  const module = `import { defineMachine } from '${pathToFileURL(join(PROGRAM, '../index.js')).href}';
    export const idle = defineMachine({ name: 'idle', commands: {}, queries: {} });`;
  writeFileSync(join(cwd, 'idle.mjs'), module);
  await pidOf(dev('--machine', 'idle.mjs', ...IDLE));
  expect(await dev('--machine', 'idle.mjs', '--', 'true').ended).toMatchObject({ status: 0 });
  expect(await dev('--machine', 'other.mjs', '--', 'true').ended).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('--machine has no effect'),
  });
});

test('`--machine` is remembered only if the node starts with it', async () => {
  const { cwd, dev, cluster } = await createProject();
  writeFileSync(join(cwd, 'broken.mjs'), 'export const counter = ;');
  expect(await dev('--machine', 'broken.mjs', '--', 'true').ended).toMatchObject({ status: 3 });
  expect(await dev('--', 'true').ended).toMatchObject({ status: 0 });
  expect(cluster().nodeFlags).toEqual(['--election-ms=300']);
});

test.each(['dev', 'up'])('`%s` exits gracefully when its terminal closes', async (name) => {
  const cwd = temporaryDirectory();
  const port = await findFreeBlock(clusterPort(), 3);
  writeFileSync(join(cwd, 'kvorum.yaml'), `cluster-id: test\nhosts: [127.0.0.1:${port}]`);
  const words = name === 'dev' ? `dev --port ${port} --dashboard-port 0` : 'up';
  // Like an interactive shell, this one passes the hangup on. It then records the exit status.
  const line = `"$NODE" "$PROGRAM" ${words} </dev/tty & trap 'kill -HUP $!' HUP; wait; wait $!; echo $? >status`;
  const env = { ...process.env, SHELL: '/bin/sh', NODE: process.execPath, PROGRAM };
  const terminal = spawn('script', ['-qc', line, '/dev/null'], { cwd, env });
  onTestFinished(() => void terminal.kill('SIGKILL'));
  let output = '';
  terminal.stdout.on('data', (text) => (output += text));
  await until('the node', () => /is ready|role=leader/.test(output));
  terminal.kill('SIGKILL');
  expect(await until('the exit', () => readText(join(cwd, 'status')) || undefined)).toBe('0\n');
});

test('`run` refuses a PORT that would override its port', async () => {
  const { port, dev } = await createProject();
  const words = ['run', '--service', 'app', '--port', String(port + 1), '--', 'true'];
  const withPort = async (value: number): Promise<string> =>
    (await dev('--', 'env', `PORT=${value}`, process.execPath, PROGRAM, ...words).ended).stderr;
  expect(await withPort(port + 2)).toContain(`error: PORT=${port + 2}`);
  expect(await withPort(port + 1)).not.toContain('PORT=');
});
