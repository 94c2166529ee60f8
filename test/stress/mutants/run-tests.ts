import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { mutantEnvironment } from './mutant.ts';
import type { SearchResult } from './seek.ts';

/** Results of the tests, as vitest writes them. */
interface Report {
  readonly testResults: readonly {
    readonly name: string;
    readonly status: string;
    readonly assertionResults: readonly { readonly status: string; readonly title: string }[];
  }[];
}

/** Runs unit tests with a mutant, or else with the correct sources, until one fails. */
export async function runTests(
  root: string,
  words: readonly string[],
  mutant?: string,
): Promise<SearchResult> {
  const vitest = join(root, 'node_modules/vitest/vitest.mjs');
  const report = join(mkdtempSync(join(tmpdir(), 'kvorum-report-')), 'report.json');
  const flags = ['run', '--config', 'test/vitest.config.ts', '--project', 'unit', '--bail', '1'];
  // The last line that `times` prints is the CPU time of all processes that the shell has started.
  const child = spawn(
    'sh',
    ['-c', '"$@" >&2; status=$?; times; exit $status', 'sh', process.execPath, vitest, ...flags, ...words],
    {
      cwd: root,
      env: { ...process.env, ...mutantEnvironment(mutant), TEST_REPORT: report, THOROUGH: '1' },
      stdio: ['ignore', 'pipe', 'ignore'],
    },
  );
  const [times, [status]] = await Promise.all([text(child.stdout), once(child, 'close')]);
  const { testResults } = JSON.parse(readFileSync(report, 'utf8')) as Report;
  rmSync(dirname(report), { recursive: true });
  const broken = testResults.filter(({ status }) => status === 'failed');
  const found = broken.flatMap(({ name, assertionResults }) => {
    const failed = assertionResults.find(({ status }) => status === 'failed');
    return [failed === undefined ? name : `the test '${failed.title}'`];
  });
  // Uncaught errors fail the run, even if all of its tests pass.
  if (status !== 0) found.push('an error outside of the tests');
  const seeds = testResults.reduce((sum, { assertionResults }) => sum + assertionResults.length, 0);
  return { property: found[0], detail: undefined, seed: undefined, seeds, cpuSeconds: secondsOf(times) };
}

/** Adds up the times in the last line, such as `0m1.250s 0m0.120s`. */
function secondsOf(times: string): number {
  const last = times.trim().split('\n').at(-1) ?? '';
  const parts = Array.from(last.matchAll(/(\d+)m([\d.]+)s/g), ([, minutes, seconds]) => [minutes, seconds]);
  return parts.reduce((sum, [minutes, seconds]) => sum + 60 * Number(minutes) + Number(seconds), 0);
}
