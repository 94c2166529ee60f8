import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import type { BenchmarkResult } from '../../../bench/report/benchmark-result.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const BENCH = join(import.meta.dirname, '../../../bench/bench.ts');

test('the benchmark compares jobs with BullMQ on Redis', async () => {
  const out = temporaryDirectory();
  const words = [BENCH, '--quick', '--json', '--only', 'jobs', '--out', out];
  const { stdout } = await promisify(execFile)(process.execPath, words, { timeout: 100_000 });
  const { answers } = JSON.parse(stdout) as { readonly answers: readonly BenchmarkResult[] };
  expect(Object.keys(answers[0]?.medians ?? {})).toEqual(['kvorum', 'bullmq']);
});
