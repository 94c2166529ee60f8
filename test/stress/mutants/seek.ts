/**
 * The subprocess that `npm run stress -- mutants` starts. It runs seeds until one fails or its
 * time budget is used up.
 */

import { runSeed } from '../../../src/testing/simulation/run.ts';

export interface SearchResult {
  /** Property or checker that found the bug. Undefined if none did. */
  readonly property: string | undefined;
  readonly detail: string | undefined;
  readonly seed: number | undefined;
  readonly seeds: number;
  readonly cpuSeconds: number;
}

const [firstSeed = '1', budgetSeconds = '60'] = process.argv.slice(2);
console.info(JSON.stringify(seek(Number(firstSeed), Number(budgetSeconds))));

function seek(first: number, budget: number): SearchResult {
  for (let seed = first; ; seed++) {
    console.error(seed);
    // Use only the seed, as in a normal run.
    const { failure } = runSeed({ seed });
    const seeds = seed - first + 1;
    if (failure !== undefined) {
      return { property: failure.property, detail: failure.detail, seed, seeds, cpuSeconds: cpuSeconds() };
    }
    if (cpuSeconds() > budget) {
      return { property: undefined, detail: undefined, seed: undefined, seeds, cpuSeconds: cpuSeconds() };
    }
  }
}

function cpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}
