import { expect, test } from 'vitest';
import type {
  SpareObservation,
  SpareState,
} from '../../../../../src/core/machine/features/spare/spare-requests.ts';
import { builtInMachines } from '../../../../../src/node/built-in-machines.ts';
import { Store } from '../../store.ts';

const MACHINE = 'kvorum-spare';
const BEGIN = { former: 3, spare: 4 };

/** A store with the spare 4, in which a leader has recorded voter 3 as unresponsive. */
class SpareFixture {
  readonly store: Store = new Store(builtInMachines()).upgrade();

  constructor() {
    this.store.run(MACHINE, { kind: 'offer', member: 4, afterMs: 60_000, dryRun: false });
    this.observe(0);
  }

  observe(silentMs: number, more: Partial<SpareObservation> = {}): SpareState {
    this.store.tick({ spares: { silent: [{ member: 3, silentMs }], gone: [], ...more } });
    return this.store.ask(MACHINE, { kind: 'list' });
  }
}

test('a voter is not replaced before enough log time has passed, whatever the leader measured', () => {
  const fixture = new SpareFixture();
  fixture.store.timeMs += 59_999;
  const early = fixture.observe(1e9, { begin: BEGIN });
  expect(early).toMatchObject({ silent: [{ member: 3, silentMs: 59_999 }] });
  expect(early.replacement).toBeUndefined();
  fixture.store.timeMs += 1;
  expect(fixture.observe(60_000, { begin: BEGIN }).replacement).toEqual({
    ...BEGIN,
    silentMs: 60_000,
    index: fixture.store.index,
  });
});

test('no replacement starts while a member is in maintenance mode or another replacement is in progress', () => {
  const fixture = new SpareFixture();
  const { store } = fixture;
  store.run(MACHINE, { kind: 'offer', member: 5, afterMs: 60_000, dryRun: false });
  store.timeMs += 60_000;
  store.run('kvorum-hold', { kind: 'hold', member: 1, forMs: 10_000, reason: '' });
  expect(fixture.observe(60_000, { begin: BEGIN }).replacement).toBeUndefined();
  store.run('kvorum-hold', { kind: 'release', member: 1 });
  fixture.observe(60_000, { begin: BEGIN });
  expect(fixture.observe(60_000, { begin: { former: 3, spare: 5 } }).replacement).toMatchObject(BEGIN);
  // The timers of all voters restart.
  expect(fixture.observe(60_000, { gone: [4], end: 'done' })).toEqual({
    spares: [{ member: 5, afterMs: 60_000, dryRun: false }],
    silent: [],
  });
});

test('the number of spares is limited, and withdrawing the last one deletes all records', () => {
  const { store } = new SpareFixture();
  for (let member = 5; member < 68; member++)
    store.run(MACHINE, { kind: 'offer', member, afterMs: 60_000, dryRun: false });
  const offer = { kind: 'offer', member: 68, afterMs: 60_000, dryRun: false };
  expect(store.run(MACHINE, offer)).toEqual({ kind: 'refused', reason: 'too-many-spares' });
  for (let member = 4; member < 68; member++) store.run(MACHINE, { kind: 'withdraw', member });
  expect(store.tree.space(MACHINE).size).toBe(0);
});
