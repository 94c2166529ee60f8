import { expect, test } from 'vitest';
import type { Message } from '../../../src/core/raft/message.ts';
import { Outbox } from '../../../src/core/raft/outbox.ts';

const accepted = (matchIndex: number): Message => ({
  kind: 'append-accepted',
  from: 1,
  to: 2,
  term: 1,
  matchIndex,
});
const beat: Message = {
  kind: 'heartbeat-response',
  from: 1,
  to: 2,
  term: 1,
  readRound: 0,
  sentMs: 0,
  clockMs: 0,
  promiseMs: 0,
};
const matches = (messages: readonly Message[]): readonly (number | string)[] =>
  messages.map((message) => (message.kind === 'append-accepted' ? message.matchIndex : message.kind));

test('an acknowledgement is sent immediately if no write is in progress', () => {
  const outbox = new Outbox();
  outbox.sendAfterSync(accepted(1));
  expect(matches(outbox.take(4, 4))).toEqual([1]);
  expect(outbox.isDue).toBe(false);
});

test('an acknowledgement waits for the preceding writes, and other messages do not', () => {
  const outbox = new Outbox();
  outbox.sendAfterSync(accepted(1));
  outbox.send(beat);
  expect(matches(outbox.take(5, 4))).toEqual(['heartbeat-response']);
  expect(outbox.isDue).toBe(false);
  outbox.written(4);
  expect(outbox.isDue).toBe(false);
  outbox.written(5);
  expect(matches(outbox.take(5, 5))).toEqual([1]);
});

test('acknowledgements are sent in order, each after its own write', () => {
  const outbox = new Outbox();
  outbox.sendAfterSync(accepted(1));
  outbox.take(1, 0);
  outbox.sendAfterSync(accepted(2));
  outbox.take(2, 0);
  outbox.sendAfterSync(accepted(3));
  outbox.take(3, 0);
  outbox.written(2);
  outbox.sendAfterSync(accepted(4));
  expect(matches(outbox.take(3, 2))).toEqual([1, 2]);
  outbox.written(3);
  expect(matches(outbox.take(3, 3))).toEqual([3, 4]);
});

test('an acknowledgement of an earlier term is never sent in a later term', () => {
  const outbox = new Outbox();
  outbox.sendAfterSync(accepted(1));
  expect(outbox.take(1, 0)).toEqual([]);
  outbox.sendAfterSync(accepted(2));
  outbox.dropUnsynced();
  outbox.written(1);
  expect(outbox.take(1, 1)).toEqual([]);
});
