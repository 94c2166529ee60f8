/** The calendar of scheduled backups. Several cases are bugs that users of other schedulers have reported. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { DAY_MS } from '../../../src/lib/base/time-units.ts';
import { TimeZone } from '../../../src/lib/calendar/time-zone.ts';
import {
  isDue,
  type BackupCadence,
  slotAt,
  type SlotRun,
} from '../../../src/operations/backup/plan/slots.ts';

const HOUR = 3_600_000;
const cadence = (zone: string, at = '03:00', everyMs = DAY_MS, weekday = 0): BackupCadence => {
  const [hours = 0, minutes = 0] = at.split(':').map(Number);
  return { everyMs, atMinutes: 60 * hours + minutes, weekday, zone: new TimeZone(zone) };
};

/** Returns all slots between two times, in the schedule's local time. */
function slotsOf(when: BackupCadence, from: string, to: string): readonly string[] {
  const found: string[] = [];
  let { nextMs } = slotAt(when, Date.parse(from));
  for (; nextMs < Date.parse(to); { nextMs } = slotAt(when, nextMs))
    found.push(new Date(when.zone.wallClockMs(nextMs)).toISOString().slice(5, 16));
  return found;
}

test('a time skipped by daylight saving time moves by one hour, and a repeated time counts once', () => {
  const march = slotsOf(cadence('America/New_York', '02:30'), '2019-03-09T00:00Z', '2019-03-12T00:00Z');
  expect(march).toEqual(['03-09T02:30', '03-10T03:30', '03-11T02:30']);
  const november = slotsOf(cadence('America/New_York', '01:30'), '2019-11-02T00:00Z', '2019-11-05T00:00Z');
  expect(november).toEqual(['11-02T01:30', '11-03T01:30', '11-04T01:30']);
  // In Chile, daylight saving time starts at midnight.
  const midnight = slotsOf(cadence('America/Santiago', '00:00'), '2025-09-06T00:00Z', '2025-09-09T00:00Z');
  expect(midnight).toEqual(['09-06T00:00', '09-07T01:00', '09-08T00:00']);
});

test('hourly backups continue when daylight saving time starts or ends', () => {
  const hourly = cadence('Europe/London', '00:00', HOUR);
  expect(slotsOf(hourly, '2024-10-27T00:30Z', '2024-10-27T03:30Z')).toHaveLength(3);
  expect(slotsOf(hourly, '2024-03-31T00:30Z', '2024-03-31T03:30Z')).toHaveLength(3);
});

test('times within a day are counted from --at, and weeks start on the chosen day', () => {
  const fiveHourly = cadence('UTC', '03:00', 5 * HOUR);
  expect(slotsOf(fiveHourly, '2026-01-01T03:00Z', '2026-01-02T04:00Z')).toEqual([
    '01-01T08:00',
    '01-01T13:00',
    '01-01T18:00',
    '01-01T23:00',
    '01-02T03:00',
  ]);
  const fridays = slotsOf(cadence('UTC', '03:00', 7 * DAY_MS, 5), '2026-01-01T00:00Z', '2026-01-20T00:00Z');
  expect(fridays).toEqual(['01-02T03:00', '01-09T03:00', '01-16T03:00']);
});

const zones = fc.constantFrom(
  'UTC',
  'Europe/Berlin',
  'America/New_York',
  'Australia/Lord_Howe',
  'Asia/Kolkata',
);
const times = fc.integer({ min: Date.UTC(2020, 0), max: Date.UTC(2030, 0) });
const cadences = fc.record({
  zone: zones.map((name) => new TimeZone(name)),
  everyMs: fc.constantFrom(60_000, HOUR, 5 * HOUR, DAY_MS, 3 * DAY_MS, 7 * DAY_MS),
  atMinutes: fc.integer({ min: 0, max: 1439 }),
  weekday: fc.integer({ min: 0, max: 6 }),
});

test('every timestamp belongs to exactly one slot', async () => {
  await fc.assert(
    fc.property(cadences, times, (when, nowMs) => {
      const { slotMs, nextMs } = slotAt(when, nowMs);
      expect(slotMs).toBeLessThanOrEqual(nowMs);
      expect(nextMs).toBeGreaterThan(nowMs);
      expect(slotAt(when, slotMs)).toEqual({ slotMs, nextMs });
      expect(slotAt(when, nextMs - 1)).toEqual({ slotMs, nextMs });
      expect(slotAt(when, nextMs).slotMs).toBe(nextMs);
      expect(nextMs - slotMs).toBeLessThanOrEqual(when.everyMs + HOUR);
    }),
  );
});

/** Runs a daily schedule against a clock that shows the given days. Returns the days whose slot got a backup. */
function follow(days: readonly number[], sinceMs = 0): readonly number[] {
  const daily = cadence('UTC');
  const runs: SlotRun[] = [];
  for (const day of days) {
    const slot = slotAt(daily, day * DAY_MS);
    if (isDue(slot, runs, sinceMs)) runs.unshift({ slotMs: slot.slotMs });
  }
  return runs.map(({ slotMs }) => Math.ceil(slotMs / DAY_MS)).toReversed();
}

test('each slot gets one backup, and after several missed slots only one catch-up backup runs', () => {
  expect(follow([1, 1, 1.1, 2, 2, 9, 9, 10])).toEqual([1, 2, 9, 10]);
});

test('a clock that jumps back repeats no backup, and one that ran ahead prevents none', () => {
  expect(follow([1, 2, 3, 1, 2, 3, 4])).toEqual([1, 2, 3, 4]);
  expect(follow([1, 365, 1, 2, 3, 4])).toEqual([1, 365, 2, 3, 4]);
  expect(follow([5, 7, 5, 6, 7, 8])).toEqual([5, 7, 6, 7, 8]);
});

test('a new schedule waits for its first slot, even if a clock was ahead when it started', () => {
  const sinceMs = 4.5 * DAY_MS;
  expect(follow([4.5, 4.9, 5, 6, 7], sinceMs)).toEqual([6, 7]);
  expect(follow([5, 6, 7], 400 * DAY_MS)).toEqual([5, 6, 7]);
});
