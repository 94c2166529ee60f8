import { expect, test } from 'vitest';
import type { VoteRequest } from '../../../src/core/raft/message.ts';
import { VoteLock } from '../../../src/core/raft/vote-lock.ts';
import { RAFT_CONFIG } from '../../../src/testing/simulation/scenario/cluster.ts';

const config = { ...RAFT_CONFIG, id: 1, clockDriftMax: 0.1 };
const PROMISE_MS = config.electionTicksMin * config.tickMs;

const voteRequest = (from: number, term: number): VoteRequest => ({
  kind: 'vote-request',
  from,
  to: 1,
  term,
  last: { index: 1, term: 1 },
  transfer: false,
});

test("the promise not to vote lasts for an election timeout after the leader's last message", () => {
  const lock = new VoteLock(config, { isFresh: true });
  expect(lock.isHeld(0)).toBe(false);
  lock.renew(50);
  expect([lock.isHeld(50), lock.isHeld(49 + PROMISE_MS), lock.isHeld(50 + PROMISE_MS)]).toEqual([
    true,
    true,
    false,
  ]);
});

test('a restarted node keeps the promise not to vote, but a new node has none', () => {
  const back = new VoteLock(config, { isFresh: false });
  expect([back.isHeld(0), back.isHeld(PROMISE_MS - 1), back.isHeld(PROMISE_MS)]).toEqual([true, true, false]);
  expect(new VoteLock(config, { isFresh: true }).isHeld(0)).toBe(false);
});

test('without leader leases, a node makes no promise not to vote', () => {
  const lock = new VoteLock({ ...config, clockDriftMax: 0 }, { isFresh: false });
  lock.renew(10);
  expect([lock.promiseMs, lock.isHeld(10)]).toEqual([0, false]);
});

test('while a node has promised not to vote, it keeps only the newest request of each candidate', () => {
  const lock = new VoteLock(config, { isFresh: false });
  lock.hold(voteRequest(2, 5));
  lock.hold(voteRequest(3, 6));
  lock.hold(voteRequest(2, 7));
  expect(lock.takeHeld(PROMISE_MS - 1)).toEqual([]);
  expect(lock.takeHeld(PROMISE_MS)).toEqual([voteRequest(2, 7), voteRequest(3, 6)]);
  expect(lock.takeHeld(PROMISE_MS)).toEqual([]);
});

test('waiting vote requests are dropped if the leader sends a message', () => {
  const lock = new VoteLock(config, { isFresh: false });
  lock.hold(voteRequest(2, 5));
  lock.dropHeld();
  expect(lock.takeHeld(10 * PROMISE_MS)).toEqual([]);
  lock.release();
  expect(lock.isHeld(0)).toBe(false);
});
