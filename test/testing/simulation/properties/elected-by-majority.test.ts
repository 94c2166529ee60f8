import { expect, test } from 'vitest';
import { ElectedByMajority } from '../../../../src/testing/simulation/properties/elected-by-majority.ts';
import { raft, turn } from './synthetic.ts';

function voting(id: number, to: number, term: number, granted = true) {
  return turn(raft(id, { term }), {
    output: { send: [{ kind: 'vote-response', from: id, to, term, granted }] },
  });
}

const leaderTurn = turn(raft(1, { role: 'leader', term: 3 }));

test('a candidate with two of three votes may lead', () => {
  const property = new ElectedByMajority();
  property.afterTurn(voting(2, 1, 3));
  property.afterTurn(leaderTurn);
  property.afterTurn(leaderTurn);
});

test("a leader without a majority of the term's votes is detected", () => {
  const short = [voting(2, 1, 2), voting(2, 3, 3), voting(2, 1, 3, false), voting(1, 1, 3)];
  for (const vote of short) {
    const property = new ElectedByMajority();
    property.afterTurn(vote);
    property.afterTurn(vote);
    expect(() => property.afterTurn(leaderTurn)).toThrow('node 1 leads term 3 with the votes of 1 of 3');
  }
});
