/** A local cluster grows, is found from subdirectories, and ends with its directory. */

import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { LocalCluster } from '../../../cluster/local-cluster.ts';
import { connect } from '../../../src/client/client.ts';
import { run } from '../../cli/run-cli.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { isAlive, startInForeground } from './foreground.ts';
import { usePerTestCluster } from './per-test-cluster.ts';

const own = usePerTestCluster();
const { cluster, status } = own;

async function start(...flags: string[]): Promise<void> {
  expect(await cluster('start', '--detach', '--no-consul', '--port', own.port, ...flags)).toMatchObject({
    status: 0,
  });
}

const roles = async () => (await status()).nodes.map(({ member }) => member).join();

test('a cluster grows from 1 to 3 to 5 nodes, running or stopped, shrinks, and loses no write', async () => {
  await start('--nodes', '1');
  await using client = connect((await status()).endpoints, { timeoutMs: 120_000 });
  const writer = { count: 0, isFinished: false };
  const writing = (async () => {
    while (!writer.isFinished) await client.kv.put(`key/${writer.count++}`, '');
  })();
  await start('--nodes', '3');
  // A client that knows only the default endpoints must reach all three.
  expect(String((await status()).endpoints)).toBe(
    [0, 1, 2].map((offset) => `127.0.0.1:${Number(own.port) + offset}`).join(),
  );
  await cluster('add', '--learner');
  await cluster('stop');
  await start('--nodes', '5');
  writer.isFinished = true;
  await writing;
  expect(await roles()).toBe('voter,voter,voter,learner,voter');
  expect(await client.kv.count({ prefix: 'key/' })).toBe(writer.count);
  expect(await cluster('start', '--nodes', '3')).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('delete 4 5'),
  });
  expect((await cluster('delete', '4', '9', '--yes')).stderr).toContain("no node '9'");
  expect((await status()).nodes).toHaveLength(5);
  const leaving = (await status()).nodes.slice(3);
  expect(leaving.map(isAlive)).toEqual([true, true]);
  expect(await cluster('delete', '4', '5', '--yes')).toMatchObject({ status: 0 });
  expect((await client.members.list()).members.map(({ id }) => id)).toEqual([1, 2, 3]);
  expect(await roles()).toBe('voter,voter,voter');
  expect(leaving.map(isAlive)).toEqual([false, false]);
  expect(await client.kv.count({ prefix: 'key/' })).toBe(writer.count);
});

test('the next start finishes a growth that was interrupted after a member had been added', async () => {
  await start('--nodes', '1');
  // The new node's identity cannot be written, once the cluster has given it its id.
  writeFileSync(join(own.dir, 'n2'), '');
  expect((await cluster('start', '--nodes', '3')).status).not.toBe(0);
  rmSync(join(own.dir, 'n2'));
  expect(await roles()).toBe('voter,learner');
  await cluster('stop');
  await start();
  expect(await roles()).toBe('voter,voter,voter');
});

test('deleting the directory ends its processes, but not those of a later start', async () => {
  const first = await startInForeground(own, '--nodes', '1');
  const processes = LocalCluster.open({ path: own.dir }).parts.map(({ process }) => process.inspect());
  expect(processes.filter(isAlive)).toHaveLength(2);
  first.pause();
  rmSync(own.dir, { recursive: true, maxRetries: 5 });
  await start('--nodes', '1');
  await first.interrupt();
  await until('the first processes have exited', () => !processes.some(isAlive));
  expect((await status()).nodes.filter(isAlive)).toHaveLength(1);
});

test('a renamed directory keeps its processes, until it is deleted', async () => {
  const { ended } = await startInForeground(own, '--nodes', '1');
  const { nodes, endpoints } = await status();
  await using client = connect(endpoints, { timeoutMs: 60_000 });
  const moved = join(temporaryDirectory(), 'moved');
  renameSync(own.dir, moved);
  await client.kv.put('timer', '', { ttlMs: 1_500 });
  await until('several checks have passed', async () => (await client.kv.get('timer')) === undefined);
  expect(nodes.filter(isAlive)).toHaveLength(1);
  rmSync(moved, { recursive: true, maxRetries: 5 });
  expect(await ended).toEqual([0, null]);
  expect(existsSync(own.dir)).toBe(false);
});

test.each(['directory', 'segments'])('a node stops once the %s of its log is deleted', async (what) => {
  const local = await LocalCluster.create({ path: own.dir, size: 1, firstPort: Number(own.port) });
  await local.start();
  await using client = connect(local.endpoints, { timeoutMs: 60_000 });
  await client.kv.put('a', '');
  const log = join(local.directory.dataPath(1), 'log');
  for (const name of what === 'directory' ? ['.'] : readdirSync(log).filter((each) => each !== 'seal'))
    rmSync(join(log, name), { recursive: true, force: true, maxRetries: 5 });
  await until('the node has exited', () => local.living.length === 0);
  expect(local.processFor(1).exitReason.code).toBe('DISK_FAILED');
});

test("commands in a subdirectory use the project's cluster, and a start there warns", async () => {
  const [root, inner] = [own.dir, join(own.dir, 'src')];
  mkdirSync(inner);
  writeFileSync(join(root, 'package.json'), '{}');
  const words = ['cluster', 'start', '--nodes', '1', '--detach', '--no-consul', '--port', own.port];
  for (const cwd of [root, inner])
    onTestFinished(async () => {
      await run(['cluster', 'stop'], { cwd });
    });
  await run(words, { cwd: root });
  const stopped = await run(['cluster', 'stop'], { cwd: inner });
  expect(stopped).toMatchObject({ status: 0, stderr: expect.stringContaining(join(root, '.kvorum')) });
  expect((await run(words, { cwd: inner })).stderr).toContain("hides the project's cluster");
});
