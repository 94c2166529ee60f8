import { expect, test } from 'vitest';
import { readRootState, type RootState } from '../../../src/core/machine/framework/root-records.ts';
import {
  replayCommand,
  runSeed,
  AGED_SEED_INTERVAL,
  builtInSubject,
} from '../../../src/testing/simulation/run.ts';
import type { Workload } from '../../../src/testing/simulation/workloads/workload.ts';
import { BASE } from './check-seeds.ts';

test('a crash that loses a received snapshot takes back nothing that a client saw', () => {
  expect(runSeed({ seed: 691_668_020, nodes: 3, seconds: 30 }).failure).toBeUndefined();
});

test('a seed always gives the same run', () => {
  const first = runSeed({ seed: BASE, nodes: 5, seconds: 20 });
  const second = runSeed({ seed: BASE, nodes: 5, seconds: 20 });
  const other = runSeed({ seed: BASE + 1, nodes: 5, seconds: 20 });
  expect(second.trace).toBe(first.trace);
  expect(second.marks).toEqual(first.marks);
  expect(other.trace).not.toBe(first.trace);
});

test('disks that acknowledge writes before they are durable are detected', () => {
  // With the first seed, the load is low and the disks are fast.
  for (const seed of [1_053_796_424, BASE, BASE + 1, BASE + 2, BASE + 3, BASE + 4]) {
    const { failure } = runSeed({ seed, nodes: 3, seconds: 20, canary: true });
    const expected = ['durable before the answer', 'committed is durable on a majority', 'log bounds'];
    expect(expected).toContain(failure?.property);
  }
});

test('a run with faults disabled contains no fault', () => {
  const { failure, marks } = runSeed({ seed: BASE, nodes: 3, seconds: 10, faults: [] });
  expect(failure).toBeUndefined();
  expect(Object.keys(marks).filter((name) => name.startsWith('fault') || name.startsWith('message'))).toEqual(
    [],
  );
});

test('the replay command of a run contains its options', () => {
  expect(replayCommand({ seed: 7 })).toBe('npm run sim -- --seed 7');
  expect(replayCommand({ seed: 7, nodes: 5, seconds: 20, faults: ['crash', 'drop'] })).toBe(
    'npm run sim -- --seed 7 --nodes 5 --seconds 20 --faults crash,drop',
  );
});

test('some seeds start just below 2^32, and their revision and log time cross it', () => {
  const reached: RootState[] = [];
  const options = { seed: AGED_SEED_INTERVAL, nodes: 3, seconds: 5, faults: [] };
  const { failure } = runSeed(options, (swarm, seed) => {
    const subject = builtInSubject(swarm, seed);
    const observer: Workload = {
      name: 'end',
      next: () => undefined,
      check: ({ reference }) => void reached.push(subject.startState!, readRootState(reference.tree)),
    };
    return {
      ...subject,
      workloads: [...subject.workloads, observer],
      adapt: () => ({ ...swarm, clients: { ...swarm.clients, operationsPerSecond: 100 } }),
    };
  });
  expect(failure).toBeUndefined();
  expect(reached.map(({ revision, timeMs }) => [revision > 2 ** 32, timeMs > 2 ** 32])).toEqual([
    [false, false],
    [true, true],
  ]);
});
