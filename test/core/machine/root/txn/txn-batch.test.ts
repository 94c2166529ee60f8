import { expect, test } from 'vitest';
import { missingPermission } from '../../../../../src/core/machine/root/auth/authorize.ts';
import { packBatch } from '../../../../../src/core/machine/root/batch/batch-requests.ts';
import { packTxn } from '../../../../../src/core/machine/root/txn/txn-batch-requests.ts';
import { TXN } from '../../../../../src/core/machine/root/txn/txn-requests.ts';
import type { KvPut } from '../../../../../src/core/machine/store/keys/kv-types.ts';
import { hashOf } from '../../../../../src/lib/base/hash.ts';
import { builtInMachines } from '../../../../../src/node/built-in-machines.ts';
import { Store } from '../../store.ts';

const put = (key: string, bytes = 1): KvPut => ({ kind: 'put', key, value: new Uint8Array(bytes) });
const PUTS = Array.from({ length: 64 }, (_, at) => put(`a/${at}`));
const BATCH = packBatch(PUTS);
const store = new Store(builtInMachines({ valueBytesMax: 100 })).upgrade();

test.each([
  ['a duplicate key', put('a/7')],
  ['a value above the limit', put('b', 101)],
])('a transaction with %s gets the same error as a batch', (_, last) => {
  const txn = { kind: 'txn', success: [...PUTS, last] };
  expect(packTxn(txn)).toMatchObject({ success: [], puts: { count: 65 } });
  expect(store.root.parseCommand(TXN, txn).kind).toBe('malformed');
  expect(store.root.parseCommand(TXN, packTxn(txn))).toEqual(store.root.parseCommand(TXN, txn));
});

test('distinct keys with the same hash are no duplicates', () => {
  const [first, second] = ['costarring', 'liquid'];
  expect(hashOf(first)).toBe(hashOf(second));
  const txn = packTxn({ kind: 'txn', success: [put(first), ...PUTS, put(second)] });
  expect(store.root.parseCommand(TXN, txn)).toMatchObject({ kind: 'parsed', value: { puts: { count: 66 } } });
});

test.each([
  put(''),
  put('\u0100'),
  put('b', 4_097),
  { ...put('b'), ttlMs: 1 },
  { kind: 'delete', key: 'b' },
  null,
])('a transaction with an unusual operation is not packed: %#', (last) => {
  const txn = { kind: 'txn', success: [...PUTS, last] };
  expect(packTxn(txn)).toBe(txn);
});

test.each([
  ['has operations too', { success: [put('b')], puts: BATCH }],
  ['is truncated', { puts: { ...BATCH, bytes: BATCH.bytes.subarray(0, -1) } }],
  ['has a wrong count', { puts: { ...BATCH, count: 63 } }],
  ['holds a delete', { puts: packBatch([...PUTS, { kind: 'delete', key: 'b' }]) }],
  ['is nested', { success: [{ kind: 'txn', puts: BATCH }] }],
  ['is an operation', { success: [BATCH] }],
  ['has too many parts', { failure: Array.from({ length: 9_937 }, (_, at) => put(`${at}`)), puts: BATCH }],
])('a batch that %s is rejected', (_, parts) => {
  expect(store.root.parseCommand(TXN, { kind: 'txn', ...parts })).toMatchObject({ code: 'BAD_REQUEST' });
});

test('a batch is no query, may grow the state, and needs permission for its keys', () => {
  const body = { kind: 'txn', compare: [], success: [], failure: [], puts: BATCH };
  const command = { machine: TXN, body, session: undefined };
  expect(store.root.parseCommand(TXN, body)).toEqual({ kind: 'parsed', value: body });
  expect(store.root.parseQuery(TXN, body).kind).toBe('malformed');
  expect(store.root.mayGrow(command)).toBe(true);
  const missing = missingPermission(store.tree, 'nobody', { kind: 'command', machine: TXN, body });
  expect(missing).toMatchObject({ machine: 'kv', may: 'write', from: 'a/0' });
});
