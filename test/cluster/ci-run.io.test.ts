import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { filesIn, readPage, ROOT } from '../system/manual/pages.ts';

const VITEST = join(ROOT, 'node_modules/vitest/vitest.mjs');

function write(clone: string, files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(clone, name)), { recursive: true });
    writeFileSync(join(clone, name), text, { mode: 0o755 });
  }
}

/** Returns a clean checkout of stubs, whose programs fail until setup.mjs has run. */
function checkOut(npm: string, files = {}): string {
  const clone = temporaryDirectory();
  cpSync(new URL('../../.ci', import.meta.url), join(clone, '.ci'), { recursive: true });
  write(clone, {
    'cluster/build/setup.mjs': "import { writeFileSync } from 'node:fs';\nwriteFileSync('built', '');",
    '.ci/install': '#!/bin/sh\ntest -e built',
    '.ci/portability': '#!/bin/sh',
    '.ci/wine': '#!/bin/sh\nexec "$@"',
    'bin/actionlint': '#!/bin/sh',
    'bin/npm': `#!/bin/sh\n${npm}`,
    ...files,
  });
  return clone;
}

function runIn(clone: string, ...words: readonly string[]) {
  const PATH = [join(clone, 'bin'), dirname(process.execPath), process.env['PATH']].join(delimiter);
  return spawnSync(join(clone, '.ci/run'), words, { env: { PATH }, encoding: 'utf8' });
}

const runCi = (words: readonly string[], npm: string) => runIn(checkOut(npm), ...words);

function listFiles(projects: readonly string[], env: NodeJS.ProcessEnv): readonly string[] {
  const list = [VITEST, 'list', '--filesOnly', '--config=test/vitest.config.ts'];
  const listed = execFileSync(process.execPath, [...list, ...projects.map((name) => `--project=${name}`)], {
    cwd: ROOT,
    env,
    encoding: 'utf8',
  });
  return listed.match(/\S+\.test\.ts$/gm) ?? [];
}

function runStage(stage: string, npm = 'test -e built'): { status: number | null; lastLine: string } {
  const { status, stdout } = runCi([stage], npm);
  return { status, lastLine: stdout.trimEnd().split('\n').at(-1) ?? '' };
}

