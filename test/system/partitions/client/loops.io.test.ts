import { expect, test } from 'vitest';
import { cases } from '../../../support/cases.ts';
import { runVirtually } from '../../../support/virtual/run-virtually.ts';

test('whatever runs until it is stopped works again after outages of any length, with one leader', async () => {
  const request = { seed: Number(process.env['SEED']), cases: cases(9) };
  const report = await runVirtually(new URL('check-loops.ts', import.meta.url), request);
  expect(report).toEqual({ cases: request.cases });
});
