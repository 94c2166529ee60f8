import { expect, test } from 'vitest';
import { ReadRounds } from '../../../src/core/raft/read-rounds.ts';
import { ScriptedCluster } from './scripted-cluster.ts';

test('all waiting reads share one round, and get its index', () => {
  const reads = new ReadRounds();
  reads.add(1);
  reads.add(2);
  reads.open(7);
  expect([reads.requestedRound, reads.isRoundDue, reads.count]).toEqual([1, false, 2]);
  expect(reads.confirm(1)).toEqual([
    { id: 1, index: 7 },
    { id: 2, index: 7 },
  ]);
  expect([reads.requestedRound, reads.count]).toEqual([0, 0]);
});

test('a confirmed round also confirms all earlier ones, but no later one', () => {
  const reads = new ReadRounds();
  for (const id of [1, 2, 3]) {
    reads.add(id);
    reads.open(10 + id);
  }
  expect(reads.confirm(2).map(({ id }) => id)).toEqual([1, 2]);
  expect(reads.confirm(2)).toEqual([]);
  expect(reads.confirm(3).map(({ id }) => id)).toEqual([3]);
});

test('a read that arrives after the start of a round waits for the next one', () => {
  const reads = new ReadRounds();
  reads.add(1);
  reads.open(5);
  reads.add(2);
  expect(reads.confirm(1).map(({ id }) => id)).toEqual([1]);
  expect([reads.isRoundDue, reads.count]).toEqual([true, 1]);
});

test('after a loss of leadership all waiting reads are returned in order', () => {
  const reads = new ReadRounds();
  reads.add(1);
  reads.open(5);
  reads.add(2);
  expect(reads.abort()).toEqual([1, 2]);
});

test.for([1, 2])('node %i of a cluster that node 1 leads accepts a limited number of reads', (id) => {
  const raft = ScriptedCluster.withLeader(3, { pendingReadsMax: 2 }).raft(id);
  const results = [1, 2, 3].map((read) => raft.readIndex(read, { lease: false }));
  expect(results).toEqual([
    { kind: 'accepted' },
    { kind: 'accepted' },
    { kind: 'refused', code: 'TOO_BUSY' },
  ]);
});
