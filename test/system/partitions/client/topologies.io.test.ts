import { expect, test } from 'vitest';
import { cases } from '../../../support/cases.ts';
import { runVirtually } from '../../../support/virtual/run-virtually.ts';

test('one address reaches every node, and a reload or a new leader delays no call beyond the hedging delays', async () => {
  const request = { seed: Number(process.env['SEED']), cases: cases(60) };
  const report = await runVirtually(new URL('check-topologies.ts', import.meta.url), request);
  expect(report).toEqual({ cases: request.cases });
});
