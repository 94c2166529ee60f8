import { expect, test } from 'vitest';
import { cases } from '../../support/cases.ts';
import { runVirtually } from '../../support/virtual/run-virtually.ts';

test('a wrong value for any method or option has an effect or a StoreError, and disturbs no other call', async () => {
  const request = { seed: Number(process.env['SEED']), values: cases(3) };
  const report = await runVirtually<{ calls: number; failures: string[] }>(
    new URL('pass-wrong-values.ts', import.meta.url),
    request,
  );
  expect(report.failures).toEqual([]);
  expect(report.calls).toBeGreaterThan(2_000);
});
