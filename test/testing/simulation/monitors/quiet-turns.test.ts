import { expect, test } from 'vitest';
import type { Message } from '../../../../src/core/raft/message.ts';
import type { Input } from '../../../../src/core/replica/shared/input.ts';
import { QuietTurns } from '../../../../src/testing/simulation/monitors/quiet-turns.ts';
import { EMPTY_OUTPUT } from '../../../core/replica/empty-output.ts';
import { raft } from '../properties/synthetic.ts';

const TICK: Input = { kind: 'tick' };
const ENVELOPE = { from: 1, to: 2, term: 1 };
const HEARTBEAT: Message = {
  kind: 'heartbeat-request',
  ...ENVELOPE,
  commitIndex: 0,
  readRound: 0,
  sentMs: 0,
};
const ACCEPTED: Message = { kind: 'append-accepted', ...ENVELOPE, matchIndex: 0 };

test('a turn without changes or messages is quiet', () => {
  const turns = new QuietTurns();
  expect(turns.classify(raft(1), [TICK], EMPTY_OUTPUT)).toBe('loud');
  expect(turns.classify(raft(1), [TICK], EMPTY_OUTPUT)).toBe('quiet');
  expect(turns.classify(raft(1), [{ kind: 'written', write: 1 }], EMPTY_OUTPUT)).toBe('loud');
  expect(turns.classify(raft(1, { term: 2 }), [TICK], EMPTY_OUTPUT)).toBe('loud');
  turns.restarted(1);
  expect(turns.classify(raft(1, { term: 2 }), [TICK], EMPTY_OUTPUT)).toBe('loud');
});

test('heartbeats are distinguished from other messages', () => {
  const turns = new QuietTurns();
  turns.classify(raft(1), [TICK], EMPTY_OUTPUT);
  expect(turns.classify(raft(1), [TICK], { ...EMPTY_OUTPUT, send: [HEARTBEAT, HEARTBEAT] })).toBe(
    'heartbeats',
  );
  expect(turns.classify(raft(1), [TICK], { ...EMPTY_OUTPUT, send: [HEARTBEAT, ACCEPTED] })).toBe('loud');
});
