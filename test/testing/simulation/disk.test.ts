import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { NO_CONFIGURATION } from '../../../src/core/raft/configuration.ts';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { DurableEntries } from '../../../src/testing/simulation/disk/durable-entries.ts';
import { SimulatedDisk } from '../../../src/testing/simulation/disk/simulated-disk.ts';
import { Coverage } from '../../../src/testing/simulation/reports/coverage.ts';
import { held, PACKING, recordsOf, StoredRecords } from '../../node/storage/contract/stored-records.ts';
import { entry } from './properties/synthetic.ts';

test('after a crash, the disk has all synced entries and a prefix of the unsynced ones', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.integer({ min: 0, max: 4 }), { minLength: 1, maxLength: 10 }),
      fc.nat(10),
      fc.nat(),
      fc.constantFrom(0, 0.5, 1),
      (sizes, completed, seed, keepChance) => {
        const disk = new SimulatedDisk(1);
        let index = 0;
        const ends = sizes.map((size, at) => {
          const entries = Array.from({ length: size }, () => entry(++index, 1));
          disk.begin({ id: at + 1, hardState: { term: at + 1, vote: 1 }, entries });
          return index;
        });
        const done = Math.min(completed, sizes.length);
        for (let write = 0; write < done; write++) disk.complete();
        const synced = ends[done - 1] ?? 0;
        expect(disk.lastIndex).toBe(synced);
        disk.crash(new SeededRandom(seed), keepChance, new Coverage());
        const { hardState, entries } = disk.recover(PACKING, NO_CONFIGURATION, new Coverage());
        expect(entries.length).toBeGreaterThanOrEqual(synced);
        expect(hardState.term).toBeGreaterThanOrEqual(done);
        // The term is the first record of its write, so no entry of that write survives without it.
        expect(entries.length).toBeLessThanOrEqual(ends[hardState.term - 1] ?? 0);
        expect(entries.map((each) => each.index)).toEqual(entries.map((_, at) => at + 1));
        if (keepChance === 1) expect(entries).toHaveLength(index);
      },
    ),
  );
});

test('a truncation removes all later entries', () => {
  const disk = new SimulatedDisk(1);
  disk.begin({ id: 1, entries: [entry(1, 1), entry(2, 1), entry(3, 1)] });
  disk.complete();
  disk.begin({ id: 2, truncateFrom: 2, entries: [entry(2, 2)] });
  disk.complete();
  expect([disk.lastIndex, disk.termAt(2), disk.termAt(3)]).toEqual([2, 2, undefined]);
});

test('a corrupted log knows its lost entries until others replace them', () => {
  const held = [entry(1, 1), entry(2, 1), entry(3, 2), entry(4, 2)];
  const anchor = { index: 4, term: 2 };
  const terms = [
    { index: 1, term: 1 },
    { index: 3, term: 2 },
  ];
  const damaged = (): DurableEntries => {
    const log = new DurableEntries();
    log.replace({
      hardState: { term: 2, vote: 1 },
      base: { index: 0, term: 0 },
      entries: held.slice(0, 1),
      damage: { first: 2, anchor, terms, beyond: held.slice(3), what: '' },
    });
    return log;
  };
  const known = (log: DurableEntries): readonly number[] =>
    held.filter((each) => log.knows(each)).map(({ index }) => index);

  expect(known(damaged())).toEqual([1, 2, 3, 4]);
  expect(damaged().knows(entry(2, 2))).toBe(false);
  expect(damaged().knows(entry(5, 2))).toBe(false);

  const truncated = damaged();
  truncated.apply({ id: 1, truncateFrom: 2, entries: [entry(2, 3)] }, Number.POSITIVE_INFINITY, 1);
  expect(known(truncated)).toEqual([1]);

  const filled = damaged();
  filled.apply({ id: 1, fills: true, entries: held.slice(1, 3) }, Number.POSITIVE_INFINITY, 1);
  expect([known(filled), filled.lastIndex]).toEqual([[1, 2, 3, 4], 4]);
});

test('a state that is newer than its log resets the log', () => {
  const disk = new SimulatedDisk(1);
  disk.begin({ id: 1, hardState: { term: 1, vote: 1 }, entries: [entry(1, 1)] });
  disk.complete();
  disk.state.stage({
    kind: 'write',
    id: 1,
    changes: [new StoredRecords().staged('a/b', 7)],
  });
  disk.state.replace({ applied: { index: 9, term: 3 } })();
  disk.crash(new SeededRandom(1), 0, new Coverage());
  const { tree, ...restored } = disk.recover(PACKING, NO_CONFIGURATION, new Coverage());
  expect(recordsOf(tree)).toEqual([['a/b', 7]]);
  expect(restored).toEqual({
    purged: 0,
    hardState: { term: 3, vote: undefined },
    base: { index: 9, term: 3 },
    entries: [],
    applied: { index: 9, term: 3 },
    configuration: NO_CONFIGURATION,
  });
});

test('a crash may lose the last writes of the state, but never synced ones', () => {
  for (let seed = 0; seed < 50; seed++) {
    const disk = new SimulatedDisk(1);
    const stored = new StoredRecords();
    for (let index = 1; index <= 5; index++) {
      disk.state.write({ changes: held(stored.change(`m/k${index}`, index)), applied: { index, term: 1 } });
      if (index === 3) expect(disk.state.synced(disk.state.startSync())).toBe(3);
    }
    disk.state.crash(new SeededRandom(seed), false, new Coverage());
    const { index } = disk.state.applied;
    expect(index).toBeGreaterThanOrEqual(3);
    const expected = Array.from({ length: index }, (_, at) => [`m/k${at + 1}`, at + 1]);
    expect(recordsOf(disk.state.read(PACKING))).toEqual(expected);
  }
});
