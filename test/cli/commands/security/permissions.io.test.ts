/** Errors about files that the user may not access. Each names the file and the remedy. */

import { spawnSync } from 'node:child_process';
import { chmodSync, chownSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { ClusterDirectory } from '../../../../cluster/cluster-file.ts';
import { writeJson } from '../../../../cluster/json-file.ts';
import { findFreeBlock } from '../../../../cluster/ports.ts';
import { present } from '../../../../src/lib/base/assert.ts';
import { identify } from '../../../../src/lib/platform/process-identity.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { clusterPort } from '../../../support/worker-ports.ts';
import { PROGRAM, run, start } from '../../run-cli.ts';

const NOBODY = 65_534;
const ADVICE = 'Give the user who runs this command access to the file or directory that the message names.';

/** Root may access every file, so under root the commands run as an unprivileged user, provided that user can read them. */
const isRoot = process.getuid?.() === 0;
const user = isRoot ? NOBODY : undefined;
const canRun = !isRoot || spawnSync('head', ['-c1', PROGRAM], { uid: NOBODY, gid: NOBODY }).status === 0;

let dir = '';

beforeEach(() => {
  dir = temporaryDirectory();
  chmodSync(dir, 0o755);
});

test.runIf(canRun)('put reports a value file without read permission', async () => {
  const path = join(dir, 'value');
  writeFileSync(path, 'x', { mode: 0 });
  const { status, stderr } = await run(['put', 'a', `@${path}`], { user, endpoints: ['127.0.0.1:1'] });
  expect(stderr).toBe(`error: EACCES: permission denied, open '${path}' (EACCES)\n${ADVICE}\n`);
  expect(status).toBe(2);
});

test.runIf(canRun)('node and cluster start report a data directory that cannot be created', async () => {
  const path = join(dir, 'closed');
  mkdirSync(path, { mode: 0o555 });
  const members = ['--id', '1', '--cluster-id', 'c', '--members', '1=127.0.0.1:1'];
  const node = await run(['node', '--dir', join(path, 'n1'), '--log', 'json', ...members], { user });
  expect(node.status).toBe(6);
  expect(JSON.parse(node.stderr)).toMatchObject({
    code: 'DISK_FAILED',
    message: expect.stringContaining(`permission denied, mkdir '${join(path, 'n1')}'`),
    advice: ADVICE,
  });
  const cluster = await run(['cluster', 'start', '--detach', '--dir', join(path, 'c')], { user });
  expect(cluster).toMatchObject({ status: 2, stdout: '' });
  expect(cluster.stderr).toContain(`permission denied, mkdir '${join(path, 'c')}' (EACCES)\n${ADVICE}`);
});

test.runIf(canRun)('cluster status reports that the cluster file belongs to another user', async () => {
  const path = join(dir, 'cluster.json');
  writeFileSync(path, '{}', { mode: 0 });
  const { status, stderr } = await run(['cluster', 'status', '--dir', dir], { user });
  expect(stderr).toBe(`error: EACCES: permission denied, open '${path}' (EACCES)\n${ADVICE}\n`);
  expect(status).toBe(2);
});

test.runIf(canRun)('a node reports a log that belongs to another user', async () => {
  const data = join(dir, 'data');
  mkdirSync(data);
  if (user !== undefined) chownSync(data, user, user);
  const port = await findFreeBlock(clusterPort(), 1);
  const members = ['--id', '1', '--cluster-id', 'c', '--members', `1=127.0.0.1:${port}`];
  const args = ['node', '--dir', data, '--log', 'json', ...members];
  const first = start(args, { user });
  await until('a leader', () => first.stderr().includes('"role":"leader"'));
  first.process.kill('SIGTERM');
  await first.ended;
  const segment = join(data, 'log', 'log-00000001.segment');
  chmodSync(segment, 0);
  const { status, stderr } = await run(args, { user });
  expect(status).toBe(6);
  expect(JSON.parse(stderr.trimEnd().split('\n').at(-1) ?? '')).toMatchObject({
    code: 'DISK_FAILED',
    message: expect.stringContaining(segment),
    advice: ADVICE,
  });
});

test.runIf(canRun && isRoot)('cluster stop reports nodes that belong to another user', async () => {
  const child = start(['service', 'watch', '--endpoints', '127.0.0.1:1', '--timeout', '10m']).process;
  const directory = new ClusterDirectory(dir);
  directory.write({ clusterId: 'c', nodes: [{ id: 1, address: '127.0.0.1:1' }], nodeFlags: [] });
  writeJson(directory.processPath(1), present(identify(child.pid ?? 0), 'the process runs'));
  const { status, stderr } = await run(['cluster', 'stop', '--dir', dir], { user });
  expect(stderr).toMatch(/^error: node 1 \(process \d+\) belongs to another user.* \(DENIED\)\n$/);
  expect(status).toBe(5);
});
