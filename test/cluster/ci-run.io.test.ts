import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { filesIn, readPage, ROOT } from '../system/manual/pages.ts';

/** Runs `.ci/run` in a clean checkout of stubs, whose programs fail until setup.mjs has run. */
function runCi(words: readonly string[], npm: string): { status: number | null; stdout: string } {
  const clone = temporaryDirectory();
  cpSync(new URL('../../.ci', import.meta.url), join(clone, '.ci'), { recursive: true });
  const stubs = {
    'cluster/build/setup.mjs': "import { writeFileSync } from 'node:fs';\nwriteFileSync('built', '');",
    '.ci/install': '#!/bin/sh\ntest -e built',
    'bin/actionlint': '#!/bin/sh',
    'bin/npm': `#!/bin/sh\n${npm}`,
  };
  for (const [name, text] of Object.entries(stubs)) {
    mkdirSync(dirname(join(clone, name)), { recursive: true });
    writeFileSync(join(clone, name), text, { mode: 0o755 });
  }
  const PATH = [join(clone, 'bin'), dirname(process.execPath), process.env['PATH']].join(delimiter);
  return spawnSync(join(clone, '.ci/run'), words, { env: { PATH }, encoding: 'utf8' });
}

function runStage(stage: string, npm = 'test -e built'): { status: number | null; lastLine: string } {
  const { status, stdout } = runCi([stage], npm);
  return { status, lastLine: stdout.trimEnd().split('\n').at(-1) ?? '' };
}

test.for(['static', 'peers', 'kubernetes'])('the stage %s runs alone in a clean checkout', (stage) => {
  expect(runStage(stage)).toEqual({ status: 0, lastLine: expect.stringMatching(/^[1-9] passed, 0 failed$/) });
});

test('a command that fails before the last one of its stage fails the run', () => {
  expect(runStage('static', 'test "$3" != lint')).toEqual({
    status: 1,
    lastLine: expect.stringMatching(/ passed, 1 failed$/),
  });
});

test('static checks come first, and a failure there ends the run', () => {
  const { status, stdout } = runCi([], 'test "$3" != types');
  expect([status, stdout.match(/^--- \w+/gm)]).toEqual([1, ['--- static']]);
});

const seedsOf = (...words: string[]) => new Set(runCi(words, 'echo "seed $SEED"').stdout.match(/^seed .*/gm));

test('a push has a fixed seed, and --all draws one', () => {
  expect(seedsOf()).toEqual(new Set(['seed 1']));
  expect(seedsOf('--all', 'test')).not.toEqual(seedsOf('--all', 'test'));
});

test('--all reaches every test file', () => {
  const { scripts } = JSON.parse(readPage('package.json')) as { scripts: Record<string, string> };
  // Only commands without a filter count.
  const called = runCi(['--all'], 'echo "$THOROUGH npm $*"').stdout.matchAll(/^1 npm (?:run )?(test\S*)$/gm);
  const projects = [...called].flatMap(([, name]) => scripts[name!]!.match(/(?<=--project )\w+/g) ?? []);
  const list = ['node_modules/vitest/vitest.mjs', 'list', '--filesOnly', '--config=test/vitest.config.ts'];
  const listed = execFileSync(process.execPath, [...list, ...projects.map((name) => `--project=${name}`)], {
    cwd: ROOT,
    env: { THOROUGH: '1' },
    encoding: 'utf8',
  });
  const reached = new Set(listed.match(/\S+\.test\.ts$/gm));
  expect(filesIn(['test'], /\.test\.\w+$/).filter((path) => !reached.has(path))).toEqual([]);
});
