import { expect, test } from 'vitest';
import { readRootState } from '../../../../src/core/machine/framework/root-records.ts';
import { readPurgeIndex } from '../../../../src/core/machine/store/history/erasure-records.ts';
import type { Erasures } from '../../../../src/core/machine/store/history/mvcc-requests.ts';
import { msgpackCodec } from '../../../../src/lib/codec/msgpack-codec.ts';
import { builtInMachines } from '../../../../src/node/built-in-machines.ts';
import { eventsFrom } from '../../../support/events-from.ts';
import { all, Store } from '../store.ts';

const SECRET = 'quillfeather';
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const newStore = (): Store => new Store(builtInMachines()).upgrade();
const erasuresOf = (store: Store): Erasures => store.ask('kvorum-past', { kind: 'erasures' });
const erase = (store: Store): number =>
  store.run<{ requestIndex: number }>('kvorum-past', { kind: 'erase' }).requestIndex;

/** Returns the spaces whose records hold the secret. */
function holders(store: Store): readonly string[] {
  const found = all(store.tree).filter((each) => Buffer.from(msgpackCodec.encode(each)).includes(SECRET));
  return [...new Set(found.map(([key]) => key.slice(0, key.indexOf('/'))))];
}

/** Registers a user whose name is the secret, in a session that stays open. Returns the user's id. */
function register(store: Store): number {
  const passwordHash = { algorithm: 'scrypt', cost: 16_384, blockSize: 8, parallelism: 1 };
  const command = { kind: 'register-user', name: SECRET, email: `${SECRET}@example.org`, passwordHash };
  const session = store.open();
  store.applyRaw('shop', command, { id: session, sequence: 1, ackedBelow: 1 });
  return store.index;
}

/** Applies the clock commands that the leader would propose, until the erasure is at this step. */
function runTo(store: Store, step: Erasures['step']): void {
  while (erasuresOf(store).step !== step) {
    store.timeMs = Math.max(store.timeMs + 1, store.root.nextDeadlineMs(store.tree) ?? Number.NaN);
    store.tick();
  }
}

test('an erasure leaves nothing of deleted keys and overwritten values, and keeps later changes', () => {
  const store = newStore();
  store.run('kv', { kind: 'put', key: SECRET, value: bytes(SECRET) });
  store.run('kv', { kind: 'put', key: 'kept', value: bytes(SECRET) });
  store.run('kv', { kind: 'put', key: 'kept', value: bytes('first') });
  store.run('kv', { kind: 'delete', key: SECRET, previous: true });
  expect(holders(store)).toEqual(['history', 'kvorum-old', 'kvorum-past', 'sessions']);
  const { revision } = store;
  const requestIndex = erase(store);
  runTo(store, 'history');
  store.run('kv', { kind: 'put', key: 'kept', value: bytes('second') });
  runTo(store, undefined);
  expect(holders(store)).toEqual([]);
  expect(erasuresOf(store).erasures).toMatchObject([
    { requestIndex, index: store.index, revision: revision + 2 },
  ]);
  expect(store.ask('kv', { kind: 'get', key: 'kept', revision })).toMatchObject({
    entry: { value: bytes('first') },
  });
  expect(eventsFrom(store.tree, revision + 1, Infinity)).toMatchObject([
    { key: 'kept' },
    { kind: 'erasure' },
  ]);
  expect(readRootState(store.tree).historyBytes).toBeGreaterThan(0);
});

test('a retry of a command whose result was erased is not applied again, in any of many sessions', () => {
  const store = newStore();
  const put = { kind: 'put', key: 'a', value: bytes('') };
  const stamps = Array.from({ length: 1_100 }, () => ({ id: store.open(), sequence: 1, ackedBelow: 1 }));
  for (const stamp of stamps) store.applyRaw('kv', put, stamp);
  erase(store);
  runTo(store, 'results');
  const late = { id: store.open(), sequence: 1, ackedBelow: 1 };
  const outcome = store.applyRaw('kv', put, late);
  runTo(store, undefined);
  const { revision } = store;
  const retries = stamps.map((stamp) => store.applyRaw('kv', put, stamp));
  expect(new Set(retries.map((each) => each.kind === 'refused' && each.code))).toEqual(
    new Set(['RESULT_ERASED']),
  );
  expect(store.applyRaw('kv', put, late)).toEqual(outcome);
  expect(store.revision).toBe(revision);
});

test('a request during an erasure gets an erasure of its own, and does not delay the first', () => {
  const store = newStore();
  const first = erase(store);
  runTo(store, 'history');
  store.run('kv', { kind: 'put', key: SECRET, value: bytes('') });
  store.run('kv', { kind: 'delete', key: SECRET });
  const second = erase(store);
  runTo(store, undefined);
  expect(erasuresOf(store).erasures.map(({ requestIndex }) => requestIndex)).toEqual([second, first]);
  expect(holders(store)).toEqual([]);
});

test("an erasure waits until all of a deleted user's orders have lost their address", () => {
  const store = newStore();
  const userId = register(store);
  store.run('shop', { kind: 'add-product', sku: 'mug', name: 'Mug', priceMinor: 1, stock: 9 });
  for (let at = 0; at < 2_500; at++) {
    const lines = [{ sku: 'mug', quantity: 1 }];
    const orderCommand = { kind: 'place-order', userId, lines, address: { street: SECRET } };
    const { order } = store.run<{ order: { orderId: number } }>('shop', orderCommand);
    store.run('shop', { kind: 'cancel-order', orderId: order.orderId });
  }
  store.run('shop', { kind: 'delete-user', userId });
  erase(store);
  store.timeMs++;
  store.tick();
  expect(erasuresOf(store).step).toBe('orders');
  expect(holders(store)).toEqual(['history', 'sessions', 'shop']);
  runTo(store, undefined);
  expect(holders(store)).toEqual([]);
});

test("only a compaction that discards a user's deletion makes the members purge their files", () => {
  const store = newStore();
  const compact = (more: object = {}): number => {
    store.run('kv', { kind: 'put', key: 'a', value: bytes('') });
    store.run('kvorum-past', { kind: 'compact', revision: store.revision, ...more });
    return readPurgeIndex(store.tree.space('kvorum-past'));
  };
  const deleteUser = (): void => void store.run('shop', { kind: 'delete-user', userId: register(store) });
  expect(compact()).toBe(0);
  deleteUser();
  // The etcd API compacts this way, and Kubernetes does so every five minutes.
  expect(compact({ keepEvents: true })).toBe(0);
  deleteUser();
  const index = compact();
  expect(index).toBe(store.index);
  expect(compact()).toBe(index);
});
