import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import type { BenchmarkResult } from '../../../../bench/report/benchmark-result.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const BENCH = join(import.meta.dirname, '../../../../bench/bench.ts');

test('the benchmarks compare collections with PostgreSQL, and measure a backfill', async () => {
  const out = temporaryDirectory();
  const words = [BENCH, '--quick', '--json', '--only', 'collections,backfill', '--out', out];
  const { stdout } = await promisify(execFile)(process.execPath, words, { timeout: 100_000 });
  const [compared, backfill] = (JSON.parse(stdout) as { readonly answers: BenchmarkResult[] }).answers;
  expect(Object.keys(compared?.medians ?? {})).toEqual(['kvorum', 'postgres', 'postgres-quorum']);
  expect(compared?.medians['postgres']?.['bytesPerDocument']).toBeGreaterThan(0);
  expect(backfill?.medians['kvorum']?.['backfillSeconds']).toBeGreaterThan(0);
});