test.for(['static', 'peers', 'platforms'])('the stage %s runs alone in a clean checkout', (stage) => {
  expect(runStage(stage)).toEqual({
    status: 0,
    lastLine: expect.stringMatching(/^[1-9] passed, 0 failed$/),
  });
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

test('a run prints its version of Node.js, and its commands run on it', () => {
  const { status, stdout } = runCi(['test'], 'echo "ran $(node --version)"');
  expect([status, stdout.match(/^(Node\.js|ran) .*/gm)]).toEqual([
    0,
    [`Node.js ${process.version}`, `ran ${process.version}`],
  ]);
  expect(stdout).toMatch(/^test( +\d+){5}$/m);
});

test('the stage `environments` runs commands as processes, and the portability check with its tools', () => {
  const clone = checkOut('echo "ran npm $* with CLI=$CLI"', {
    '.ci/install': '#!/bin/sh\necho "ran install $*"',
    '.ci/portability': '#!/bin/sh\necho "ran portability"',
  });
  const { status, stdout } = runIn(clone, 'environments');
  expect({ status, commands: stdout.match(/^ran .*/gm) }).toEqual({
    status: 0,
    commands: ['ran install faults', 'ran npm test -- test/cli/ with CLI=process', 'ran portability'],
  });
});

const seedsOf = (...words: string[]) => new Set(runCi(words, 'echo "seed $SEED"').stdout.match(/^seed .*/gm));

test('a push has a fixed seed, and --all draws one', () => {
  expect(seedsOf()).toEqual(new Set(['seed 1']));
  expect(seedsOf('--all', 'test')).not.toEqual(seedsOf('--all', 'test'));
});

test('--all reaches every test file', () => {
  const { scripts } = JSON.parse(readPage('package.json')) as { scripts: Record<string, string> };
  // Only commands without a filter count.
  const called = runCi(['--all'], 'echo "$THOROUGH npm $*"').stdout.matchAll(
    /^1 npm (?:run )?(test\S*)(?: -- (\w+))?$/gm,
  );
  const projects = [...called].flatMap(
    ([, name, project = '']) => `${scripts[name!]} ${project}`.match(/(?<=--project )\w+/g) ?? [],
  );
  const reached = new Set(listFiles(projects, { THOROUGH: '1' }));
  expect(filesIn(['test'], /\.test\.\w+$/).filter((path) => !reached.has(path))).toEqual([]);
});

/** An `npm test` that runs vitest, and prints its filters. */
const NPM_TEST = `shift; [ $# = 0 ] || shift; echo "ran [$*]"
exec node '${VITEST}' run --globals --reporter=json --outputFile="$TEST_REPORT" "$@"`;
const PASSES = "test('passes', () => {});";
const failsOnce = (name: string) => `import { existsSync, writeFileSync } from 'node:fs';
test('varies', () => {
  if (existsSync('${name}.log')) return;
  writeFileSync('${name}.log', '');
  throw new Error('first error');
});`;
const linesOf = ({ stdout }: { stdout: string }) =>
  stdout.match(/^(ran |flaky|passed after|failed|\d+ passed).*?(?= \||$)/gm);

test('--resume repeats the failed and the edited files, and lists those that have failed before', () => {
  const clone = checkOut(NPM_TEST, {
    'test/flaky.test.ts': failsOnce('flaky'),
    'test/good.test.ts': `${PASSES} test.skipIf(true)('needs a tool', () => {});`,
    'test/helper.ts': 'export const isRight = false;',
    'test/shares.test.ts': `import './helper.ts'; ${PASSES}`,
    'test/wrong.test.ts':
      "import { isRight } from './helper.ts'; test('is right', () => assert(isRight, 'no'));",
  });
  const first = runIn(clone, 'test');
  expect([first.status, first.stdout.match(/^ran .*/gm)]).toEqual([1, ['ran []']]);
  expect(first.stdout).toMatch(/^total +\d+ +\d+ +2 +2 +1$/m);
  write(clone, { 'test/helper.ts': 'export const isRight = true;' });
  const summary = [
    '4 passed, 0 failed',
    'flaky: test: test/flaky.test.ts: varies: Error: first error',
    'passed after an edit: test: test/wrong.test.ts: is right: AssertionError: no',
  ];
  const repeated = ['flaky', 'shares', 'wrong'].map((name) => `ran [test/${name}.test.ts]`);
  const resumed = runIn(clone, '--resume');
  expect([resumed.status, linesOf(resumed)?.toSorted()]).toEqual([0, [...summary, ...repeated]]);
  expect(linesOf(runIn(clone, '--resume'))?.toSorted()).toEqual(summary);
});

test('--resume repeats a file after an edit of a program that it starts, or of a setup file', () => {
  const clone = checkOut(NPM_TEST, {
    'test/other.test.ts': PASSES,
    'test/starts.test.ts': `const program = 'worker.ts'; ${PASSES}`,
    'test/worker.ts': "import './helper.ts';",
  });
  runIn(clone, 'test');
  write(clone, { 'test/helper.ts': '// edited' });
  expect(linesOf(runIn(clone, '--resume'))?.[0]).toBe('ran [test/starts.test.ts]');
  write(clone, { 'test/support/forbid-io.ts': '// edited' });
  expect(linesOf(runIn(clone, '--resume'))?.[0]).toMatch(/^ran .*other/);
});

test('--resume does not take a failed test for passed because it is skipped now', () => {
  const clone = checkOut(NPM_TEST, {
    'test/a.test.ts': `import { existsSync } from 'node:fs';
test.skipIf(existsSync('no-tool.log'))('needs a tool', () => assert(false, 'no'));`,
  });
  runIn(clone, 'test');
  write(clone, { 'no-tool.log': '' });
  expect(linesOf(runIn(clone, '--resume'))?.at(-1)).toBe('0 passed, 1 failed');
});

test('an unhandled error repeats the whole command, and a failed safety check stays failed even then', () => {
  const once = 'test -e safety.log || echo "worker exited" >"$TEST_REPORT.unhandled"';
  const clone = checkOut(`${once}\n${NPM_TEST}`, { 'test/system/partitions/a.test.ts': failsOnce('safety') });
  runIn(clone, 'test');
  expect(linesOf(runIn(clone, '--resume'))).toEqual([
    'ran []',
    'flaky: test: npm test: exit status 1',
    'failed safety check: test: test/system/partitions/a.test.ts: varies: Error: first error',
    '0 passed, 1 failed',
  ]);
});

test('--resume does not repeat a failed nemesis', () => {
  const clone = checkOut('echo "ran npm"; false', { built: '' });
  runIn(clone, 'nemesis');
  expect(linesOf(runIn(clone, '--resume'))).toEqual([
    expect.stringMatching(/^failed safety check: nemesis/),
    '1 passed, 1 failed',
  ]);
});

test('--resume continues an interrupted run with its seed, also after another run', () => {
  const clone = checkOut(
    'echo "ran $* $THOROUGH $SEED"; [ "$4" != releases ] || [ -e ok.log ] || kill $PPID',
  );
  const words = ['--all', 'test', 'releases', 'package'];
  const interrupted = runIn(clone, ...words);
  expect(interrupted.status).toBe(2);
  const [seed] = /(?<=^SEED=)\d+/.exec(interrupted.stdout)!;
  write(clone, { 'ok.log': '' });
  runIn(clone, 'test');
  expect(linesOf(runIn(clone, ...words, '--resume'))).toEqual([
    `ran run test:project -- releases 1 ${seed}`,
    `ran run test:project -- previous 1 ${seed}`,
    `ran run test:project -- package 1 ${seed}`,
    '4 passed, 0 failed',
  ]);
});

/** Runs `a.test.ts`, and interrupts the run in the next file. Returns the lines of the resumed run. */
function resumeAfter(first: string) {
  const clone = checkOut(
    NPM_TEST.replace('--reporter=json', '--maxWorkers=1').replace('exec', 'STEP=$PPID exec'),
    {
      'vitest.config.mjs': `import { FileReporter } from '${join(ROOT, 'test/support/file-reporter.ts')}';
class ByName { sort = (files) => files.toSorted((one, other) => (one.moduleId < other.moduleId ? -1 : 1)); }
const reporters = ['json', new FileReporter(process.env.TEST_PROGRESS)];
export default { test: { reporters, sequence: { sequencer: ByName }, testTimeout: 0 } };`,
      'test/a.test.ts': first,
      'test/b.test.ts': `import { existsSync, readFileSync } from 'node:fs';
test('interrupts', async () => {
  if (existsSync('ok.log')) return;
  const recorded = () => readFileSync('.kvorum/ci/run-test/attempts', 'utf8');
  await expect.poll(recorded, { timeout: 60_000 }).toContain('"path":"test/a.test.ts"');
  process.kill(Number(process.env.STEP), 'SIGKILL');
});`,
    },
  );
  expect(runIn(clone, 'test').status).toBe(2);
  write(clone, { 'ok.log': '' });
  return linesOf(runIn(clone, '--resume'));
}

test('--resume continues an interrupted command with its unfinished files', () => {
  expect(resumeAfter(PASSES)).toEqual(['ran [test/b.test.ts]', '2 passed, 0 failed']);
});

test('an interruption hides neither a failed test nor an unhandled error', () => {
  expect(resumeAfter(failsOnce('a'))).toContain('flaky: test: test/a.test.ts: varies: Error: first error');
  const leaks =
    "test('leaks', () => new Promise((end) => { Promise.reject(new Error('lost')); setImmediate(end); }));";
  const lines = resumeAfter(leaks);
  expect([lines?.[0], lines?.at(-1)]).toEqual(['ran []', '2 passed, 1 failed']);
});

test.for(['src/a.ts', 'package.json', 'test/new.test.ts'])(
  '--resume refuses after a change of %s',
  (path) => {
    const clone = checkOut('true');
    expect(runIn(clone, '--resume')).toMatchObject({
      status: 2,
      stderr: expect.stringContaining('no such run'),
    });
    runIn(clone, 'test');
    write(clone, { [path]: '{}' });
    expect(runIn(clone, '--resume')).toMatchObject({
      status: 2,
      stderr: expect.stringContaining('has changed'),
    });
  },
);

test('--since adds the daily and long files of the changed areas', () => {
  const clone = checkOut('echo "$* in $TEST_AREAS"', {
    'src/apps/alerts/rules/a.ts': '',
    'src/node/a.ts': '',
  });
  for (const words of ['init -q', 'add .', '-c user.name=Ann -c user.email=ann@example.org commit -qm Begin'])
    execFileSync('git', words.split(' '), { cwd: clone, env: { PATH: process.env['PATH'] } });
  write(clone, { 'src/apps/alerts/rules/a.ts': '// edited', 'src/sql/new.ts': '' });
  const TEST_AREAS = 'test/apps/alerts/ test/sql/';
  expect(runIn(clone, '--since', 'HEAD').stdout).toContain(`\nrun test:project -- long in ${TEST_AREAS}\n`);
  expect(runIn(clone, '--since=nowhere').status).toBe(2);

  const usual = new Set(listFiles(['io'], {}));
  const added = listFiles(['io', 'long'], { TEST_AREAS }).filter((path) => !usual.has(path));
  expect(added).toContain('test/sql/sql.io.test.ts');
  expect(added).toContain('test/apps/alerts/node-faults.long.test.ts');
  expect(added.filter((path) => !/^test\/(apps\/alerts|sql)\//.test(path))).toEqual([]);
});
