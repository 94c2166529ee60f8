/** Follows the README in a fresh copy of the repository. The tests share its cluster, and run in order. */

import { spawn } from 'node:child_process';
import { appendFileSync, cpSync, existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { findFreeBlock } from '../../../cluster/ports.ts';
import { TERMINAL } from '../../cli/at-terminal.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { clusterPort } from '../../support/worker-ports.ts';
import { codeBlocks, ROOT } from '../manual/pages.ts';
import { runIn } from './installed.ts';

const INSTALLED_MIB_MAX = 100;

const clone = temporaryDirectory();
const [start, ...steps] = codeBlocks('README.md')
  .find(({ language }) => language === 'console')!
  .text.split(/^\$ /m)
  .slice(1)
  .map((step) => {
    const [line = '', ...output] = step.trimEnd().split('\n');
    return { words: line.replace(/\s+#.*/, '').split(' '), output };
  });
// npx links the clone into npm's cache.
const env = {
  ...process.env,
  npm_config_cache: temporaryDirectory(),
  KVORUM_TIMEOUT: '60s',
  KVORUM_ENDPOINTS: '',
};
const kvorum = (...words: string[]) => runIn(clone, 'npx', ['kvorum', ...words], { env });
const vitest = (file: string) =>
  runIn(clone, 'npx', ['vitest', 'run', '--config', 'test/vitest.config.ts', '--project', 'unit', file], {
    env: { ...process.env, TEST_REPORT: undefined },
  });

/** Masks what differs between runs: IDs, revisions, ports, times and column widths. */
function masked(lines: readonly string[]): readonly string[] {
  return lines.map((line) => line.replaceAll(/\d+/g, 'N').replaceAll(/ +/g, ' ').trim());
}

beforeAll(async () => {
  const paths = await runIn(ROOT, 'git', ['ls-files', '--cached', '--others', '--exclude-standard']);
  for (const path of paths.split('\n'))
    if (existsSync(join(ROOT, path))) cpSync(join(ROOT, path), join(clone, path));
  const port = String(await findFreeBlock(clusterPort(), 12));
  const printed = await runIn(clone, 'npm', [...start!.words.slice(1), '--port', port]);
  env.KVORUM_ENDPOINTS = printed.split('\n').at(-1)!;
});

afterAll(() => kvorum('cluster', 'stop'));

test('npm start installs only what it needs', async () => {
  expect(env.KVORUM_ENDPOINTS.split(',')).toHaveLength(5);
  expect(Number.parseInt(await runIn(clone, 'du', ['-sm', 'node_modules']), 10)).toBeLessThanOrEqual(
    INSTALLED_MIB_MAX,
  );
});

test('the transcript works as printed, and npx builds nothing', async () => {
  const terminal = { ...env, NO_COLOR: '1', npm_config_node_options: `--import=${TERMINAL}` };
  for (const { words, output } of steps) {
    // A command that the minority refuses fails only at its deadline.
    const fails = output[0]?.startsWith('error:') === true;
    // A process group, which Ctrl-C reaches as a whole.
    const child = spawn(`${words.join(' ')} 2>&1`, {
      shell: true,
      cwd: clone,
      env: fails ? { ...terminal, KVORUM_TIMEOUT: '15s' } : terminal,
      detached: true,
    });
    let [printed, isClosed] = ['', false];
    // On a busy host, a command also reports that it is waiting.
    const add = (line: string) => line.startsWith('still looking for the leader') || (printed += `${line}\n`);
    createInterface(child.stdout).on('line', add);
    child.on('close', () => (isClosed = true));
    onTestFinished(() => {
      if (!isClosed) process.kill(-child.pid!, 'SIGKILL');
    });
    const isWatch = words.includes('watch');
    await until(words.join(' '), () => isClosed || (isWatch && printed.split('\n').length > output.length));
    expect(masked(printed.trimEnd().split('\n')), `$ ${words.join(' ')}`).toEqual(masked(output));
    expect(child.exitCode).toBe(isWatch ? null : fails ? 3 : 0);
  }
  expect(existsSync(join(clone, 'dist/src'))).toBe(false);
});

test('restart and kill take several nodes, and check every name first', async () => {
  expect(await kvorum('cluster', 'restart', '5', '4', 'n4', '--json')).toBe('{"restarted":[4,5]}');
  await expect(kvorum('cluster', 'kill', '4', '9')).rejects.toThrow("there is no node '9'");
  expect(await kvorum('cluster', 'kill', '4', '5', '--json')).toBe('{"killed":[4,5]}');
  await kvorum('cluster', 'restart', '4', '5');
});

test('a backup to S3 names the command that completes the build', async () => {
  expect(existsSync(join(clone, 'dist/package/aws-sdk'))).toBe(false);
  await expect(kvorum('backup', 'list', 's3://bucket/prefix')).rejects.toThrow('Run `npm run setup`');
});

test('npm test adds the other packages, and leaves the files of the running cluster alone', async () => {
  const used = ['dist/package/kvorum.js', 'node_modules/classic-level/package.json', 'package-lock.json'];
  const changeTimes = () => used.map((path) => statSync(join(clone, path)).mtimeMs);
  const before = changeTimes();
  await runIn(clone, 'npm', ['test', '--', 'raft/quorum'], {
    env: { ...process.env, TEST_REPORT: undefined },
  });
  expect(changeTimes()).toEqual(before);
  expect(await kvorum('get', 'hello')).toBe('world');
});

test("the manual's commands build the client's tarball, which `npm start` and `npm test` have not built", async () => {
  expect(existsSync(join(clone, 'dist/client'))).toBe(false);
  const block = codeBlocks('src/docs/start/installation.md').find(({ text }) => text.includes('pack:client'));
  await runIn(clone, 'sh', ['-ec', block!.text]);
  expect(await runIn(clone, 'tar', ['-tzf', 'kvorum-client.tgz'])).toContain('package/dist/package/index.js');
});

test('vitest alone tests an edited source, also through the bundle', async () => {
  const files = {
    'test/core/raft/quorum.test.ts': 'src/core/raft/quorum.ts',
    'test/client/calls/unref.io.test.ts': 'src/index.ts',
  };
  for (const [file, source] of Object.entries(files)) {
    await vitest(file);
    const correct = readFileSync(join(clone, source));
    appendFileSync(join(clone, source), "throw new Error('planted');\n");
    await expect(vitest(file)).rejects.toThrow('planted');
    writeFileSync(join(clone, source), correct);
  }
});
