import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { benchmarksAgainst } from '../../bench/benchmarks/against.ts';
import { meetsThresholds, evaluateBenchmark } from '../../bench/report/benchmark-result.ts';
import { present } from '../../src/lib/base/assert.ts';

const BENCH = fileURLToPath(new URL('../../bench/bench.ts', import.meta.url));

/** Evaluates rounds of puts. Each round has the CPU time of this build and of the other build. */
function isWithin(limit: number, rounds: readonly (readonly [number, number])[]): boolean {
  const puts = present(
    benchmarksAgainst({ name: 'old', program: '', library: '' }, limit)[0],
    'puts come first',
  );
  const measurements = rounds.map(([own, old]) => ({ kvorum: { cpuMicros: own }, old: { cpuMicros: old } }));
  return meetsThresholds([evaluateBenchmark(puts, ['kvorum', 'old'], measurements)]);
}

test('a build passes if the median of its per-round ratios is within the limit', () => {
  const slowOnce = [
    [30, 30],
    [31, 30],
    [60, 30],
  ] as const;
  expect(isWithin(1.05, slowOnce)).toBe(true);
  expect(isWithin(1.02, slowOnce)).toBe(false);
  // The host slowed down between the rounds, which changes no ratio.
  expect(
    isWithin(1.05, [
      [30, 30],
      [90, 90],
      [60, 60],
    ]),
  ).toBe(true);
  expect(isWithin(1.05, [])).toBe(false);
});

test.each([
  [['--limit', '1.05'], '--limit needs --against'],
  [['--against', 'HEAD', '--limit', 'five'], '--limit must be a ratio such as 1.1'],
  [['--against', 'no-such-commit'], 'the history has no commit no-such-commit'],
  [['--only', 'puts,putz'], 'no such benchmark: putz'],
  [['--rtt', '100ms'], '--rtt must be 0, or a whole number'],
  [['--rtt', '1'], '--rtt must be 0, or a whole number'],
  [['--rtt', '100', '--only', 'puts,gateway'], 'no such benchmark with --rtt: gateway'],
  [['--rtt', '100', '--against', 'HEAD'], '--rtt cannot be combined with --against'],
  [['--loads', 'puts'], '--loads and --secured need --only stores'],
  [['--only', 'stores,puts', '--secured'], '--loads and --secured need --only stores'],
  [['--only', 'stores', '--loads', 'puts,putz'], 'no such load: putz'],
  [['--against=--all'], 'the history has no commit --all'],
])('the benchmark runner rejects %j', async (words, why) => {
  const refused = await promisify(execFile)(process.execPath, [BENCH, ...words]).catch(
    (error: unknown) => error,
  );
  expect(refused).toMatchObject({ code: 2, stderr: expect.stringContaining(why) });
});
