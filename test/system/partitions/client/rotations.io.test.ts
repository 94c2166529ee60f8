import { expect, test } from 'vitest';
import { cases } from '../../../support/cases.ts';
import { runVirtually } from '../../../support/virtual/run-virtually.ts';

test('under faults, entitled clients keep their watches and locks through rotations of tokens and the secret', async () => {
  const request = { seed: Number(process.env['SEED']), cases: cases(18) };
  const report = await runVirtually(new URL('check-rotations.ts', import.meta.url), request);
  expect(report).toEqual({ cases: request.cases });
});
