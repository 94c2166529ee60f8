import { expect, test } from 'vitest';
import { cases } from '../../../support/cases.ts';
import { runVirtually } from '../../../support/virtual/run-virtually.ts';

test.for([3, 5])(
  'on %i nodes, the owners of shards lose no update while members and faults come and go, and end with even shares',
  async (nodes) => {
    const request = { nodes, seed: Number(process.env['SEED']), cases: cases(9) };
    const report = await runVirtually(new URL('check-shards.ts', import.meta.url), request);
    expect(report).toEqual({ cases: request.cases });
  },
);
