/** Commands that start users' programs or write files, on the system that runs this file. */

import { closeSync, existsSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { move } from '../../../src/lib/platform/files.ts';
import { refuseNetworkShare } from '../../../src/lib/platform/refusals.ts';
import { killParent } from '../../cli/kill-parent.ts';
import type { Running } from '../../cli/run-cli.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { freePorts } from '../../support/free-ports.ts';
import { until } from '../../support/until.ts';
import { isAlive, Project } from './project.ts';

const FILES = {
  'package.json': '{ "scripts": { "work": "node work.cjs" } }',
  'work.cjs': 'console.log(`pid ${process.pid}.`); setTimeout(() => {}, 600_000);',
  'echo.cjs': 'console.log(JSON.stringify(process.argv.slice(2)));',
  'forward.cmd': '@node echo.cjs %*\r\n',
  'gateway.yaml': 'routes:\r\n  - { path: /old, redirect: /new }\r\n',
};
const AWKWARD = [
  '',
  'a b',
  'a&b',
  'a|b',
  '<a>',
  '(a)',
  'a^b',
  '!PATH!',
  'a=b,c;d',
  "'a'",
  'C:\\a b\\',
  'ü山',
];
const UNQUOTABLE = ['a"b', '%PATH%', 'a\nb', 'a\rb'];

const IS_WINDOWS = process.platform === 'win32';

async function connectedProject(): Promise<Project> {
  const cluster = await InProcessCluster.start(1);
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  return new Project(FILES, [cluster.members[0]!.address]);
}

/** Waits for `work.cjs`, and returns its pid. */
async function workerOf(command: Running): Promise<number> {
  const pid = Number(await until('the program', () => /pid (\d+)\./.exec(command.stdout())?.[1]));
  expect(isAlive(pid)).toBe(true);
  return pid;
}

test.each(['node work.cjs', 'npm run work'])('a lost lock terminates `%s`', async (line) => {
  const project = await connectedProject();
  const holder = project.start(`lock nightly --ttl 60s -- ${line}`);
  const pid = await workerOf(holder);
  await project.run('lock break nightly --yes');
  await until('its exit', () => !isAlive(pid));
  const { status, stderr } = await holder.ended;
  expect(stderr).toContain('lost the lock');
  expect(status).not.toBe(0);
});

test('a program does not outlive a killed command', async () => {
  const holder = (await connectedProject()).start('lock nightly --ttl 60s -- node work.cjs');
  const pid = await workerOf(holder);
  await killParent(holder);
  await until('its exit', () => !isAlive(pid));
});

test('`queue work` finds its program', async () => {
  const project = await connectedProject();
  await project.run('queue send mails hi');
  const worker = project.start('queue work mails -- node echo.cjs job');
  await until('the job', () => worker.stdout().includes('["job"]'));
});

test('a program receives all arguments unchanged', async () => {
  const args = [...AWKWARD, ...UNQUOTABLE];
  expect(JSON.parse(await (await connectedProject()).run('exec -- node echo.cjs', ...args))).toEqual(args);
});

test.runIf(IS_WINDOWS)('a batch file receives its arguments unchanged, or is refused', async () => {
  const project = await connectedProject();
  expect(JSON.parse(await project.run('exec -- forward', ...AWKWARD))).toEqual(AWKWARD);
  const lines = ['exec', 'lock a', 'queue work mails', 'run --service app --restart', 'watch a', 'dev'];
  for (const [at, line] of lines.entries())
    expect(
      await project.start(`${line} -- ./forward`, UNQUOTABLE[at % UNQUOTABLE.length]!).ended,
    ).toMatchObject({
      status: 2,
      stdout: '',
      stderr: expect.stringContaining('is a batch file'),
    });
  await project.run('lock a --wait 0s -- forward');
});

test('a gateway creates the directory of its cache, and responds', async () => {
  const project = await connectedProject();
  const [port] = await freePorts(1);
  await project.run('gateway apply gateway.yaml');
  project.start(`gateway start --host 127.0.0.1 --port ${port}`);
  await until('the cache', () => existsSync(join(project.path, '.kvorum', 'gateway-settings.json')));
  await expect
    .poll(async () => (await fetch(`http://127.0.0.1:${port}/old`, { redirect: 'manual' })).status)
    .toBe(307);
});

test('a file that a reader has open is replaced', async () => {
  const { path } = new Project({ old: 'old', new: 'new' });
  const reader = openSync(join(path, 'old'), 'r');
  setTimeout(() => closeSync(reader), 100);
  await move(join(path, 'new'), join(path, 'old'));
  expect(readFileSync(join(path, 'old'), 'utf8')).toBe('new');
});

test.runIf(IS_WINDOWS)('a data directory on a network share is refused', () => {
  for (const path of [String.raw`\\127.0.0.1\share\data`, '//127.0.0.1/share/data'])
    expect(() => refuseNetworkShare(path)).toThrow('is not supported on Windows: use WSL 2');
});
