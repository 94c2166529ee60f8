/** A local cluster does not depend on the user, the environment or the executable of an earlier command. */

import { chmodSync, cpSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { connectLocal } from '../../../cluster/connect-local.ts';
import { LocalCluster } from '../../../cluster/local-cluster.ts';
import { supervisorLogPath } from '../../../cluster/supervisor-process.ts';
import { PROGRAM, runAsProcess, type RunOptions } from '../../cli/run-cli.ts';
import { isRoot, shell } from '../../support/shell.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { clusterPort } from '../../support/worker-ports.ts';

const NOBODY = 65_534;
const DONE = { status: 0 };

function createProject() {
  const cwd = temporaryDirectory();
  const path = join(cwd, '.kvorum');
  const cli = (line: string, options?: RunOptions) => runAsProcess(line.split(' '), { cwd, ...options });
  onTestFinished(async () => {
    await cli('cluster stop');
  });
  const start = `cluster start --nodes 1 --detach --port ${clusterPort()}`;
  return { cwd, path, cli, start, open: () => LocalCluster.open({ path }) };
}

test.runIf(isRoot())(
  "root only stops another user's cluster, which has a supervisor in root's directory",
  async () => {
    const { cwd, path, cli, start, open } = createProject();
    mkdirSync(path);
    for (const shared of [cwd, path]) chmodSync(shared, 0o777);
    expect(await cli(`${start} --no-consul`, { user: NOBODY })).toMatchObject(DONE);
    for (const line of ['cluster start', 'dev', 'cluster restart 1', 'cluster add']) {
      const command = `sudo -u '#${NOBODY}' ${process.execPath} ${PROGRAM} ${line}`;
      expect(await cli(line)).toMatchObject({ status: 5, stderr: expect.stringContaining(command) });
    }
    expect(await cli('cluster status', { user: NOBODY - 1 })).toMatchObject(DONE);
    await open().kill(1);
    await until('the restart', () => open().living.includes(1));
    expect(await cli('cluster stop')).toMatchObject(DONE);
    expect(statSync(join(path, 'run.json')).uid).toBe(NOBODY);
    expect(await cli(`${start} --no-consul`, { user: NOBODY })).toMatchObject(DONE);
  },
);

test("the environment's token applies only with authentication, and without an operator token", async () => {
  const { cwd, cli, start, open } = createProject();
  const env = { KVORUM_TOKEN: 'of-another-cluster', KVORUM_CA: join(cwd, 'missing.pem') };
  expect(await cli(start, { env })).toMatchObject({
    ...DONE,
    stderr: expect.not.stringContaining('not responding'),
  });
  await using early = connectLocal(open(), 10_000);
  await early.ready();
  await cli('auth enable --admin ann', { env: { KVORUM_PASSWORD: 'correct horse battery' } });
  const token = await until('the operator token', () => open().token);
  await expect.poll(() => early.auth.mode()).toBe('on');
  await expect.poll(() => early.kv.get('hello')).toBeDefined();
  expect(await cli('cluster status', { env })).toMatchObject(DONE);
  rmSync(join(open().directory.dataPath(1), 'operator-token'));
  expect(await cli('cluster add', { env: { KVORUM_TOKEN: token } })).toMatchObject(DONE);
});

test('a start restarts a crashed node if the Node.js of the supervisor was removed', async () => {
  const { cwd, path, cli, start, open } = createProject();
  const node = join(cwd, 'node');
  cpSync(process.execPath, node, { dereference: true });
  await shell(
    node,
    PROGRAM,
    ...start.replace('--nodes 1', '--nodes 3').split(' '),
    '--no-consul',
    `--dir=${path}`,
  );
  rmSync(node);
  await open().kill(1);
  await expect
    .poll(() => readFileSync(supervisorLogPath(path), 'utf8'))
    .toMatch(/not be started; .*node.* was removed/);
  await cli('cluster kill 2');
  expect(await cli('cluster start --no-consul')).toMatchObject(DONE);
  expect(open().living).toEqual([1, 3]);
});

test('a lock that fails prevents starts and membership changes, but no stop', async () => {
  const { path, cli, start, open } = createProject();
  await cli(`${start} --no-consul`);
  for (const name of ['command', 'stop', 'changes']) {
    rmSync(join(path, 'keeper', name), { recursive: true });
    writeFileSync(join(path, 'keeper', name), '');
  }
  for (const line of [start, 'cluster add'])
    expect((await cli(line)).stderr).toMatch(/locking .*EEXIST.*DISK_FAILED/);
  expect(await cli('cluster stop')).toMatchObject(DONE);
  expect(open().isUp).toBe(false);
});
