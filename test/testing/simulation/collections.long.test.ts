import { expect, test } from 'vitest';
import { OVERLAPPED_BACKFILL } from '../../../src/testing/simulation/checkers/collection/backfill-coverage.ts';
import { runCollectionSeed } from '../../stress/collections/run-collection-seed.ts';

/** `npm run stress -- collections` runs 500. */
const SEEDS = 12;

test('under all faults, indexes equal the documents, and one of racing inserts wins', () => {
  const seen = new Set<string>();
  for (let seed = 1; seed <= SEEDS; seed++) {
    const { failure, marks } = runCollectionSeed(seed);
    expect(failure, `Replay: npm run stress -- collections --seed ${seed} --seeds 1`).toBeUndefined();
    for (const mark of Object.keys(marks)) seen.add(mark);
  }
  expect([...seen]).toEqual(
    expect.arrayContaining([
      OVERLAPPED_BACKFILL,
      'backfill met a fault',
      'racing insert lost',
      'live query changed',
    ]),
  );
});
