import { expect, test } from 'vitest';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { failoverSubject, loadSubject } from '../../../src/testing/simulation/election-runs.ts';
import { runSeed } from '../../../src/testing/simulation/run.ts';
import { cases } from '../../support/cases.ts';

const SEEDS = Array.from({ length: cases(9) }, (_, at) => Number(process.env['SEED']) + at);

test.each([
  ['load alone deposes no leader', loadSubject, 'leader watched under load on slow links'],
  ['a write commits within 7 round trips of a crash', failoverSubject, 'failover timed'],
])('%s', (_, subjectOf, mark) => {
  for (const seed of SEEDS) {
    const options = { seed, nodes: 3 + (seed % 3), seconds: 40 };
    const { failure, marks } = runSeed(options, () => subjectOf(new SeededRandom(seed)));
    expect(failure).toBeUndefined();
    expect(marks[mark]).toBeGreaterThan(0);
  }
});
