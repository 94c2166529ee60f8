import { expect, test } from 'vitest';
import { linesOf, writeSteps } from '../../../cli/connection/write-steps.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';

const STEPS = Array.from({ length: 500 }, (_, at) => ({ line: at + 2 }));

test('several steps are in flight at once, up to the limit', async () => {
  let [inFlight, most] = [0, 0];
  const { written, error } = await writeSteps(STEPS, 64, async () => {
    inFlight += 1;
    most = Math.max(most, inFlight);
    await new Promise(setImmediate);
    inFlight -= 1;
  });
  expect(error).toBeUndefined();
  expect(linesOf(written)).toBe('2-501');
  expect(most).toBe(64);
});

test('after an error no new step starts, and the steps in flight are reported', async () => {
  const failure = new StoreError('TIMEOUT', 'no reply');
  const begun: number[] = [];
  const { written, unknown, error } = await writeSteps(STEPS, 64, async ({ line }) => {
    begun.push(line);
    await new Promise(setImmediate);
    if (line === 10) throw failure;
  });
  expect(error).toBe(failure);
  expect(linesOf(unknown)).toBe('10');
  expect(begun).toHaveLength(written.length + 1);
  expect(begun.length).toBeLessThan(STEPS.length);
});
