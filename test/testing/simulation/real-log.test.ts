import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { NO_CONFIGURATION } from '../../../src/core/raft/configuration.ts';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { RealLog } from '../../../src/testing/simulation/disk/real-log.ts';
import { SimulatedDisk } from '../../../src/testing/simulation/disk/simulated-disk.ts';
import { Coverage } from '../../../src/testing/simulation/reports/coverage.ts';
import { PACKING } from '../../node/storage/contract/stored-records.ts';
import { entry } from './properties/synthetic.ts';

function diskOf(seed: number, sectorBytes = 512): SimulatedDisk {
  return new SimulatedDisk(1, new RealLog(new SeededRandom(seed), 4096, sectorBytes));
}

/** Writes `count` entries, of which the last `pending` are not on stable storage yet. */
function write(disk: SimulatedDisk, from: number, count: number, pending: number): void {
  for (let at = 0; at < count; at++) {
    disk.begin({ id: at + 1, hardState: { term: from + at, vote: 1 }, entries: [entry(from + at, 1)] });
    if (at < count - pending) disk.complete();
  }
}

test('after any crash, the log contains everything that was synced', async () => {
  await fc.assert(
    fc.property(fc.nat(), fc.constantFrom(512, 4096), fc.nat(3), (seed, sectorBytes, pending) => {
      const random = new SeededRandom(seed);
      const disk = diskOf(seed, sectorBytes);
      const coverage = new Coverage();
      disk.recover(PACKING, NO_CONFIGURATION, coverage);
      let last = 0;
      for (let generation = 0; generation < 4; generation++) {
        write(disk, last + 1, 8, pending);
        const sure = last + 8 - pending;
        disk.crash(random, 0.3, coverage);
        // Throws a violation if any durable data is missing.
        disk.recover(PACKING, NO_CONFIGURATION, coverage);
        last = disk.lastIndex;
        expect(last).toBeGreaterThanOrEqual(sure);
      }
    }),
    { numRuns: 40 },
  );
});

test('flipped bits and lost sectors in the log are detected or harmless', () => {
  let found = 0;
  for (let seed = 0; seed < 40; seed++) {
    const disk = diskOf(seed);
    const coverage = new Coverage();
    disk.recover(PACKING, NO_CONFIGURATION, coverage);
    write(disk, 1, 8, 0);
    disk.crash(new SeededRandom(seed), 1, coverage);
    expect(disk.rot()).toBe(true);
    const { damage, entries } = disk.recover(PACKING, NO_CONFIGURATION, coverage);
    found += coverage.of('damage of the log found');
    expect(damage?.anchor.index ?? entries.length).toBe(8);
  }
  expect(found).toBeGreaterThan(0);
});

test('a disk that fails stops the node, and accepts no more writes', () => {
  const disk = diskOf(1);
  disk.recover(PACKING, NO_CONFIGURATION, new Coverage());
  disk.failSoon();
  expect(() => write(disk, 1, 10, 0)).toThrow('EIO');
  expect(() => write(disk, 1, 10, 0)).toThrow('EIO');
});
