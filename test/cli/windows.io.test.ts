import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { connect } from '../../src/client/client.ts';
import { InProcessCluster } from '../node/in-process-cluster.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { PROGRAM, startNode } from './run-cli.ts';

/** Imitates Windows on a network share, which cannot sync a directory. Native addons still see the real platform. */
const WINDOWS = `const fs = require('node:fs');
const real = process.platform;
const isOwn = () => !/node_modules|node:/.test(String(new Error().stack).split('\\n')[3]);
Object.defineProperty(process, 'platform', { get: () => (isOwn() ? 'win32' : real) });
const { open } = fs.promises;
fs.promises.open = async (...args) => {
  const file = await open(...args);
  if ((await file.stat()).isDirectory()) file.sync = () => Promise.reject(Object.assign(new Error('EPERM'), { code: 'EPERM' }));
  return file;
};`;

function runOnWindows(line: string, cwd: string) {
  const preload = join(temporaryDirectory(), 'windows.cjs');
  writeFileSync(preload, WINDOWS);
  return startNode(['--require', preload, PROGRAM, ...line.split(' ')], {
    cwd,
    env: { XDG_CONFIG_HOME: cwd },
  }).ended;
}

test.each(['up', 'cluster pause 1', 'cluster slow 1', 'run --service app --instances 1..2 -- node'])(
  '%s points to WSL 2, and writes no file',
  async (line) => {
    const cwd = temporaryDirectory();
    const { status, stderr } = await runOnWindows(line, cwd);
    expect(stderr).toContain('is not supported on Windows: use WSL 2');
    expect(status).not.toBe(0);
    expect(readdirSync(cwd)).toEqual([]);
  },
);

test('login, a write and logout work', async () => {
  await using cluster = await InProcessCluster.start(1);
  const { address } = cluster.members[0]!;
  await using client = connect(address, { timeoutMs: 60_000 });
  await client.auth.addUser('ann', { password: 'correct horse', roles: ['admin'] });
  await client.auth.setMode('on');
  const cwd = temporaryDirectory();
  writeFileSync(join(cwd, 'password'), 'correct horse');
  for (const line of ['login ann --password-file password', 'put a 1', 'logout'])
    expect(await runOnWindows(`${line} --timeout 60s --endpoints ${address}`, cwd)).toMatchObject({
      status: 0,
    });
});

test('export refuses a key with a backslash, which could leave the directory', async () => {
  await using cluster = await InProcessCluster.start(1);
  const { address } = cluster.members[0]!;
  await using client = connect(address, { timeoutMs: 60_000 });
  await client.kv.put(String.raw`config/a\..\..\b`, '');
  const cwd = temporaryDirectory();
  const line = `export --prefix config/ repo/ --timeout 60s --endpoints ${address}`;
  expect((await runOnWindows(line, cwd)).stderr).toContain('cannot be the path of a file');
  expect(readdirSync(cwd)).toEqual([]);
});
