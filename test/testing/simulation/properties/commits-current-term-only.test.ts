import { expect, test } from 'vitest';
import { CommitsCurrentTermOnly } from '../../../../src/testing/simulation/properties/commits-current-term-only.ts';
import { log, raft, turn } from './synthetic.ts';

const leaderTurn = (commitIndex: number) =>
  turn(raft(1, { role: 'leader', term: 4, entries: log(1, 2, 4), commitIndex }));

const following = (commitIndex: number) => turn(raft(1, { term: 4, entries: log(1, 2), commitIndex }));

test('a leader may commit older entries together with one of its current term', () => {
  const property = new CommitsCurrentTermOnly();
  property.afterTurn(leaderTurn(1));
  property.afterTurn(leaderTurn(1));
  property.afterTurn(leaderTurn(3));
});

test("a leader that commits only an older term's entry is detected (figure 8)", () => {
  const property = new CommitsCurrentTermOnly();
  property.afterTurn(leaderTurn(1));
  expect(() => property.afterTurn(leaderTurn(2))).toThrow('leader of term 4, committed entry 2 of term 2');
});

test('a follower may commit entries of older terms', () => {
  const property = new CommitsCurrentTermOnly();
  property.afterTurn(following(1));
  property.afterTurn(following(2));
});
