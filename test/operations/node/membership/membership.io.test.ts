import { expect, test } from 'vitest';
import { cases } from '../../../support/cases.ts';
import { runVirtually } from '../../../support/virtual/run-virtually.ts';

test("an operator's joins, replacements, removals, spares, holds and restarts leave the members of the model", async () => {
  const request = { seed: Number(process.env['SEED']), count: cases(30) };
  const { failure } = await runVirtually<{ readonly failure: string }>(
    new URL('check-membership.ts', import.meta.url),
    request,
  );
  expect(failure).toBe('');
});
