import { expect, test } from 'vitest';
import {
  compactionPoint,
  entriesHeldMax,
  isWorthwhile,
  needsCompaction,
} from '../../../../src/core/replica/persistence/compaction.ts';
import type { ReplicaConfig } from '../../../../src/core/replica/shared/config.ts';

const config = {
  logEntriesMax: 100,
  logCompactionBytes: 40_000,
  logBytesMax: 10_000,
  logEntriesKept: 40,
} as ReplicaConfig;
const EVERYWHERE = Number.MAX_SAFE_INTEGER;
const log = (entries: number, bytes = 0): { firstIndex: number; entries: number; bytes: number } => ({
  firstIndex: 1,
  entries,
  bytes,
});

test('a log is compacted when it has too many entries or bytes', () => {
  expect(needsCompaction(log(100, 10_000), config)).toBe(false);
  expect(needsCompaction(log(101, 1), config)).toBe(true);
  expect(needsCompaction(log(1, 10_001), config)).toBe(true);
});

test('a log of few large entries, such as batches, is compacted by its bytes', () => {
  const roomy = { ...config, logBytesMax: 1_000_000 };
  expect([needsCompaction(log(20, 40_000), roomy), needsCompaction(log(20, 40_001), roomy)]).toEqual([
    false,
    true,
  ]);
  expect(compactionPoint(log(20, 40_001), { synced: 20, reached: EVERYWHERE, stateBytes: 0 }, roomy)).toBe(
    16,
  );
  expect(compactionPoint(log(20, 40_001), { synced: 20, reached: 3, stateBytes: 0 }, roomy)).toBe(3);
});

test('compaction retains some entries for slow followers', () => {
  expect(compactionPoint(log(120), { synced: 120, reached: EVERYWHERE, stateBytes: 0 }, config)).toBe(80);
});

test('compaction stops before entries whose state is not on disk', () => {
  expect(compactionPoint(log(120), { synced: 30, reached: EVERYWHERE, stateBytes: 0 }, config)).toBe(30);
});

test('a log with too many bytes retains at most half of the limit', () => {
  const needs = { synced: 10, reached: EVERYWHERE, stateBytes: 0 };
  expect(compactionPoint(log(10, 20_000), needs, config)).toBe(8);
});

test('entries that a follower needs are retained until the log exceeds its limit several times', () => {
  const needs = { synced: 1000, reached: 50, stateBytes: 0 };
  expect(compactionPoint(log(120), needs, config)).toBe(50);
  expect(compactionPoint(log(400), needs, config)).toBe(50);
  expect(compactionPoint(log(500), needs, config)).toBe(100);
});

test('a log that is small compared to the state may retain more entries', () => {
  expect(entriesHeldMax(log(1000, 8000), 0, config)).toBe(400);
  expect(entriesHeldMax(log(1000, 8000), 120_000, config)).toBe(750);
  expect(entriesHeldMax(log(1000, 8000), 1e9, config)).toBe(1000);
});

test('the log is compacted in large steps, not entry by entry', () => {
  expect([isWorthwhile(log(800), 99), isWorthwhile(log(800), 100)]).toEqual([false, true]);
  expect([isWorthwhile(log(3), 0), isWorthwhile(log(3), 1)]).toEqual([false, true]);
});
