import { expect, test } from 'vitest';
import type { ReplicaReply } from '../../../src/core/replica/shared/output.ts';
import type { SimulatedCall } from '../../../src/testing/simulation/calls.ts';
import { Staleness } from '../../../src/testing/simulation/monitors/read-guarantees.ts';

const stale = (maxStaleMs?: number): SimulatedCall => ({
  kind: 'query',
  machine: 'kv',
  body: {},
  consistency: 'stale',
  ...(maxStaleMs === undefined ? {} : { maxStaleMs }),
});

const reply = (index: number, staleMs?: number): ReplicaReply => ({
  kind: 'result',
  caller: 1,
  result: {},
  revision: index,
  index,
  staleMs,
});

function acknowledgedStaleness(): Staleness {
  const staleness = new Staleness();
  staleness.acknowledged(10_000, 5);
  staleness.acknowledged(20_000, 4);
  staleness.acknowledged(30_000, 9);
  return staleness;
}

test('a stale read that lacks changes older than its reported staleness is detected', () => {
  const staleness = acknowledgedStaleness();
  expect(staleness.check(stale(20), 40_000, reply(5, 20), 1)).toBe(true);
  expect(() => staleness.check(stale(20), 40_000, reply(4, 20), 1)).toThrow('clients knew of 5');
  expect(() => staleness.check(stale(20), 40_000, reply(8, 5), 1)).toThrow('clients knew of 9');
  expect(staleness.check(stale(20), 40_000, reply(9, 5), 1)).toBe(true);
});

test('a stale read that exceeds its staleness bound is detected', () => {
  expect(() => acknowledgedStaleness().check(stale(20), 40_000, reply(9, 21), 1)).toThrow('may be 20 ms old');
  expect(() => acknowledgedStaleness().check(stale(20), 40_000, reply(9), 1)).toThrow('may be 20 ms old');
  expect(acknowledgedStaleness().check(stale(), 40_000, reply(0), 1)).toBe(false);
});

test("the staleness tolerance is larger if the node's clock is slow", () => {
  expect(acknowledgedStaleness().check(stale(20), 40_000, reply(0, 15), 2)).toBe(true);
  expect(() => acknowledgedStaleness().check(stale(20), 40_000, reply(0, 15), 1)).toThrow(
    'clients knew of 5',
  );
});
