import { expect, test } from 'vitest';
import type { RetentionPolicy } from '../../../src/core/machine/features/backup/backup-requests.ts';
import { DAY_MS } from '../../../src/lib/base/time-units.ts';
import { TimeZone } from '../../../src/lib/calendar/time-zone.ts';
import { outdatedBackups, retentionOf } from '../../../src/operations/backup/plan/retention.ts';
import { slotAt } from '../../../src/operations/backup/plan/slots.ts';

const NONE: RetentionPolicy = {
  last: 0,
  hourly: 0,
  daily: 0,
  weekly: 0,
  monthly: 0,
  yearly: 0,
  logMs: 0,
  timeZone: 'UTC',
};
const DEFAULT_RETENTION: RetentionPolicy = { ...NONE, daily: 7, weekly: 4, monthly: 12 };
const utc = new TimeZone('UTC');

interface DatedBackup {
  readonly slotMs: number;
}

function prune(backups: readonly DatedBackup[], rules: RetentionPolicy, zone = utc): readonly DatedBackup[] {
  const outdated = new Set(outdatedBackups(backups, { ...rules, timeZone: zone.name }));
  return backups.filter((backup) => !outdated.has(backup));
}

const dayText = ({ slotMs }: DatedBackup): string => new Date(slotMs).toISOString().slice(0, 10);

test('after two years of daily backups, those of the last days, weeks and months remain', () => {
  let backups: readonly DatedBackup[] = [];
  for (let slotMs = Date.UTC(2024, 0, 1, 3); slotMs < Date.UTC(2026, 0, 15); slotMs += DAY_MS)
    backups = prune([...backups, { slotMs }], DEFAULT_RETENTION);
  const days = backups.map(dayText);
  expect(days.slice(-7)).toEqual(
    [8, 9, 10, 11, 12, 13, 14].map((day) => `2026-01-${String(day).padStart(2, '0')}`),
  );
  expect(days.slice(0, -7)).toEqual([
    ...['02-28', '03-31', '04-30', '05-31', '06-30', '07-31', '08-31', '09-30', '10-31', '11-30'].map(
      (day) => `2025-${day}`,
    ),
    '2025-12-28',
    '2025-12-31',
    '2026-01-04',
  ]);
});

test('a backup at midnight counts for one day, even when daylight saving time starts or ends', () => {
  const zone = new TimeZone('Europe/Berlin');
  const nightly = { everyMs: DAY_MS, atMinutes: 0, weekday: 0, zone };
  for (const month of [2, 9]) {
    let backups: readonly DatedBackup[] = [];
    let slotMs = slotAt(nightly, Date.UTC(2026, month, 15)).slotMs;
    for (let day = 0; day < 30; day++) {
      backups = prune([...backups, { slotMs }], { ...NONE, daily: 20 }, zone);
      slotMs = slotAt(nightly, slotMs).nextMs;
    }
    expect(backups).toHaveLength(20);
  }
});

test('the newest backup is always retained, and a gap in the backups deletes none', () => {
  const backups = [1, 2, 3].map((day) => ({ slotMs: day * DAY_MS }));
  expect(prune(backups, NONE)).toEqual([backups[2]]);
  const afterPause = [...backups, { slotMs: 400 * DAY_MS }];
  expect(prune(afterPause, DEFAULT_RETENTION)).toEqual(afterPause);
  expect(prune([], DEFAULT_RETENTION)).toEqual([]);
});

test('only the last backup of an hour or day is retained for it, and --keep-last retains more', () => {
  const backups = [0, 10, 70, 80, 90].map((minutes) => ({ slotMs: minutes * 60_000 }));
  const [, second, , , last] = backups;
  expect(prune(backups, { ...NONE, hourly: 24 })).toEqual([second, last]);
  expect(prune(backups, { ...NONE, daily: 3 })).toEqual([last]);
  expect(prune(backups, { ...NONE, daily: 3, last: 4 })).toEqual(backups.slice(1));
});

test('a rule that is not given stays as the plan has recorded it', () => {
  const frequent = retentionOf(undefined, { daily: 30, logMs: 5 }, DAY_MS / 4);
  expect(frequent).toMatchObject({ hourly: 24, daily: 30, weekly: 4, logMs: 5 });
  expect(retentionOf(frequent, { weekly: 0 }, DAY_MS)).toEqual({ ...frequent, weekly: 0 });
});
