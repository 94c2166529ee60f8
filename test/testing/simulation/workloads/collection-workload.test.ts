import { expect, test } from 'vitest';
import { createRoot } from '../../../../src/core/machine/root/root.ts';
import { SeededRandom } from '../../../../src/lib/base/seeded-random.ts';
import { builtInMachines } from '../../../../src/node/built-in-machines.ts';
import { OVERLAPPED_BACKFILL } from '../../../../src/testing/simulation/checkers/collection/backfill-coverage.ts';
import { CollectionWorkload } from '../../../../src/testing/simulation/workloads/collection/collection-workload.ts';
import { PlainLog } from '../checkers/plain-log.ts';

const OPERATIONS = 80;

/** Runs and checks the workload without Raft, and returns its coverage marks. */
function play(seed: number): readonly string[] {
  const random = new SeededRandom(seed);
  const machines = builtInMachines();
  const root = createRoot(machines);
  const log = new PlainLog(machines);
  const workload = new CollectionWorkload();
  for (let operation = 0; operation < OPERATIONS; operation++) {
    if (random.chance(0.5)) log.pass(random.integer(1, 200));
    workload.next(random, (call, done) => {
      // The simulator's nodes do not parse requests, so this shows that real nodes would accept them.
      const parsed = root[call.kind === 'command' ? 'parseCommand' : 'parseQuery'](call.machine, call.body);
      expect(parsed).toMatchObject({ kind: 'parsed' });
      const response = log.submit(call);
      done?.(response);
    });
  }
  workload.check({ calls: log.calls, reference: log });
  return Object.keys(workload.coverage.all());
}

test('random operations on collections have the same results as in an independent model', () => {
  expect(() => play(Number(process.env['SEED']))).not.toThrow();
});

test('the backfills of the workload take several steps, with writes on both sides of the cursor', () => {
  expect(play(1)).toEqual(
    expect.arrayContaining([
      OVERLAPPED_BACKFILL,
      'write behind the backfill cursor',
      'write ahead of the backfill cursor',
    ]),
  );
});
