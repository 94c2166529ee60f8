import { expect, test } from 'vitest';
import { CommitLatency } from '../../../../src/core/replica/snapshots/commit-latency.ts';

/** Commits entries one after another, each with its latency. Returns the time of the last commit. */
function commitAll(
  delay: CommitLatency,
  startMs: number,
  delaysMs: readonly number[],
  isUsual: boolean,
): number {
  let nowMs = startMs;
  for (const [at, delayMs] of delaysMs.entries()) {
    delay.follow({ lastIndex: at + 1, commitIndex: at }, nowMs, { isUsual });
    nowMs += delayMs;
    delay.follow({ lastIndex: at + 1, commitIndex: at + 1 }, nowMs, { isUsual });
  }
  return nowMs;
}

const times = (count: number, ms: number): readonly number[] => Array.from({ length: count }, () => ms);

test('commits with the usual latency are not late', () => {
  const delay = new CommitLatency();
  expect(delay.isLate(0)).toBe(false);
  expect(delay.isLate(commitAll(delay, 0, times(100, 5), true))).toBe(false);
});

test('an entry that has waited long counts as late before it is committed', () => {
  const delay = new CommitLatency();
  const nowMs = commitAll(delay, 0, times(100, 5), true);
  delay.follow({ lastIndex: 101, commitIndex: 100 }, nowMs, { isUsual: true });
  expect(delay.isLate(nowMs + 9)).toBe(false);
  expect(delay.isLate(nowMs + 11)).toBe(true);
});

test('commits are late after several slow ones, until they are fast again', () => {
  const delay = new CommitLatency();
  const quietMs = commitAll(delay, 0, times(100, 5), true);
  const lateMs = commitAll(delay, quietMs, times(10, 20), false);
  expect(delay.isLate(lateMs)).toBe(true);
  expect(delay.isLate(commitAll(delay, lateMs, times(10, 5), false))).toBe(false);
});

test('slow commits during snapshots do not change the usual commit latency', () => {
  const delay = new CommitLatency();
  const quietMs = commitAll(delay, 0, times(100, 5), true);
  expect(delay.isLate(commitAll(delay, quietMs, times(1000, 20), false))).toBe(true);
});

test('low latencies never count as late, and old measurements are ignored', () => {
  const delay = new CommitLatency();
  const quickMs = commitAll(delay, 0, times(100, 1), true);
  const stillQuickMs = commitAll(delay, quickMs, times(100, 3), false);
  expect(delay.isLate(stillQuickMs)).toBe(false);
  const lateMs = commitAll(delay, stillQuickMs, times(10, 20), false);
  expect(delay.isLate(lateMs + 900)).toBe(true);
  expect(delay.isLate(lateMs + 1100)).toBe(false);
  delay.follow({ lastIndex: 101, commitIndex: 100 }, lateMs + 2000, { isUsual: false });
  expect(delay.isLate(lateMs + 2900)).toBe(true);
  expect(delay.isLate(lateMs + 3100)).toBe(false);
});

test('a new leadership resets the measurements', () => {
  const delay = new CommitLatency();
  const nowMs = commitAll(delay, 0, [...times(100, 5), ...times(10, 50)], true);
  expect(delay.isLate(nowMs)).toBe(true);
  delay.clear();
  expect(delay.isLate(nowMs)).toBe(false);
});
