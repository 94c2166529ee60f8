import { expect } from 'vitest';
import { replayCommand, runSeed } from '../../../src/testing/simulation/run.ts';
import { cases } from '../../support/cases.ts';

/** The first seed, derived from the test run's seed, which is new each time. */
export const BASE: number = (Number(process.env['SEED']) % 1_000_000) * 1000;

/** Number of seeds in a batch. seeds.long.test.ts runs more. */
const SEEDS = cases(15);

/** Checks every guarantee on a batch of seeds. Each batch has its own test file, so that they run in parallel. */
export function checkSeeds(batch: number, size: { readonly nodes?: number } = {}): void {
  const first = BASE + batch * SEEDS;
  for (let seed = first; seed < first + SEEDS; seed++) {
    const options = { seed, seconds: 30, ...size };
    const { failure } = runSeed(options);
    if (failure === undefined) continue;
    expect.unreachable(`${failure.detail}\nReplay: ${replayCommand(options)}\n${failure.stack ?? ''}`);
  }
}
