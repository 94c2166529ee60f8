import { expect, test } from 'vitest';
import { ForwardedReads } from '../../../src/core/raft/forwarded-reads.ts';

const forwarded = (): ForwardedReads => new ForwardedReads({ retryTicks: 2, ticksMax: 5, firstId: () => 70 });

test('the linearizable reads of a turn share one request, and the lease reads share another', () => {
  const reads = forwarded();
  reads.add(1, { lease: false });
  reads.add(2, { lease: true });
  reads.add(3, { lease: false });
  expect(reads.takeQuestions(4)).toEqual([
    { id: 70, lease: false },
    { id: 71, lease: true },
  ]);
  expect([reads.count, reads.isDue(4)]).toEqual([3, false]);
  expect(reads.onResponse(70, 9)).toEqual([
    { id: 1, index: 9 },
    { id: 3, index: 9 },
  ]);
  expect(reads.onResponse(70, 10)).toEqual([]);
  expect(reads.refused(71)).toEqual([2]);
  expect(reads.count).toBe(0);
});

test('an unanswered read request is retried after a timeout, or immediately if the leader changes', () => {
  const reads = forwarded();
  reads.add(1, { lease: false });
  reads.takeQuestions(4);
  reads.tick();
  expect(reads.isDue(4)).toBe(false);
  reads.tick();
  expect(reads.takeQuestions(4)).toEqual([{ id: 70, lease: false }]);
  expect(reads.isDue(4)).toBe(false);
  expect(reads.takeQuestions(5)).toEqual([{ id: 70, lease: false }]);
});

test('reads without a response fail after their timeout', () => {
  const reads = forwarded();
  reads.add(1, { lease: false });
  reads.takeQuestions(4);
  reads.tick();
  reads.add(2, { lease: false });
  reads.takeQuestions(4);
  expect([1, 2, 3].flatMap(() => reads.tick())).toEqual([]);
  expect(reads.tick()).toEqual([1]);
  expect(reads.tick()).toEqual([2]);
  expect([reads.count, reads.onResponse(70, 3)]).toEqual([0, []]);
});

test('a follower that becomes leader serves its waiting reads itself', () => {
  const reads = forwarded();
  reads.add(1, { lease: true });
  reads.takeQuestions(4);
  reads.add(2, { lease: false });
  expect(reads.takeAll()).toEqual([1, 2]);
  expect([reads.count, reads.isDue(5)]).toEqual([0, false]);
});
