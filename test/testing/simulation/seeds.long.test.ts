import { expect, test } from 'vitest';
import { replayCommand, runSeed } from '../../../src/testing/simulation/run.ts';

/** The first seed, derived from the test run's seed. It differs from the seeds of check-seeds.ts. */
const FIRST = (Number(process.env['SEED']) % 1_000_000) * 1_000 + 500;
/** Number of seeds in a batch, small enough for each test to report quickly. */
const SEEDS = 20;

for (let from = FIRST; from < FIRST + 3 * SEEDS; from += SEEDS)
  test(`every guarantee holds for the seeds from ${from} to ${from + SEEDS - 1}`, () => {
    for (let seed = from; seed < from + SEEDS; seed++) {
      const options = { seed, seconds: 30, ...(seed % 3 > 0 && { nodes: seed % 3 === 1 ? 3 : 5 }) };
      const { failure } = runSeed(options);
      expect(failure, `Replay: ${replayCommand(options)}`).toBeUndefined();
    }
  });

test.each([
  { seed: 105, seconds: 60, situation: 'a node gives back entries that waited behind an interrupted one' },
  { seed: 584_098_518, seconds: 30, situation: "the sessions of a workflow's workers keep expiring" },
  { seed: 479, seconds: 60, situation: 'results use up the budget while a run has children' },
  { seed: 1136, seconds: 60, situation: 'a new index shares its first step with retried ones' },
  { seed: 1547, seconds: 30, nodes: 5, situation: 'a short transaction puts one key twice' },
  { seed: 1461, seconds: 60, situation: 'a run with large values sends a batch to a full store' },
  { seed: 158_851_064, seconds: 60, situation: 'two nodes of an aged cluster have no state' },
])('every guarantee holds if $situation', ({ seed, seconds, nodes }) => {
  expect(runSeed({ seed, seconds, ...(nodes !== undefined && { nodes }) }).failure).toBeUndefined();
});
