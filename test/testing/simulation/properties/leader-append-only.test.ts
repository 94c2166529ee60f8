import { expect, test } from 'vitest';
import type { Entry } from '../../../../src/core/raft/entry.ts';
import { LeaderAppendOnly } from '../../../../src/testing/simulation/properties/leader-append-only.ts';
import { log, raft, turn, write } from './synthetic.ts';

function leaderTurn(entries: readonly Entry[], changes: Parameters<typeof write>[0] = {}) {
  return turn(raft(1, { role: 'leader', term: 3, entries }), { output: { write: write(changes) } });
}

test('a leader may append to its log', () => {
  const property = new LeaderAppendOnly();
  property.afterTurn(leaderTurn(log(1, 1)));
  property.afterTurn(leaderTurn(log(1, 1, 3)));
});

test("a leader's log may have been truncated before its election", () => {
  const property = new LeaderAppendOnly();
  property.afterTurn(turn(raft(1, { term: 2, entries: log(1, 1, 1) })));
  property.afterTurn(leaderTurn(log(1), { truncateFrom: 2 }));
});

test('a leader that truncates, drops or overwrites its log is detected', () => {
  for (const changes of [{ truncateFrom: 2 }, { reset: { index: 5, term: 2 } }]) {
    const property = new LeaderAppendOnly();
    property.afterTurn(leaderTurn(log(1, 1)));
    expect(() => property.afterTurn(leaderTurn(log(1, 1), changes))).toThrow('leader append-only');
  }
  const shorter = new LeaderAppendOnly();
  shorter.afterTurn(leaderTurn(log(1, 1)));
  expect(() => shorter.afterTurn(leaderTurn(log(1)))).toThrow('lost entries');
  const overwritten = new LeaderAppendOnly();
  overwritten.afterTurn(leaderTurn(log(1, 1)));
  expect(() => overwritten.afterTurn(leaderTurn(log(1, 3)))).toThrow('overwrote entry 2');
});
