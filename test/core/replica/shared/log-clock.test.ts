import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { LogClock } from '../../../../src/core/replica/shared/leadership.ts';

test('log time continues from the last timestamp, and follows the monotonic clock', () => {
  const clock = new LogClock(5_000, { monotonicMs: 70, wallMs: 0 });
  expect(clock.stamp({ monotonicMs: 70, wallMs: 0 })).toBe(5_000);
  expect(clock.stamp({ monotonicMs: 95.7, wallMs: 0 })).toBe(5_025);
});

test('a jump of the wall clock does not change log time', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: -(10 ** 12), max: 10 ** 12 }), (wallMs) => {
      const clock = new LogClock(100, { monotonicMs: 0, wallMs: 0 });
      expect(clock.stamp({ monotonicMs: 10, wallMs })).toBe(110);
    }),
  );
});

test('a monotonic clock that goes backward violates an invariant', () => {
  const clock = new LogClock(100, { monotonicMs: 50, wallMs: 0 });
  clock.stamp({ monotonicMs: 60, wallMs: 0 });
  expect(() => clock.stamp({ monotonicMs: 55, wallMs: 0 })).toThrow('log time never goes back');
});
