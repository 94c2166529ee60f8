import { expect, test } from 'vitest';
import { clientCases, PARTITION_CASES } from '../../support/cases.ts';
import { checkClient } from './client/check-client.ts';
import { PROPERTIES } from './client/properties.ts';
import { STORED_FAILURES } from './client/stored-failures.ts';

/** The number of generated cases for each cluster size in `npm test`. */
const SHORT_CASES = 2;

const { SEED, CASES, REPLAY: replay } = process.env;
const cases = CASES === undefined ? SHORT_CASES : clientCases(Number(CASES));

// `CASES` may ask for any number, so the test has no timeout.
test.for([3, 5])(
  'the shipped client keeps its guarantees on %i nodes',
  { timeout: 0 },
  async (nodes, { annotate }) => {
    const stored = Object.entries(STORED_FAILURES).filter(
      ([, plan]) => plan.nodes === nodes && replay === undefined,
    );
    const report = await checkClient({
      nodes,
      seed: Number(SEED),
      cases,
      replay,
      stored: Object.fromEntries(stored),
    });
    if (report.failure !== undefined) throw new Error(report.failure);
    const checked = Object.entries(PROPERTIES).map(
      ([name, text]) => [text, report.observed[name] ?? 0] as const,
    );
    // A few cases may observe nothing, but a whole run that does has checked nothing.
    if (report.cases >= clientCases(PARTITION_CASES))
      expect(checked.filter(([, count]) => count === 0)).toEqual([]);
    const faults = Object.entries(report.faults).toSorted(([one], [other]) => one.localeCompare(other));
    const rows = [...checked, ...faults].map(([text, count]) => `${String(count).padStart(14)} ${text}`);
    await annotate([`${report.cases} generated and ${stored.length} stored cases`, ...rows].join('\n'));
  },
);
