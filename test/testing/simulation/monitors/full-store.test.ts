import { expect, test } from 'vitest';
import { DELETED_RECORDS } from '../../../../src/core/machine/store/history/mvcc-requests.ts';
import { RecordTree } from '../../../../src/core/records/record-tree.ts';
import type { DiskCapacity, Input } from '../../../../src/core/replica/shared/input.ts';
import type { Output, ReplicaReply } from '../../../../src/core/replica/shared/output.ts';
import type { ReplicaStatus } from '../../../../src/core/replica/shared/status.ts';
import {
  checkSpace,
  isStoreFull,
  LowDiskCheck,
  type SpaceInfo,
  spaceInputs,
} from '../../../../src/testing/simulation/monitors/full-store.ts';

const FULL: SpaceInfo = { isFull: true, diskSpace: 'ample' };
const EMPTY: SpaceInfo = { isFull: false, diskSpace: 'ample' };

/** Checks the response to one command. No reply means that the node accepted it. */
function check(machine: string, kind: string, isRefused: boolean, space: SpaceInfo): void {
  const command = { machine, session: undefined, body: { kind } };
  const inputs: readonly Input[] = [{ kind: 'command', caller: 1, command, by: 'internal' }];
  const refusal: ReplicaReply = {
    kind: 'error',
    caller: 1,
    code: 'NO_SPACE',
    message: '',
    leader: undefined,
  };
  checkSpace(inputs, { replies: isRefused ? [refusal] : [] } as unknown as Output, space);
}

test('a full store that rejects the wrong commands is detected', () => {
  check('kv', 'put', true, FULL);
  check('kv', 'delete', false, FULL);
  check('sessions', 'open', false, FULL);
  check('kv', 'put', false, EMPTY);
  expect(() => check('kv', 'put', false, FULL)).toThrow('needs space was taken');
  expect(() => check('kv', 'delete', true, FULL)).toThrow('needs no space was refused');
  expect(() => check('sessions', 'open', true, FULL)).toThrow('needs no space was refused');
  expect(() => check('kv', 'put', true, EMPTY)).toThrow('there is enough space');
});

test('a full disk rejects all commands, and a nearly full disk those that need space', () => {
  check('kv', 'delete', true, { isFull: false, diskSpace: 'full' });
  check('kv', 'put', true, { isFull: false, diskSpace: 'low' });
  expect(() => check('kv', 'delete', true, { isFull: false, diskSpace: 'low' })).toThrow('was refused');
});

test('the size of the history does not make a store full', () => {
  const tree = new RecordTree([['kv/a', 'x'.repeat(100)]]);
  expect([isStoreFull(tree, 50), isStoreFull(tree, 500)]).toEqual([true, false]);
  tree.put('history/a', 'x'.repeat(1000));
  const state = { index: 1, timeMs: 0, revision: 1, compactedRevision: 0, historyBytes: 1000 };
  tree.put('root/state', state);
  expect(isStoreFull(tree, 500)).toBe(false);
});

test('a store that is full of queue messages may reject only further messages', () => {
  const space: SpaceInfo = { isFull: false, isFullOfMessages: true, diskSpace: 'ample' };
  check('kvorum-queue', 'send', true, space);
  expect(() => check('kv', 'put', true, space)).toThrow('there is enough space');
});

test('a full store that keeps no reserve for existing work, or an unlimited one, is detected', () => {
  const used = { ...FULL, isReserveUsed: true };
  check('shop', 'record-payment', false, FULL);
  check('shop', 'record-payment', true, used);
  expect(() => check('shop', 'record-payment', true, FULL)).toThrow('refused before the reserve');
  expect(() => check('shop', 'record-payment', false, used)).toThrow('taken after the reserve');
});

test('a node that stores deleted values again on a low disk is detected', () => {
  const status = { lastIndex: 2, revision: 2, compactedRevision: 0 } as ReplicaStatus;
  const store = (diskSpace: DiskCapacity) => (): void => {
    const tree = new RecordTree();
    tree.space(DELETED_RECORDS).put('k', new Uint8Array(2_000));
    const state = { changes: tree.takeChanges(2), applied: { index: 2, term: 1 } };
    const limits = { stateBytesMax: 10_000, logEntriesMax: 50 };
    new LowDiskCheck(1).afterTurn(spaceInputs(diskSpace), { state }, { status: () => status }, limits);
  };
  expect(store('ample')).not.toThrow();
  expect(store('low')).toThrow('bytes of deleted values');
});
