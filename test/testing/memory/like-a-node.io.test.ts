import { expect, test } from 'vitest';
import { cases } from '../../support/cases.ts';
import { runVirtually } from '../../support/virtual/run-virtually.ts';

test('programs of several clients, which crash and pause, give the same results in memory as on a node', async () => {
  const request = { seed: Number(process.env['SEED']), cases: cases(18) };
  const report = await runVirtually(new URL('compare-with-node.ts', import.meta.url), request);
  expect(report).toEqual({ cases: request.cases });
});
