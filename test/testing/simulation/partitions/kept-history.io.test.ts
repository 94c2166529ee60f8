import { expect, test } from 'vitest';
import { checkSchedules, CLUSTER_SIZES } from './check-schedules.ts';
import { keptHistory } from './kept-history-scenario.ts';

// `CASES` may ask for any number, so the test has no timeout.
test.for(CLUSTER_SIZES)(
  '%i nodes read every kept revision exactly, with expiry, leases, compaction and restarts',
  { timeout: 0 },
  async (nodes, { annotate }) => {
    const { cases, observed, failure } = await checkSchedules(nodes, process.env, {
      scenario: keptHistory,
      file: 'kept-history',
    });
    if (failure !== undefined) throw new Error(failure);
    const [reads] = Object.values(observed);
    expect(reads).toBeGreaterThan(0);
    await annotate(`${cases} cases, ${reads} reads of compacted revisions`);
  },
);
