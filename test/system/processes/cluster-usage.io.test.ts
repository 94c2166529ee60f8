/** Usage errors of `kvorum cluster`, which must start nothing. */

import { spawn } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { ClusterDirectory } from '../../../cluster/cluster-file.ts';
import { writeJson } from '../../../cluster/json-file.ts';
import { present } from '../../../src/lib/base/assert.ts';
import { identify } from '../../../src/lib/platform/process-identity.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { kvorum } from './command.ts';

let dir = '';

beforeEach(() => {
  dir = temporaryDirectory();
});

test('commands for a directory without a cluster say how to create one', async () => {
  const verbs = ['status', 'stop', 'heal'];
  const outcomes = await Promise.all(verbs.map((verb) => kvorum('cluster', verb, '--dir', dir)));
  for (const outcome of outcomes) {
    expect(outcome).toMatchObject({ status: 1, stdout: '' });
    expect(outcome.stderr).toContain('kvorum cluster start');
  }
});

test('commands for a stopped cluster say how to start it', async () => {
  const nodes = [1, 2, 3].map((id) => ({ id, address: `127.0.0.1:${id}` }));
  const path = join(dir, "Ann's cluster");
  new ClusterDirectory(path).write({ clusterId: 'c', nodes, nodeFlags: [] });
  const lines = [['status'], ['add'], ['replace', '1'], ['remove', '1'], ['kill', 'leader'], ['kill', '1']];
  const outcomes = await Promise.all(lines.map((line) => kvorum('cluster', ...line, '--dir', path)));
  expect(outcomes.map(({ status }) => status)).toEqual([3, 3, 3, 3, 3, 1]);
  const start = `\`npx kvorum cluster start --dir '${dir}/Ann'\\''s cluster'\` starts it`;
  for (const { stderr } of outcomes) expect(stderr).toContain(start);
});

test('invalid arguments are usage errors, and create no files', async () => {
  const lines = [['start', '--nodes', '4'], ['start', '--port', '0'], ['partition'], ['kill'], ['explode']];
  const outcomes = await Promise.all(lines.map((line) => kvorum('cluster', ...line, '--dir', dir)));
  for (const outcome of outcomes) expect(outcome).toMatchObject({ status: 2, stdout: '' });
  expect(readdirSync(dir)).toEqual([]);
});

test('a process that a command has stopped is not reported as having exited on its own', async () => {
  const directory = new ClusterDirectory(dir);
  directory.write({ clusterId: 'c', nodes: [{ id: 1, address: '127.0.0.1:1' }], nodeFlags: [] });
  const child = spawn(process.execPath, ['-e', 'setInterval(() => undefined, 1e3)'], { stdio: 'ignore' });
  onTestFinished(() => void child.kill('SIGKILL'));
  writeJson(directory.processPath(1), present(identify(present(child.pid, 'it has started')), 'it runs'));
  expect(await kvorum('cluster', 'stop', '--dir', dir)).toMatchObject({ stderr: 'stopped node 1\n' });
  const { stderr } = await kvorum('cluster', 'status', '--dir', dir);
  expect(stderr).toContain('is not running');
  expect(stderr).not.toContain('unexpectedly');
});
