import { expect, test } from 'vitest';
import { Clock } from '../../../src/core/raft/state.ts';

test('the clock starts at 0, and advances only when its time is set', () => {
  const clock = new Clock(10);
  clock.set(5_000);
  clock.set(5_250.5);
  clock.tick();
  expect(clock.nowMs).toBe(250.5);
});

test('without an external clock, each tick adds a fixed time', () => {
  const clock = new Clock(10);
  clock.tick();
  clock.tick();
  expect(clock.nowMs).toBe(20);
  clock.set(7);
  clock.set(9);
  expect(clock.nowMs).toBe(22);
});

test('the clock refuses to go backward', () => {
  const clock = new Clock(10);
  clock.set(5);
  expect(() => clock.set(4)).toThrow('a monotonic clock never goes back');
});
