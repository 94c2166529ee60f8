/**
 * Runs the last release's own tests of the command line and of its manual, in its own checkout, with this build's
 * package. Tests that are changed along with the product cannot show that a user's program still works.
 */

import { chmodSync, cpSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join, relative } from 'node:path';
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
    test: 'a lock may have the name of a subcommand that was added later',
    failure: 'locks-and-queues.io.test.ts:58:',
    entry: '`lock hold NAME -- COMMAND`',
  },
  {
    test: '`events --since 1970-01-01` lists all events, not only the latest',
    failure: 'expected [ 3, 1, 5 ]',
    entry: '`--last` of `logs`, `events`',
  },
  {
    test: 'the command shows the last lines of a time range',
    failure: 'logs.io.test.ts:221:',
    entry: '`--last` of `logs`, `events`',
  },
  {
    test: "an export by a user who may not read the cluster's status names the missing permission",
    failure: 'order-money.io.test.ts:138:',
    entry: '`shop order export` no longer needs',
  },
];

/**
 * Removes races from that release's tests, and updates reworded messages where the failure would hide a test's other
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
  expect(await versionIn(checkout)).toBe(await versionIn(ROOT));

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

function excuses(change: Change, failed: Change): boolean {
  return failed.test === change.test && failed.failure.includes(change.failure);
}

function isDeclaration(path: string): boolean {
  return path.endsWith('.d.ts') || statSync(path).isDirectory();
}

function versionIn(directory: string): Promise<string> {
  return runIn(directory, process.execPath, ['dist/package/kvorum.js', '--version']);
}
