/** `git add .` stages none of the secrets and data that the commands create. */

import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createReader } from '../../../client/secrets/readers.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { startParent } from '../../../system/manual/tutorial-project.ts';
import { run } from '../../run-cli.ts';
import { setUpNode } from '../../set-up-node.ts';

const INIT = ['init', '--names=', '--backups='];
const PUBLIC_FILES = ['.gitignore', 'ca.pem', 'clusters.json', 'install.sh', 'kvorum.service', 'kvorum.yaml'];

/** Returns the files that `git add .` stages in a new repository. */
function stagedIn(cwd: string): readonly string[] {
  const env = { PATH: process.env['PATH'], HOME: cwd, GIT_CONFIG_NOSYSTEM: '1' };
  const git = (...words: string[]): string => execFileSync('git', words, { cwd, env, encoding: 'utf8' });
  git('init', '--quiet');
  git('add', '.');
  return git('ls-files').trim().split('\n');
}

test('git sees only the public files of a running site', async () => {
  const cwd = temporaryDirectory();
  const [node, gateway] = await freePorts(2);
  await run([...INIT, `--hosts=127.0.0.1:${node}`], { cwd });
  const access = { ca: 'ca.pem', 'ca-key': 'ca-key.pem', 'admin-password-file': 'operator.password' };
  const site = { hosts: [`127.0.0.1:${node}`], ...access, gateway: { port: gateway, notice: '0s' } };
  writeFileSync(join(cwd, 'kvorum-site/kvorum.yaml'), JSON.stringify(site));
  const up = startParent(['up', '--config', 'kvorum-site/kvorum.yaml'], { cwd });
  await until('authentication', () => up.stderr().includes('authentication is on'));
  await until("the gateway's cache", () => existsSync(join(cwd, 'kvorum-site/data/gateway/.gitignore')));
  const env = { XDG_CONFIG_HOME: join(cwd, 'config') };
  const login = `login operator --password-file kvorum-site/operator.password --ca kvorum-site/ca.pem`;
  expect(await run(login.split(' '), { cwd, env, endpoints: site.hosts })).toMatchObject({ status: 0 });
  up.process.kill('SIGTERM');
  await up.ended;
  expect(stagedIn(cwd)).toEqual(PUBLIC_FILES.map((name) => `kvorum-site/${name}`));
});

test("git ignores a local cluster and a restored node, and nothing of the user's", async () => {
  const cwd = temporaryDirectory();
  writeFileSync(join(cwd, 'package.json'), '{}');
  mkdirSync(join(cwd, 'empty'));
  const [port] = await freePorts(1);
  const cluster = startParent(['cluster', 'start', '--nodes=1', `--port=${port}`], { cwd });
  const endpoints = [`127.0.0.1:${port}`];
  for (const line of [
    'put a 1',
    'backup save a.backup',
    'backup restore a.backup new',
    'backup restore a.backup empty',
  ])
    expect(
      await run(line.split(' '), { cwd, ...(!line.includes('restore') && { endpoints }) }),
    ).toMatchObject({ status: 0 });
  cluster.process.kill('SIGTERM');
  await cluster.ended;
  expect(stagedIn(cwd)).toEqual(['a.backup', 'package.json']);
});

test("`init` into a project keeps the project's own ignored files, and hides no other", async () => {
  const cwd = temporaryDirectory();
  for (const [name, text] of Object.entries({ '.gitignore': 'local.txt', 'local.txt': '', 'server.js': '' }))
    writeFileSync(join(cwd, name), text);
  const init = () => run([...INIT, '--hosts=10.0.0.1', '--out=.'], { cwd });
  expect(await init()).toMatchObject({ status: 0 });
  const lines = readFileSync(join(cwd, '.gitignore'), 'utf8');
  await init();
  expect(readFileSync(join(cwd, '.gitignore'), 'utf8')).toBe(lines);
  expect(stagedIn(cwd)).toEqual([...PUBLIC_FILES, 'server.js']);
});

test('backup save warns if git may stage its unencrypted file', async () => {
  const { cluster } = await setUpNode();
  const cwd = temporaryDirectory();
  const warns = async (...words: string[]): Promise<boolean> => {
    const options = { cwd, endpoints: cluster.endpoints, env: { PATH: process.env['PATH']!, HOME: cwd } };
    const { status, stderr } = await run(['backup', 'save', ...words], options);
    expect(status).toBe(0);
    return stderr.includes('add it to .gitignore');
  };
  expect(await warns('before-git.backup')).toBe(false);
  writeFileSync(join(cwd, '.gitignore'), 'ignored.*\n');
  stagedIn(cwd);
  expect(await warns('monday.backup')).toBe(true);
  expect(await warns('ignored.backup')).toBe(false);
  expect(await warns('monday.backup.age', '--recipient', (await createReader()).recipient)).toBe(false);
  writeFileSync(join(cwd, '.git/config'), 'git cannot parse this');
  expect(await warns('ignored.again')).toBe(true);
});
