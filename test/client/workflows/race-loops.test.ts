/** The work of a turn must not grow with the number of races that waits have lost before it. */

import { expect, test } from 'vitest';
import { defineWorkflow } from '../../../src/client/workflows/define-workflow.ts';
import { Execution, type WorkflowCode } from '../../../src/client/workflows/execution.ts';
import type { Run } from './fixture.ts';

type Entrant = (run: Run, stop: Promise<unknown>) => Promise<unknown>;

const BLOCKS = 60;
const RACES_PER_BLOCK = 50;

test.for<[string, Entrant]>([
  ['one wait', (_, stop) => stop],
  ['a callback of one wait', (_, stop) => stop.then(() => 'stop')],
  ['a new wait', (run) => run.waitFor('stop')],
  ['a new async function', async (run) => [await run.waitFor('stop')]],
])('a recursive handler that races %s against each step takes linear CPU time', async ([, entrant]) => {
  const race = async (run: Run, stop: Promise<unknown>, at: number): Promise<unknown> => {
    await run.race([entrant(run, stop), run.step(`${at}`, () => at)]);
    return race(run, stop, at + 1);
  };
  const code = {
    workflow: defineWorkflow('races', { signals: { stop: true } }),
    handler: (_: unknown, run: Run) => race(run, run.waitFor('stop'), 0),
  } as unknown as WorkflowCode;
  const identity = { seed: '', restarts: 0, epoch: 0, turns: 0, isStrict: true } as const;
  const execution = new Execution(code, {
    ...identity,
    id: 1,
    customId: undefined,
    body: new Uint8Array(),
    dueWallMs: 0,
  });
  await execution.advance(undefined, undefined);
  const timesUs: number[] = [];
  while (timesUs.length < BLOCKS) {
    const start = process.threadCpuUsage();
    for (let at = 0; at < RACES_PER_BLOCK; at++) {
      await execution.advance({ call: execution.calls.size - 1 }, undefined);
      expect(execution.listeningWaits()).toHaveLength(1);
    }
    const { user, system } = process.threadCpuUsage(start);
    timesUs.push(user + system);
  }
  // The fastest of several blocks has no garbage collection or compilation in it.
  expect(Math.min(...timesUs.slice(-15))).toBeLessThan(4 * Math.max(...timesUs.slice(0, 3)));
});
