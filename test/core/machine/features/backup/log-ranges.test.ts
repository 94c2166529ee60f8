import { expect, test } from 'vitest';
import {
  type BackupList,
  LOG_RANGES_MAX,
  type LogRange,
} from '../../../../../src/core/machine/features/backup/backup-requests.ts';
import { shippedIndex } from '../../../../../src/core/machine/features/backup/log-ranges.ts';
import { logHealth } from '../../../../../src/node/backup/log-health.ts';
import { builtInMachines } from '../../../../../src/node/built-in-machines.ts';
import { Store } from '../../store.ts';

const MACHINE = 'kvorum-backup';
const DESTINATION = { place: '/backups', files: 'kvorum-test-main-' };

const start = (): Store => new Store(builtInMachines()).upgrade();
const ranges = (store: Store): readonly LogRange[] =>
  store.ask<BackupList>(MACHINE, { kind: 'list' }).logRanges ?? [];
const begin = (store: Store, afterIndex: number, plan = 'main'): number =>
  store.run<{ range: LogRange }>(MACHINE, { kind: 'begin-log', plan, host: 'a', ...DESTINATION, afterIndex })
    .range.id;
const point = (revision: number): object => ({ revision, wallMs: 1_000 * revision });

test('a range grows with its reports, ignores late ones, and creates no revision', () => {
  const store = start();
  const { revision } = store;
  const id = begin(store, 10);
  store.run(MACHINE, { kind: 'extend-log', id, lastIndex: 30, to: point(9) });
  store.run(MACHINE, { kind: 'extend-log', id, lastIndex: 20, from: point(5), to: point(7) });
  store.run(MACHINE, { kind: 'extend-log', id, lastIndex: 0, from: point(8) });
  expect(ranges(store)).toMatchObject([
    { afterIndex: 10, lastIndex: 30, from: point(5), to: point(9), isOpen: true, followsGap: false },
  ]);
  expect(store.revision).toBe(revision);
});

test('a new range closes the previous one of its plan, which then accepts no reports', () => {
  const store = start();
  const id = begin(store, 10);
  begin(store, 15, 'offsite');
  begin(store, 50);
  expect(store.run(MACHINE, { kind: 'extend-log', id, lastIndex: 60 })).toEqual({ kind: 'logged' });
  expect(ranges(store)).toMatchObject([
    { lastIndex: 10, isOpen: false },
    { isOpen: true, followsGap: false },
    { isOpen: true, followsGap: true },
  ]);
});

test('pruning deletes the ranges before an index, and shortens the one that contains it', () => {
  const store = start();
  begin(store, 10);
  store.run(MACHINE, { kind: 'extend-log', id: begin(store, 20), lastIndex: 90, from: point(2) });
  store.run(MACHINE, { kind: 'prune-log', ...DESTINATION, place: '/other', index: 80, from: point(8) });
  expect(ranges(store)).toHaveLength(2);
  store.run(MACHINE, { kind: 'prune-log', ...DESTINATION, index: 40, from: point(4) });
  expect(ranges(store)).toMatchObject([{ afterIndex: 40, lastIndex: 90, from: point(4), followsGap: false }]);
});

test('nodes retain the log only for plans that ship it and have reported recently', () => {
  const store = start();
  expect(shippedIndex(store.tree)).toBe(Infinity);
  begin(store, 10);
  begin(store, 20, 'offsite');
  begin(store, 30, 'third');
  expect(shippedIndex(store.tree)).toBe(10);
  store.run(MACHINE, { kind: 'end-log', plan: 'main' });
  store.run(MACHINE, { kind: 'unplan', plan: 'offsite' });
  expect(shippedIndex(store.tree)).toBe(30);
  store.timeMs += 600_000;
  store.tick();
  expect(shippedIndex(store.tree)).toBe(Infinity);
});

test('an alarm names the recoverable range once no segment was stored for two minutes', () => {
  const store = start();
  expect(logHealth(store.tree, 0)).toEqual({ counts: {}, alarms: [] });
  const id = begin(store, 10);
  store.run(MACHINE, { kind: 'extend-log', id, lastIndex: 30, from: point(5), to: point(9) });
  const { reportedWallMs } = ranges(store)[0]!;
  expect(logHealth(store.tree, reportedWallMs + 120_000)).toMatchObject({
    counts: { backupLogAgeMs: 120_000, recoverableFromMs: 5_000, recoverableToRevision: 9 },
    alarms: [],
  });
  expect(logHealth(store.tree, reportedWallMs + 120_001).alarms).toEqual([
    {
      code: 'BACKUP_LATE',
      kind: 'backup-late',
      message: expect.stringMatching(/no segment for 2 minutes.*00:00:05 to .*00:00:09/),
    },
  ]);
});

test('the number of ranges is limited, and an open range is never evicted', () => {
  const store = start();
  begin(store, 1, 'offsite');
  for (let index = 2; index < LOG_RANGES_MAX + 10; index++) begin(store, index);
  expect(ranges(store)).toHaveLength(LOG_RANGES_MAX);
  expect(ranges(store)[0]).toMatchObject({ plan: 'offsite', isOpen: true });
});
