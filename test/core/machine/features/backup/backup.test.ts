import { expect, test } from 'vitest';
import { backupAges } from '../../../../../src/core/machine/features/backup/backup-records.ts';
import {
  BACKUP_NAMES_MAX,
  BACKUP_PLANS_MAX,
  BACKUP_RUNS_MAX,
  type BackupHistory,
  type BackupList,
} from '../../../../../src/core/machine/features/backup/backup-requests.ts';
import { builtInMachines } from '../../../../../src/node/built-in-machines.ts';
import { Store } from '../../store.ts';

const MACHINE = 'kvorum-backup';
const DAY = 86_400_000;
const PLAN = { kind: 'plan', plan: 'main', everyMs: DAY, lateMs: 2 * DAY, schedule: 'every 1d' };
const RUN = {
  kind: 'report',
  plan: 'main',
  slotMs: 1,
  tookMs: 10,
  host: 'one',
  place: '/backups',
  file: 'a.backup',
  bytes: 5,
  revision: 3,
};

const start = (): Store => new Store(builtInMachines()).upgrade();
const list = (store: Store): BackupList => store.ask(MACHINE, { kind: 'list' });
/** The wall clock of a `Store` is this far ahead of its log time. */
const AHEAD = 5_000_000;
const ages = (store: Store, wallMs = AHEAD + store.timeMs): ReturnType<typeof backupAges> =>
  backupAges(store.tree, wallMs);

function wait(store: Store, ms: number): void {
  store.timeMs += ms;
  store.tick();
}

test('a backup plan and the results of its runs are stored, and create no revision', () => {
  const store = start();
  const { revision } = store;
  expect(store.run(MACHINE, PLAN)).toMatchObject({ kind: 'planned', plan: { everyMs: DAY } });
  const first = store.run<{ id: number }>(MACHINE, RUN);
  const second = store.run<{ id: number }>(MACHINE, { ...RUN, fault: 'the disk is full' });
  store.restart();
  const { plans, good, runs } = list(store);
  expect(plans).toMatchObject([{ plan: 'main', schedule: 'every 1d' }]);
  expect(runs.map(({ id, fault }) => [id, fault])).toEqual([
    [second.id, 'the disk is full'],
    [first.id, undefined],
  ]);
  expect(good).toEqual([runs[1]]);
  expect(store.revision).toBe(revision);
  expect(store.run(MACHINE, { kind: 'unplan', plan: 'main' })).toEqual({ kind: 'unplanned', existed: true });
  expect(store.run(MACHINE, { kind: 'unplan', plan: 'main' })).toEqual({ kind: 'unplanned', existed: false });
  expect(list(store)).toMatchObject({ plans: [], runs: [{}, {}] });
});

test('the last successful run is retained, however many runs fail after it', () => {
  const store = start();
  const { id } = store.run<{ id: number }>(MACHINE, RUN);
  for (let n = 0; n < BACKUP_RUNS_MAX + 5; n++) store.run(MACHINE, { ...RUN, fault: `fault ${n}` });
  const { good, runs } = list(store);
  expect(good).toMatchObject([{ id }]);
  expect(runs).toHaveLength(BACKUP_RUNS_MAX);
  expect(runs[0]?.fault).toBe(`fault ${BACKUP_RUNS_MAX + 4}`);
});

test('too many plans and malformed reports are rejected', () => {
  const store = start();
  for (let n = 0; n < BACKUP_PLANS_MAX; n++) store.run(MACHINE, { ...PLAN, plan: `p${n}` });
  expect(store.run(MACHINE, PLAN)).toEqual({ kind: 'refused', reason: 'too-many-plans' });
  expect(store.run(MACHINE, { ...PLAN, plan: 'p1', lateMs: 1 })).toMatchObject({ kind: 'planned' });
  for (const wrong of [
    { ...RUN, bytes: -1 },
    { ...RUN, plan: 'a b' },
    { ...RUN, more: 1 },
    { ...RUN, host: '\u001b[2J' },
    { kind: 'x' },
  ])
    expect(() => store.outcome(MACHINE, wrong)).toThrow(/kvorum-backup|report/);
});

test('a backup is overdue only after the time that its plan allows', () => {
  const store = start();
  wait(store, 10 * DAY);
  expect(ages(store)).toEqual({ ageMs: undefined, late: [] });
  store.run(MACHINE, PLAN);
  wait(store, 2 * DAY);
  expect(ages(store).late).toEqual([]);
  wait(store, 1);
  expect(ages(store)).toMatchObject({ ageMs: undefined, late: [{ hasGood: false }] });
  store.run(MACHINE, { ...RUN, fault: 'bad' });
  expect(ages(store).late).toHaveLength(1);
  store.run(MACHINE, RUN);
  expect(ages(store)).toEqual({ ageMs: 10, late: [] });
  wait(store, 2 * DAY);
  expect(ages(store)).toMatchObject({ ageMs: 2 * DAY + 10, late: [{ hasGood: true }] });
  // A plan with a shorter interval counts from now. An identical plan changes nothing.
  store.run(MACHINE, { ...PLAN, everyMs: DAY / 2, lateMs: DAY });
  expect(ages(store).late).toEqual([]);
  wait(store, DAY + 1);
  store.run(MACHINE, { ...PLAN, everyMs: DAY / 2, lateMs: DAY });
  expect(ages(store).late).toHaveLength(1);
});

test('a wall clock that ran ahead does not hide overdue backups', () => {
  const store = start();
  store.run(MACHINE, PLAN);
  store.run(MACHINE, RUN);
  wait(store, 3 * DAY);
  expect(ages(store, 0)).toMatchObject({ ageMs: 3 * DAY + 10, late: [{}] });
  // While the cluster is down, only the wall clock advances.
  const other = start();
  other.run(MACHINE, PLAN);
  expect(ages(other, AHEAD + other.timeMs + 3 * DAY).late).toHaveLength(1);
});

const history = (store: Store): BackupHistory => store.ask(MACHINE, { kind: 'history', plan: 'main' });

test('known names begin after the last backup of cluster version 16, and the earliest are evicted', () => {
  const store = new Store(builtInMachines());
  store.tick({ raiseTo: 16 });
  store.run(MACHINE, RUN);
  expect(history(store.upgrade()).names).toEqual({ afterMs: 1, slotsMs: [] });
  for (const slotMs of [DAY, ...Array.from({ length: BACKUP_NAMES_MAX }, (_, at) => at + 2)])
    store.run(MACHINE, { kind: 'announce', plan: 'main', slotMs });
  expect(history(store).names).toMatchObject({ afterMs: 2, slotsMs: { length: BACKUP_NAMES_MAX } });
});

test('a backup that an earlier release did not announce is not lost once it is reported', () => {
  const store = start();
  const { plan, host, place, file } = RUN;
  store.run(MACHINE, { kind: 'record-lost', plan, host, place, file });
  expect(history(store).lost).toHaveLength(1);
  store.run(MACHINE, RUN);
  expect(history(store)).toMatchObject({ lost: [], names: { slotsMs: [1] } });
});
