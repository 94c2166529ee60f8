import { expect, test } from 'vitest';
import { PARTITION_CASES } from '../../../support/cases.ts';
import { checkSchedules, CLUSTER_SIZES } from './check-schedules.ts';
import { PROPERTIES } from './partition-properties.ts';

// `CASES` may ask for any number, so the test has no timeout.
test.for(CLUSTER_SIZES)(
  '%i nodes keep their guarantees',
  { timeout: 0 },
  async (nodes, { annotate, task }) => {
    const { cases, observed, faults, failure } = await checkSchedules(nodes, process.env);
    if (failure !== undefined) throw new Error(failure);
    // A few cases may observe nothing, but a whole run that does has checked nothing.
    if (cases >= PARTITION_CASES) expect(Object.values(observed)).not.toContain(0);
    const checked = PROPERTIES.map(
      ({ name, observations }) => [`${observations}: ${name}`, observed[name]!] as const,
    );
    task.meta.checked = { title: `${nodes} nodes`, counts: { cases, ...Object.fromEntries(checked) } };
    const rows = [
      ...checked.map(([text, count]) => row(count, text)),
      ...Object.keys(faults)
        .toSorted()
        .map((name) => row(faults[name], name)),
    ];
    await annotate([`${cases} cases`, ...rows].join('\n'));
  },
);

function row(count: number | undefined, text: string): string {
  return `${String(count).padStart(14)} ${text}`;
}
