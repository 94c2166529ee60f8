import { expect, test } from 'vitest';
import type { Message } from '../../../../src/core/raft/message.ts';
import { NoVotePromisesHold } from '../../../../src/testing/simulation/properties/no-vote-promises-hold.ts';
import { raft, turn } from './synthetic.ts';

/** Node 2 sends this message when its clock is at `nowMs`. */
function saying(nowMs: number, message: Message) {
  return turn(raft(2, { term: message.term }), { output: { send: [message] }, nowMs });
}

/** Returns a property for which node 2's process started when its clock was at 0. */
function begun(areClocksBound = true): NoVotePromisesHold {
  const property = new NoVotePromisesHold(() => areClocksBound);
  property.afterTurn(turn(raft(2)));
  return property;
}

/** Node 2 responds to a heartbeat. Its process started when its clock was at `begunMs`. */
function responding(clockMs: number, promiseMs: number, begunMs = 0) {
  const envelope = { from: 2, to: 3, term: 4 };
  const response = { ...envelope, readRound: 0, sentMs: 0, clockMs, promiseMs };
  return saying(begunMs + clockMs, { kind: 'heartbeat-response', ...response });
}

const VOTE = { kind: 'vote-response', from: 2, to: 1, term: 5, granted: true } as const;
const REQUEST = { from: 1, to: 2, term: 5, last: { index: 0, term: 0 } };

test('a vote or campaign during a promise not to vote is detected', () => {
  for (const message of [
    VOTE,
    { kind: 'vote-request', ...REQUEST, from: 2, to: 1, transfer: false } as const,
  ]) {
    const property = begun();
    property.afterTurn(responding(1000, 500));
    expect(() => property.afterTurn(saying(1499, message))).toThrow('1 ms before its promise');
  }
});

test('a vote after the promise has expired is accepted, and so is a vote in a leadership transfer', () => {
  const property = begun();
  property.afterTurn(responding(1000, 500));
  property.afterTurn(saying(1500, VOTE));
  const handover = begun();
  handover.afterTurn(responding(1000, 500));
  const request = { kind: 'vote-request', ...REQUEST, transfer: true } as const;
  handover.afterTurn(turn(raft(1, { term: 5 }), { output: { send: [request] } }));
  handover.afterTurn(saying(1001, VOTE));
});

test('the promise of a restarted process is measured by its new clock', () => {
  const property = begun();
  property.restarted(2);
  property.afterTurn(turn(raft(2), { nowMs: 3000 }));
  property.afterTurn(responding(1000, 500, 3000));
  expect(() => property.afterTurn(saying(4499, VOTE))).toThrow('1 ms before its promise');
});

test('a vote during the promise is accepted if it repeats one of the same term', () => {
  const property = begun();
  property.afterTurn(responding(1000, 500));
  property.afterTurn(saying(1001, { ...VOTE, term: 4 }));
});

test('a lease that outlasts the promises of a majority is detected', () => {
  const leader = raft(3, { role: 'leader', term: 4, holdsLease: true });
  const at = (nowMs: number) => turn(leader, { others: [leader], nowMs });
  const property = begun();
  property.afterTurn(responding(1000, 500));
  property.afterTurn(at(1500));
  expect(() => property.afterTurn(at(1501))).toThrow(
    'node 3 holds its lease in term 4, but only these nodes refuse to vote: 3',
  );
  const apart = begun(false);
  apart.afterTurn(responding(1000, 500));
  apart.afterTurn(at(1501));
});
