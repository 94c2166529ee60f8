import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { readText } from '../../../../cluster/json-file.ts';
import { connect } from '../../../../src/client/client.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { PROGRAM, run, start, startNode } from '../../run-cli.ts';

const SCRIPT = `import { statSync } from 'node:fs';
import { connect } from '${pathToFileURL(join(PROGRAM, '../index.js')).href}';
const { KVORUM_TOKEN_FILE: file, KVORUM_ENDPOINTS: endpoints } = process.env;
const client = connect(undefined, { timeoutMs: 30_000 });
const result = await client.kv.put('seeded', 'yes').then(() => 'stored', (error) => error.message + ' ' + error.advice);
console.log(JSON.stringify({ result, endpoints, file, mode: file && statSync(file).mode & 0o777 }));
await client.close();`;

test('`exec` alone passes a login on, only to its own cluster, and each caller gets advice that works for it', async () => {
  const [cwd, runtime] = [temporaryDirectory(), temporaryDirectory()];
  const [endpoint = '', other = ''] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const node = start(
    [
      'node',
      '--dir',
      'data',
      '--id',
      '1',
      '--members',
      `1=${endpoint}`,
      '--cluster-id',
      'test',
      '--election-ms',
      '300',
    ],
    { cwd },
  );
  onTestFinished(async () => {
    node.process.kill('SIGTERM');
    await node.ended;
  });
  await using open = connect(endpoint, { timeoutMs: 60_000, onConnection: () => undefined });
  await open.auth.addUser('ann', { roles: ['admin'], password: 'correct horse' });
  await open.auth.setMode('on');
  writeFileSync(join(cwd, 'seed.mjs'), SCRIPT);
  const home = {
    XDG_CONFIG_HOME: cwd,
    TMPDIR: runtime,
    KVORUM_ENDPOINTS: endpoint,
    KVORUM_TIMEOUT: '30s',
  };
  const cli = (line: string, env = {}) => run(line.split(' '), { cwd, env: { ...home, ...env } });
  const seed = `-- ${process.execPath} seed.mjs`;

  const advised = { status: 5, stdout: '', stderr: expect.stringContaining('npx kvorum login') };
  for (const line of [`exec ${seed}`, 'get seeded']) expect(await cli(line)).toMatchObject(advised);
  expect((await cli('status')).stderr).toContain('npx kvorum login');
  expect(await cli('login ann', { KVORUM_PASSWORD: 'correct horse' })).toMatchObject({ status: 0 });
  for (const { stdout } of [
    await startNode(['seed.mjs'], { cwd, env: home }).ended,
    await cli(`lock one ${seed}`),
  ]) {
    expect(stdout).toContain('npx kvorum exec');
    expect(stdout).not.toContain('kvorum login');
  }

  for (const [flags, inherited] of [
    ['', endpoint],
    [`--endpoints ${endpoint} `, other],
    ['', `${endpoint},${other}`],
  ]) {
    const seen = JSON.parse((await cli(`exec ${flags}${seed}`, { KVORUM_ENDPOINTS: inherited })).stdout);
    expect(seen).toMatchObject({ result: 'stored', endpoints: endpoint, mode: 0o600 });
    expect(existsSync(seen.file)).toBe(false);
  }
  expect(await cli('exec -- false')).toMatchObject({ status: 1 });
  expect(await cli('exec -- ./missing')).toMatchObject({ status: 127 });
  const waiting = start(['exec', '--', 'sh', '-c', 'echo started; exec sleep 60'], { cwd, env: home });
  await until('the script', () => waiting.stdout() !== '');
  waiting.process.kill('SIGTERM');
  expect(await waiting.ended).toMatchObject({ status: 143 });
  const logins = () => readdirSync(runtime).filter((name) => name.startsWith('kvorum-exec'));
  expect(logins()).toEqual([]);
  for (const signal of ['SIGQUIT', 'SIGUSR2', 'SIGALRM', 'SIGKILL'] as const) {
    const killed = start(['exec', '--', 'sh', '-c', 'echo started; sleep 60'], { cwd, env: home });
    await until('the script', () => killed.stdout() !== '');
    expect(logins()).toHaveLength(1);
    killed.process.kill(signal);
    await killed.ended;
    await until(`the removal of the login after ${signal}`, () => logins().length === 0);
  }

  const token = await until('the operator token', () => readText(join(cwd, 'data/operator-token')));
  const refused = { status: 5, stdout: '', stderr: expect.stringContaining('operator token') };
  expect(await cli(`exec --token-file data/operator-token ${seed}`)).toMatchObject(refused);
  expect(await cli(`exec ${seed}`, { KVORUM_TOKEN: token.trim() })).toMatchObject(refused);
});
