/**
 * Runs the last release's own tests of the command line and of its manual, in its own checkout, with this build's
 * package. Tests that are changed along with the product cannot show that a user's program still works.
 */

import {
  chmodSync,
  cpSync,
  mkdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { expect, test } from 'vitest';
import type { JsonTestResults } from 'vitest/node';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { ROOT } from '../manual/pages.ts';
import { runIn } from '../package/installed.ts';
import { currentChanges } from './current-changes.ts';
import { RELEASES } from './releases.ts';

/** A test of that release that fails on purpose. Empty this list with each release. */
interface Change {
  readonly test: string;
  /** Part of the failure's message or stack, so that the entry excuses no other failure. */
  readonly failure: string;
  /** Words of its entry in the changelog. Without them, only the wording of a message has changed. */
  readonly entry?: string;
}

const CHANGES: readonly Change[] = [
  {
    test: 'get and delete take several keys, and name those that are missing',
    failure: 'expected { entries:',
    entry: '`get` and `collection get` with several keys',
  },
  {
    test: 'without a terminal, kvorum init names the flag that is missing',
    failure: 'expected { status: 2,',
  },
  ...[
    [
      'the upgrade check names the command that gives a stored alerts role what it lacks',
      'expected +0 to be 1',
    ],
    [
      'the upgrade check names the jobs with steps on any page, but no run of a workflow',
      "{ state: 'ready' }",
    ],
    [
      'the upgrade check counts the jobs with steps, and their queues, that it does not name',
      'but got undefined',
    ],
    [
      'a dead letter with steps fails the upgrade check until the switch, and is then a note',
      "{ state: 'wait',",
    ],
    ['the upgrade check says that it could not check the jobs without the permission', "{ state: 'unknown',"],
  ].map(([test = '', failure = '']) => ({ test, failure, entry: '`upgrade check` no longer has the rows' })),
  {
    test: 'the upgrade check fails on a route that hides a guard, and names the policies with scopes for sessions',
    failure: "{ state: 'note',",
    entry: 'A gateway policy with `scopes` needs an issuer',
  },
];

/**
 * Removes races from that release's tests, and updates reworded messages or takes the changelog's steps where a failure would hide a test's other
 * cases. Empty it with each release too.
 */
const PATCH = join(ROOT, 'test/system/releases/previous-tests.patch');

const FILES = [
  'test/cli/',
  ...['code', 'samples', 'tutorial', 'integrations'].map((name) => `test/system/manual/${name}.io`),
];
const PROJECTS = ['smoke', 'fast', 'package'].flatMap((name) => ['--project', name]);

test('the changelog has the entries that excuse a failure', () => {
  const page = currentChanges();
  expect(CHANGES.filter(({ entry = '' }) => !page.includes(entry))).toEqual([]);
});

test("the last release's tests pass with this build, apart from the listed changes", async () => {
  const checkout = temporaryDirectory();
  // One test runs a command as another user.
  chmodSync(checkout, 0o755);
  const env = Object.fromEntries(
    Object.entries(process.env).filter(
      ([name]) => !/^(?:VITEST|THOROUGH|NODE_ENV|npm_config_local)/.test(name),
    ),
  );
  await runIn(checkout, 'git', ['clone', '--quiet', '--shared', '--no-checkout', ROOT, '.']);
  await runIn(checkout, 'git', ['checkout', '--quiet', RELEASES.at(-1)!.commit]);
  await runIn(checkout, 'git', ['apply', '--allow-empty', PATCH]);
  await runIn(checkout, 'npm', ['run', 'setup'], { env });
  rmSync(join(checkout, 'dist/package'), { recursive: true });
  cpSync(join(ROOT, 'dist/package'), join(checkout, 'dist/package'), { recursive: true });
  cpSync(join(ROOT, 'dist/src'), join(checkout, 'dist/src'), { recursive: true, filter: isDeclaration });
  provideDependencies(checkout);
  const library = libraryIn(ROOT);

  const report = join(temporaryDirectory(), 'report.json');
  await runIn(
    checkout,
    'node_modules/.bin/vitest',
    ['run', '--config', 'test/vitest.config.ts', ...PROJECTS, ...FILES],
    {
      env: { ...env, CLI: 'process', TEST_REPORT: report },
      maxBuffer: Infinity,
    },
  ).catch(() => 'the report lists the failures');
  // Packing must not have built that release's own package again.
  expect(libraryIn(checkout) === library).toBe(true);

  const { testResults, numPassedTests }: JsonTestResults = JSON.parse(readFileSync(report, 'utf8'));
  console.info(`${numPassedTests} tests of the last release have passed`);
  const failures = testResults.flatMap(({ name, status, message, assertionResults }) => {
    const failed = assertionResults.filter((each) => each.status === 'failed');
    if (status === 'failed' && failed.length === 0)
      return [{ test: relative(checkout, name), failure: message }];
    return failed.map(({ fullName, failureMessages }) => ({
      test: fullName,
      failure: String(failureMessages),
    }));
  });
  expect(FILES.filter((file) => !testResults.some(({ name }) => name.includes(file)))).toEqual([]);
  expect({
    unlisted: failures.filter((failure) => !CHANGES.some((change) => excuses(change, failure))),
    outdated: CHANGES.filter((change) => !failures.some((failure) => excuses(change, failure))),
  }).toEqual({ unlisted: [], outdated: [] });
});

/** Gives the copied package this build's dependencies, both in the checkout and once it is packed and installed. */
function provideDependencies(checkout: string): void {
  const { dependencies } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  const manifest = join(checkout, 'package.json');
  writeFileSync(manifest, JSON.stringify({ ...JSON.parse(readFileSync(manifest, 'utf8')), dependencies }));
  for (const name of Object.keys(dependencies)) {
    const link = join(checkout, 'dist/package/node_modules', name);
    mkdirSync(dirname(link), { recursive: true });
    symlinkSync(join(ROOT, 'node_modules', name), link);
  }
}

function excuses(change: Change, failed: Change): boolean {
  return failed.test === change.test && failed.failure.includes(change.failure);
}

function isDeclaration(path: string): boolean {
  return path.endsWith('.d.ts') || statSync(path).isDirectory();
}

/** The version would not tell, since that release's setup rewrites it without building. */
function libraryIn(directory: string): string {
  return readFileSync(join(directory, 'dist/package/index.js'), 'utf8');
}
