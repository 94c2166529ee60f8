import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import type { BenchmarkResult } from '../../../bench/report/benchmark-result.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const run = promisify(execFile);
const BENCH = fileURLToPath(new URL('../../../bench/bench.ts', import.meta.url));
const FLAME = fileURLToPath(new URL('../../../bench/flame.ts', import.meta.url));
const REQUESTED = ['put-one-by-one', 'gets'];

test('the bench runs its benchmarks in quick mode, and leaves nothing behind', async () => {
  const out = temporaryDirectory();
  const words = [BENCH, '--quick', '--json', '--only', REQUESTED.join(','), '--peers', 'etcd', '--out', out];
  const { stdout } = await run(process.execPath, words, { timeout: 100_000 });
  const { answers } = JSON.parse(stdout) as { readonly answers: readonly BenchmarkResult[] };
  expect(answers.map(({ name }) => name)).toEqual(REQUESTED);
  for (const { medians, ceiling } of answers) {
    for (const name of ['perSecond', 'p50Ms', 'p99Ms']) expect(medians['kvorum']?.[name]).toBeGreaterThan(0);
    for (const metric of Object.values(medians['kvorum'] ?? {})) expect(metric).toBeGreaterThanOrEqual(0);
    expect(ceiling?.perSecond).toBeGreaterThan(medians['etcd']?.['perSecond'] ?? 0);
  }
  expect(readdirSync(out).toSorted()).toEqual(['bench.json', 'bench.md', 'latency.svg', 'per-second.svg']);
});

test('an interrupted bench also stops its nodes', async () => {
  const temporary = temporaryDirectory();
  const bench = spawn(process.execPath, [BENCH, '--only', 'puts', '--peers', 'none'], {
    env: { ...process.env, TMPDIR: temporary },
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  const ended = once(bench, 'exit');
  let output = '';
  for await (const text of bench.stderr.setEncoding('utf8')) {
    output += String(text);
    if (/in flight: \d/.test(output)) break;
  }
  bench.kill('SIGINT');
  expect(await ended).toEqual([130, null]);
  // A node's directory is removed when the node has exited.
  expect(readdirSync(temporary)).toEqual([]);
});

test('an unknown benchmark is rejected with a list of the known ones', async () => {
  await expect(run(process.execPath, [BENCH, '--only', 'nothing'])).rejects.toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/no such benchmark: nothing\. Available: put-over-disk, puts, /) as string,
  });
});

test('a flame graph is drawn for the leader, a follower and the client', async () => {
  const out = temporaryDirectory();
  const words = [FLAME, '--cold', '--seconds', '1', '--out', out];
  const { stdout } = await run(process.execPath, words, { timeout: 100_000 });
  for (const name of ['leader', 'follower', 'client']) {
    expect(stdout).toMatch(new RegExp(`^${name}: put, 256 in flight: busy \\d+ %`, 'm'));
    const profile = JSON.parse(readFileSync(join(out, `${name}.cpuprofile`), 'utf8')) as object;
    expect(profile).toHaveProperty('samples');
    expect(readFileSync(join(out, `${name}.svg`), 'utf8')).toMatch(/^<svg /);
  }
  expect(stdout).toMatch(/ src\/core\/replica$/m);
});
