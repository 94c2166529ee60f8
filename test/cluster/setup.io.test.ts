import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { until } from '../support/until.ts';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));

/** A stub for npm: records that it ran, installs a fake compiler, and exits when the test signals it. */
const NPM = `
const fs = require('node:fs');
fs.appendFileSync('installs', '.');
fs.mkdirSync('node_modules/.bin', { recursive: true });
fs.mkdirSync('node_modules/typescript/bin', { recursive: true });
fs.writeFileSync('node_modules/typescript/bin/tsc', 'require("node:fs").mkdirSync("dist/src")');
const timer = setInterval(() => fs.existsSync('go-on') && clearInterval(timer), 10);
`;

/** A stub for the bundler. */
const BUNDLE = `
import { mkdirSync, writeFileSync } from 'node:fs';
mkdirSync('dist/package', { recursive: true });
writeFileSync(process.argv[2] === 'program' ? 'dist/package/kvorum.cjs' : 'dist/package/sbom.cdx.json', '');
`;

const clone = temporaryDirectory();

beforeAll(() => {
  mkdirSync(join(clone, 'cluster/build'), { recursive: true });
  for (const name of ['setup', 'setup-turn', 'release'])
    cpSync(join(ROOT, `cluster/build/${name}.mjs`), join(clone, `cluster/build/${name}.mjs`));
  const files = { 'npm.cjs': NPM, 'cluster/build/bundle.mjs': BUNDLE, 'package.json': '{"version":"1.0.0"}' };
  for (const [name, text] of Object.entries({ ...files, 'package-lock.json': '{}', 'tsconfig.json': '{}' }))
    writeFileSync(join(clone, name), text);
});

class Setup {
  readonly process: ChildProcess;
  stderr = '';

  constructor() {
    const env = { ...process.env, npm_execpath: join(clone, 'npm.cjs') };
    this.process = spawn(process.execPath, ['cluster/build/setup.mjs'], { cwd: clone, env });
    this.process.stderr?.on('data', (text) => (this.stderr += String(text)));
  }
}

const installs = (): number =>
  existsSync(join(clone, 'installs')) ? readFileSync(join(clone, 'installs')).length : 0;

test('while one command installs and builds a fresh clone, another reports that it is waiting', async () => {
  // A stale lock file left by a killed process.
  mkdirSync(join(clone, 'dist'));
  writeFileSync(join(clone, 'dist/.kvorum-setup'), '999999999');
  const first = new Setup();
  await until('the installation', () => installs() > 0);
  const second = new Setup();
  const ended = Promise.all([first, second].map(({ process }) => once(process, 'exit')));
  await until('the other', () => second.stderr !== '' || installs() > 1 || undefined);
  writeFileSync(join(clone, 'go-on'), '');
  expect(await ended).toEqual([
    [0, null],
    [0, null],
  ]);
  expect(installs()).toBe(1);
  expect(second.stderr).toContain(`waiting for another command (process ${first.process.pid})`);
  expect(second.stderr).toContain('dependencies  ok (up to date)');
  expect(existsSync(join(clone, 'dist/.kvorum-setup'))).toBe(false);
});

test('a command waits for the install that a killed one has left running, and then repeats it', async () => {
  for (const name of ['go-on', 'installs', 'node_modules'])
    rmSync(join(clone, name), { recursive: true, force: true });
  onTestFinished(() => writeFileSync(join(clone, 'go-on'), ''));
  const first = new Setup();
  await until(
    'the installation',
    () => installs() > 0 && readFileSync(join(clone, 'dist/.kvorum-setup'), 'utf8').includes('ci'),
  );
  first.process.kill('SIGKILL');
  await once(first.process, 'exit');
  const second = new Setup();
  await until('the other', () => second.stderr !== '');
  expect(second.stderr).toContain('waiting for another command');
  writeFileSync(join(clone, 'go-on'), '');
  expect(await once(second.process, 'exit')).toEqual([0, null]);
  expect(installs()).toBe(2);
});

test('an empty lock file that a power failure has left does not block the next command', async () => {
  const lock = join(clone, 'dist/.kvorum-setup');
  mkdirSync(join(clone, 'dist'), { recursive: true });
  writeFileSync(join(clone, 'go-on'), '');
  writeFileSync(lock, '');
  utimesSync(lock, 0, 0);
  const setup = new Setup();
  onTestFinished(() => void setup.process.kill());
  expect(await once(setup.process, 'exit')).toEqual([0, null]);
});

test('npx uses a finished bundle even after an edit, but not an interrupted one', () => {
  const setup = (flags: string[], npm_command = 'run') =>
    spawnSync(process.execPath, ['cluster/build/setup.mjs', ...flags], {
      cwd: clone,
      env: { ...process.env, npm_command, npm_execpath: join(clone, 'npm.cjs') },
    }).status;
  writeFileSync(join(clone, 'go-on'), '');
  expect(setup([])).toBe(0);
  writeFileSync(join(clone, 'cluster/build/bundle.mjs'), `${BUNDLE}process.exit(1);`);
  expect(setup(['--prepare'], 'exec')).toBe(0);
  expect(setup([])).toBe(1);
  expect(setup(['--prepare'], 'exec')).toBe(1);
});
