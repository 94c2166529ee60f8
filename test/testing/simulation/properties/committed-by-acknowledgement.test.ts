import { expect, test } from 'vitest';
import { CommittedByAcknowledgement } from '../../../../src/testing/simulation/properties/committed-by-acknowledgement.ts';
import { log, raft, turn } from './synthetic.ts';

function accepting(id: number, term: number, matchIndex: number) {
  const accepted = { kind: 'append-accepted', from: id, to: 1, term, matchIndex } as const;
  return turn(raft(id, { term }), { output: { send: [accepted] } });
}

const leaderTurn = (commitIndex: number) =>
  turn(raft(1, { role: 'leader', term: 4, entries: log(1, 4, 4), commitIndex }));

const believing = (matchIndex: number) =>
  turn(
    raft(1, {
      role: 'leader',
      term: 4,
      entries: log(1, 4, 4),
      matchOf: (id) => (id === 2 ? matchIndex : undefined),
    }),
  );

test('an entry may be committed after two of three nodes have it', () => {
  const property = new CommittedByAcknowledgement();
  property.afterTurn(leaderTurn(1));
  property.afterTurn(accepting(2, 4, 3));
  property.afterTurn(leaderTurn(3));
});

test('acknowledgements of an earlier term or of fewer entries do not count', () => {
  for (const short of [accepting(2, 3, 3), accepting(2, 4, 2)]) {
    const property = new CommittedByAcknowledgement();
    property.afterTurn(leaderTurn(1));
    property.afterTurn(short);
    expect(() => property.afterTurn(leaderTurn(3))).toThrow('acknowledged to it only by 1');
  }
});

test('a leader that counts entries on a follower without an acknowledgement is detected', () => {
  const property = new CommittedByAcknowledgement();
  property.afterTurn(accepting(2, 3, 3));
  property.afterTurn(accepting(2, 4, 2));
  property.afterTurn(believing(2));
  expect(() => property.afterTurn(believing(3))).toThrow('which did not acknowledge it in term 4');
});
