import { expect, test } from 'vitest';
import { replayCommand, runSeed, type RunOptions } from '../../../src/testing/simulation/run.ts';
import { cases } from '../../support/cases.ts';

/** The first seed, derived from the test run's seed, which is new each time. */
const BASE = (Number(process.env['SEED']) % 1_000_000) * 1000;

/** Number of seeds in each of three batches. seeds.long.test.ts runs more. */
const SEEDS = cases(15);

function mustHold(options: RunOptions): void {
  const { failure } = runSeed(options);
  if (failure === undefined) return;
  expect.unreachable(`${failure.detail}\nReplay: ${replayCommand(options)}\n${failure.stack ?? ''}`);
}

for (let batch = 0; batch < 3; batch++) {
  const from = BASE + batch * SEEDS;
  test(`every guarantee holds for the seeds from ${from} to ${from + SEEDS - 1}`, () => {
    for (let seed = from; seed < from + SEEDS; seed++)
      mustHold(batch === 0 ? { seed, seconds: 30 } : { seed, seconds: 30, nodes: batch === 1 ? 3 : 5 });
  });
}

test('a crash that loses a received snapshot takes back nothing that a client saw', () => {
  expect(runSeed({ seed: 691_668_020, nodes: 3, seconds: 30 }).failure).toBeUndefined();
});

test('a seed always gives the same run', () => {
  const first = runSeed({ seed: BASE, nodes: 5, seconds: 20 });
  const second = runSeed({ seed: BASE, nodes: 5, seconds: 20 });
  const other = runSeed({ seed: BASE + 1, nodes: 5, seconds: 20 });
  expect(second.trace).toBe(first.trace);
  expect(second.marks).toEqual(first.marks);
  expect(other.trace).not.toBe(first.trace);
});

test('disks that acknowledge writes before they are durable are detected', () => {
  // With the first seed, the load is low and the disks are fast.
  for (const seed of [1_053_796_424, BASE, BASE + 1, BASE + 2, BASE + 3, BASE + 4]) {
    const { failure } = runSeed({ seed, nodes: 3, seconds: 20, canary: true });
    const expected = ['durable before the answer', 'committed is durable on a majority', 'log bounds'];
    expect(expected).toContain(failure?.property);
  }
});

test('a run with faults disabled contains no fault', () => {
  const { failure, marks } = runSeed({ seed: BASE, nodes: 3, seconds: 10, faults: [] });
  expect(failure).toBeUndefined();
  expect(Object.keys(marks).filter((name) => name.startsWith('fault') || name.startsWith('message'))).toEqual(
    [],
  );
});

test('the replay command of a run contains its options', () => {
  expect(replayCommand({ seed: 7 })).toBe('npm run sim -- --seed 7');
  expect(replayCommand({ seed: 7, nodes: 5, seconds: 20, faults: ['crash', 'drop'] })).toBe(
    'npm run sim -- --seed 7 --nodes 5 --seconds 20 --faults crash,drop',
  );
});
