import { expect, test } from 'vitest';
import { Ledger } from '../../../../src/testing/simulation/properties/property.ts';
import { StateMachineSafety } from '../../../../src/testing/simulation/properties/state-machine-safety.ts';
import { entry, log, raft, turn } from './synthetic.ts';

test('nodes that commit the same entries are accepted', () => {
  const ledger = new Ledger();
  const property = new StateMachineSafety(ledger);
  property.afterTurn(turn(raft(1, { term: 2, entries: log(1, 2), commitIndex: 2 })));
  property.afterTurn(turn(raft(2, { term: 2, entries: log(1, 2), commitIndex: 1 })));
  property.afterTurn(turn(raft(2, { term: 2, entries: log(1, 2), commitIndex: 2 })));
  expect(ledger.lastIndex).toBe(2);
  expect(ledger.at(1)).toMatchObject({ inTerm: 2, entry: { term: 1 } });
});

test('a different entry at a committed index is detected', () => {
  for (const other of [entry(1, 2), entry(1, 1, 9)]) {
    const property = new StateMachineSafety(new Ledger());
    property.afterTurn(turn(raft(1, { entries: log(1), commitIndex: 1 })));
    expect(() => property.afterTurn(turn(raft(2, { entries: [other], commitIndex: 1 })))).toThrow(
      'committed an entry 1',
    );
  }
});

test('a committed entry that the node does not have is detected', () => {
  const property = new StateMachineSafety(new Ledger());
  expect(() => property.afterTurn(turn(raft(1, { entries: log(1), commitIndex: 2 })))).toThrow(
    'does not hold',
  );
});
