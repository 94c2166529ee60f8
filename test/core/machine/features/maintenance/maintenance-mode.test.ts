import { expect, test } from 'vitest';
import { membersInMaintenance } from '../../../../../src/core/machine/features/maintenance/maintenance-records.ts';
import type { MaintenanceModeList } from '../../../../../src/core/machine/features/maintenance/maintenance-requests.ts';
import { builtInMachines } from '../../../../../src/node/built-in-machines.ts';
import { Store } from '../../store.ts';

const MACHINE = 'kvorum-hold';
/** The wall clock of a `Store` is this far ahead of its log time. */
const AHEAD = 5_000_000;

test('a member is in maintenance mode until it expires or is released', () => {
  const store = new Store(builtInMachines()).upgrade();
  const held = (wallMs = AHEAD + store.timeMs): readonly number[] => [
    ...membersInMaintenance(store.tree, wallMs),
  ];
  const { revision } = store;
  for (const [member, forMs] of [
    [2, 60_000],
    [3, 90_000],
    [2, 70_000],
  ]) {
    const command = { kind: 'hold', member, forMs, reason: 'new disk' };
    expect(store.run(MACHINE, command)).toMatchObject({ kind: 'held' });
  }
  expect(store.revision).toBe(revision);
  expect(held()).toEqual([2, 3]);
  // A wall clock that is ahead ends maintenance mode early, and never silences alarms for longer.
  expect(held(AHEAD + store.timeMs + 80_000)).toEqual([3]);
  expect(store.run(MACHINE, { kind: 'release', member: 3 })).toEqual({ kind: 'released', existed: true });
  expect(held()).toEqual([2]);
  store.timeMs += 70_000;
  store.tick();
  expect(held(0)).toEqual([]);
  expect(store.ask<MaintenanceModeList>(MACHINE, { kind: 'list' }).holds).toEqual([]);
});
