/** One wrong wall clock beside a stopped node, which leaves an even number of clocks. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../src/lib/base/time-units.ts';
import { builtInSubject, execute } from '../../../src/testing/simulation/run.ts';
import { quietSwarm } from '../../../src/testing/simulation/schedule.ts';
import type { World } from '../../../src/testing/simulation/world.ts';
import { cases } from '../../support/cases.ts';

const START_MS = 1.8e12;
const TOLERANCE_MS = 3_000;
const PUT = { kind: 'put', key: 'k', value: new Uint8Array(1) };

const trueMs = (world: World): number => START_MS + world.events.nowUs / 1000;

function setClock(world: World, at: number, errorMs: number): void {
  const { clock } = world.nodes[at]!;
  clock.jumpWall(trueMs(world) + errorMs - clock.now(world.events.nowUs).wallMs);
}

/** Checks the date that the log gives to new credentials, and the one by which each node expires them. */
function expectDate(world: World, errorMs = 0): void {
  const { reference } = world.safety;
  const [fromIndex, fromMs] = [reference.index, trueMs(world)];
  const hasWritten = (): boolean => reference.index > fromIndex && reference.entries.has(reference.index);
  // A call times out if an election takes long.
  while (!hasWritten() && trueMs(world) < fromMs + MINUTE_MS) {
    world.clients[0]!.submit({ kind: 'command', machine: 'kv', body: PUT });
    world.runUntil(hasWritten, 1_000);
  }
  world.run(TOLERANCE_MS);
  const written = [...reference.entries].filter(([index]) => index > fromIndex);
  expect(written).not.toEqual([]);
  for (const [, { logged }] of written) {
    expect(logged.wallMs - errorMs).toBeGreaterThan(fromMs - TOLERANCE_MS);
    expect(logged.wallMs - errorMs).toBeLessThan(trueMs(world) + TOLERANCE_MS);
  }
  for (const { replica, clock } of world.nodes.filter(({ up }) => up)) {
    const wallMs = replica!.clusterWallMs(clock.now(world.events.nowUs));
    expect(Math.abs(wallMs - errorMs - trueMs(world))).toBeLessThan(TOLERANCE_MS);
  }
}

function simulate(seed: number, nodes: number, drive: (world: World) => void): void {
  const swarm = { ...quietSwarm({ nodes }), upgradeChance: 0 };
  const { failure } = execute({ seed }, swarm, { ...builtInSubject(swarm), workloads: [] }, (world) => {
    for (const at of world.nodes.keys()) setClock(world, at, 0);
    world.run(5_000);
    expectDate(world);
    world.nodes.at(-1)!.crash();
    drive(world);
  });
  expect(failure).toBeUndefined();
}

test('with a node down, one wrong clock neither dates nor expires a credential', async () => {
  const step = fc.record({
    errorMs: fc.constantFrom(-365 * DAY_MS, -HOUR_MS, 0, HOUR_MS, 365 * DAY_MS),
    restarted: fc.subarray([0, 1]),
    idleMs: fc.constantFrom(0, 70_000),
  });
  const steps = fc.array(step, { minLength: 2, maxLength: 5 });
  const property = fc.property(fc.nat(), fc.constantFrom(3, 3, 5), steps, (seed, nodes, generated) =>
    simulate(seed, nodes, (world) => {
      for (const { errorMs, restarted, idleMs } of generated) {
        for (const at of restarted) world.nodes[at]!.crash();
        setClock(world, 0, errorMs);
        for (const at of restarted) world.nodes[at]!.start();
        world.run(idleMs);
        expectDate(world);
      }
    }),
  );
  await fc.assert(property, { numRuns: cases(45), endOnFailure: true });
});

test.each([365, -365])(
  'with a node down, a date that is %i days off on all hosts can be corrected',
  (days) => {
    simulate(1, 3, (world) => {
      for (const errorMs of [days * DAY_MS, 0]) {
        for (const at of [0, 1]) setClock(world, at, errorMs);
        world.run(5_000);
        expectDate(world, errorMs);
      }
    });
  },
);
