import { expect, test } from 'vitest';
import { packBatch } from '../../src/core/machine/root/batch/batch-requests.ts';
import type { Input } from '../../src/core/replica/shared/input.ts';
import { SerialLoadDetector } from '../../src/node/serial-load-detector.ts';

const TICK: Input = { kind: 'tick' };
const COMMAND: Input = {
  kind: 'command',
  caller: 1,
  command: { machine: 'kv', session: undefined, body: {} },
  by: 'internal',
};

function after(...turns: readonly (readonly Input[])[]): SerialLoadDetector {
  const lone = new SerialLoadDetector();
  for (const inputs of turns) lone.turn(inputs);
  return lone;
}

const FEW = [[COMMAND], [TICK, COMMAND], [TICK], [COMMAND], [], [COMMAND]];

test('the load counts as serial after several turns with one request each', () => {
  expect(after().isSerial).toBe(false);
  expect(after(...FEW.slice(0, 5)).isSerial).toBe(false);
  expect(after(...FEW).isSerial).toBe(true);
});

test('the load no longer counts as serial after a turn with two requests', () => {
  const lone = after(...FEW, [COMMAND, COMMAND]);
  expect(lone.isSerial).toBe(false);
  for (const inputs of FEW) lone.turn(inputs);
  expect(lone.isSerial).toBe(true);
});

test.each([
  { writes: 32, isSerial: true },
  { writes: 33, isSerial: false },
])('whether a batch of $writes writes counts as one request: $isSerial', ({ writes, isSerial }) => {
  const body = packBatch(Array.from({ length: writes }, () => ({ kind: 'delete', key: 'a' }) as const));
  const batch: Input = { ...COMMAND, command: { machine: 'kv', session: undefined, body } };
  expect(after(...FEW, [batch]).isSerial).toBe(isSerial);
});

test('all messages from a leader in one turn count as one request', () => {
  const append: Input = {
    kind: 'message',
    message: {
      kind: 'append-request',
      from: 2,
      to: 1,
      term: 1,
      previous: { index: 0, term: 0 },
      entries: [{ index: 1, term: 1, kind: 'command', data: new Uint8Array(1) }],
      commitIndex: 0,
    },
  };
  const many = [append, TICK, append, append];
  expect(after(many, many, many, many).isSerial).toBe(true);
  expect(after(many, many, many, many, [...many, COMMAND]).isSerial).toBe(false);
  expect(after(many, many, many, many, [COMMAND, ...many]).isSerial).toBe(false);
});

test('under serial load, a new request is handled immediately unless it arrived during a turn', () => {
  const response: Input = {
    kind: 'message',
    message: { kind: 'append-accepted', from: 2, to: 1, term: 1, matchIndex: 1 },
  };
  expect(after().isAlone(COMMAND, 10)).toBe(false);
  const lone = after(...FEW);
  lone.ended(5);
  expect(lone.isAlone(COMMAND, 5.5)).toBe(true);
  expect(lone.isAlone(COMMAND, 5.01)).toBe(false);
  expect(lone.isAlone(response, 5.01)).toBe(true);
});
