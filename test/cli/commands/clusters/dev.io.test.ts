import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { LocalCluster } from '../../../../cluster/local-cluster.ts';
import { findFreeBlock } from '../../../../cluster/ports.ts';
import { SupervisorProcess } from '../../../../cluster/supervisor-process.ts';
import { present } from '../../../../src/lib/base/assert.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { clusterPort } from '../../../support/worker-ports.ts';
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

async function createProject(): Promise<Project> {
  const cwd = temporaryDirectory();
  const port = present(await findFreeBlock(clusterPort(), 3), 'three ports are free');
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
  killed.process.kill('SIGKILL');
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
