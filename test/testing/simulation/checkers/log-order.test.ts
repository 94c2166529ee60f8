import { expect, test } from 'vitest';
import {
  checkLogOrder,
  type IndexedOperation,
} from '../../../../src/testing/simulation/checkers/log-order.ts';

function at(kind: 'read' | 'write', index: number, callUs: number, returnUs: number): IndexedOperation {
  return { client: 1, kind, index, callUs, returnUs };
}

test('operations must be in the log in real-time order, unless they overlap', () => {
  checkLogOrder([at('write', 2, 0, 10), at('write', 1, 5, 20), at('read', 2, 21, 22), at('read', 2, 23, 24)]);
});

test('a read that misses a completed write is detected', () => {
  expect(() => checkLogOrder([at('write', 2, 0, 10), at('read', 1, 11, 12)])).toThrow(
    'comes before it in the log',
  );
});

test('a read of an older state than a completed read is detected', () => {
  expect(() => checkLogOrder([at('read', 7, 0, 10), at('read', 6, 11, 12)])).toThrow(
    'comes before it in the log',
  );
});

test('a write that is ordered before a completed operation is detected', () => {
  expect(() => checkLogOrder([at('read', 3, 0, 10), at('write', 3, 11, 12)])).toThrow(
    'comes before it in the log',
  );
});

test('two writes at the same log index are detected', () => {
  expect(() => checkLogOrder([at('write', 3, 0, 10), at('write', 3, 5, 12)])).toThrow(
    'has the same index as',
  );
});

test('a stale read is detected even after a thousand writes', () => {
  const many = Array.from({ length: 1000 }, (_, index) => at('write', index + 1, index * 10, index * 10 + 9));
  checkLogOrder(many);
  expect(() => checkLogOrder([...many, at('read', 999, 20_000, 20_001)])).toThrow(
    'comes before it in the log',
  );
});
