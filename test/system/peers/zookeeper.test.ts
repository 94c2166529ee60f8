import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import type { BenchmarkResult } from '../../../bench/report/benchmark-result.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const BENCH = join(import.meta.dirname, '../../../bench/bench.ts');
const TIMEOUT_MS = 240_000;

test('the benchmark compares keys, memory and failover with ZooKeeper', { timeout: TIMEOUT_MS }, async () => {
  const flags = ['--quick', '--json', '--only=stores,failover', '--peers=zookeeper'];
  const words = [BENCH, ...flags, '--out', temporaryDirectory()];
  const { stdout } = await promisify(execFile)(process.execPath, words, { timeout: TIMEOUT_MS });
  const { answers } = JSON.parse(stdout) as { readonly answers: readonly BenchmarkResult[] };
  const compared = answers
    .flatMap(({ verdicts }) => verdicts)
    .filter(({ over, reached = 0 }) => over === 'zookeeper' && reached > 0);
  expect(compared.map(({ figure }) => figure).join(' ')).toBe(
    'puts batchedPuts gets staleGets singlePuts idleMib loadedMib pauseMs silentPauseMs',
  );
});
