import { expect, test } from 'vitest';
import type { RaftInspection } from '../../../../src/core/raft/inspection.ts';
import type { Message } from '../../../../src/core/raft/message.ts';
import type { Input } from '../../../../src/core/replica/shared/input.ts';
import { Ledger } from '../../../../src/testing/simulation/properties/property.ts';
import { ReadsAreConfirmed } from '../../../../src/testing/simulation/properties/reads-are-confirmed.ts';
import { entry, log, raft, turn } from './synthetic.ts';

const leader: RaftInspection = raft(1, { role: 'leader', term: 4, entries: log(1, 4), commitIndex: 2 });
const query: Input = {
  kind: 'query',
  caller: 7,
  machine: 'kv',
  body: null,
  consistency: 'linearizable',
  by: 'internal',
};
const envelope = { from: 1, to: 2, term: 4 };
const round = (readRound: number): Message => ({
  kind: 'heartbeat-request',
  ...envelope,
  commitIndex: 0,
  readRound,
  sentMs: 0,
});
const heartbeatResponse = (readRound: number): Input => {
  const clock = { sentMs: 0, clockMs: 0, promiseMs: 0 };
  return {
    kind: 'message',
    message: { kind: 'heartbeat-response', from: 2, to: 1, term: 4, readRound, ...clock },
  };
};

function taking(view: RaftInspection, inputs: readonly Input[], ...send: readonly Message[]) {
  return turn(view, { inputs, output: { send } });
}

function replying(view: RaftInspection, inputs: readonly Input[] = [], index = 2) {
  const reply = { kind: 'result', caller: 7, result: null, revision: 0, index, staleMs: 0 } as const;
  return turn(view, { inputs, output: { replies: [reply] } });
}

test('a read that a majority confirmed is accepted', () => {
  const property = new ReadsAreConfirmed(new Ledger());
  property.afterTurn(taking(leader, [query], round(1)));
  property.afterTurn(taking(leader, [heartbeatResponse(1)]));
  property.afterTurn(replying(leader));
});

test('a read that no majority confirmed after its arrival is detected', () => {
  for (const inputs of [[], [heartbeatResponse(1)]]) {
    const property = new ReadsAreConfirmed(new Ledger());
    property.afterTurn(taking(leader, [], round(1)));
    property.afterTurn(taking(leader, [query], round(2)));
    expect(() => property.afterTurn(replying(leader, inputs))).toThrow('that only 1 confirmed');
  }
});

test('a read before the leader has committed an entry of its current term is detected', () => {
  const property = new ReadsAreConfirmed(new Ledger());
  const early = { ...leader, commitIndex: 1 };
  property.afterTurn(taking(early, [query], round(1)));
  expect(() => property.afterTurn(replying(early, [heartbeatResponse(1)]))).toThrow(
    'it has committed nothing',
  );
});

test("a response to a follower's ReadIndex request needs the same confirmation", () => {
  const request = { kind: 'read-index-request', from: 3, to: 1, term: 4, id: 9, lease: false } as const;
  const response: Message = { kind: 'read-index-response', from: 1, to: 3, term: 4, id: 9, index: 2 };
  const property = new ReadsAreConfirmed(new Ledger());
  property.afterTurn(taking(leader, [{ kind: 'message', message: request }], round(1)));
  expect(() => property.afterTurn(taking(leader, [], response))).toThrow('that only 1 confirmed');
});

test('a read that misses an entry committed before its arrival is detected', () => {
  const ledger = new Ledger();
  const property = new ReadsAreConfirmed(ledger);
  for (const index of [1, 2, 3]) ledger.append(entry(index, 4), 4);
  const follower = raft(3, { term: 4, entries: log(1, 4) });
  property.afterTurn(taking(follower, [query]));
  expect(() => property.afterTurn(replying(follower))).toThrow('as of entry 2; 3 was committed before');
});
