import { expect, test } from 'vitest';
import { SINCE } from '../../../../src/core/machine/framework/since.ts';
import { packBatch } from '../../../../src/core/machine/root/batch/batch-requests.ts';
import { builtInMachines } from '../../../../src/node/built-in-machines.ts';
import { PROTOCOL_18 } from '../../../support/protocols.ts';
import { Store } from '../store.ts';

const value = new Uint8Array(1);
const puts = (prefix: string, length: number) =>
  Array.from({ length }, (_, at) => ({ kind: 'put', key: `${prefix}${at}`, value, ttlMs: 10 }) as const);

/** Returns how many overdue keys a group commit of these commands expires. */
function expiredBy(raiseTo: number, commands: readonly object[]): number {
  const store = new Store(builtInMachines());
  store.tick({ raiseTo });
  for (let part = 0; part < 10; part++) store.run('kv', packBatch(puts(`a${part}/`, 100)));
  store.timeMs += 20;
  for (const command of commands) store.run('kv', command);
  return 1_000 - store.tree.space('kv').count('a', 'b');
}

test.each([
  ['one put', 0, puts('b', 1)],
  ['100 puts', 0, puts('b', 100)],
  ['512 puts', 512, puts('b', 512)],
  ['four batches', 512, ['b', 'c', 'd', 'e'].map((prefix) => packBatch(puts(prefix, 128)))],
  ['a batch without TTLs', 0, [packBatch(puts('b', 128).map(({ ttlMs: _, ...put }) => put))]],
])('a group commit of %s expires %i more keys than under version 18', (_, more, commands) => {
  expect(expiredBy(PROTOCOL_18, commands)).toBe(256);
  expect(expiredBy(SINCE.expiryPerWrite, commands)).toBe(256 + more);
});

test('the keys of an expired lease count towards what a bulk write expires', () => {
  const store = new Store(builtInMachines()).upgrade();
  for (const lease of ['1', '2', '3', '4', '5'].map((digit) => digit.repeat(8))) {
    store.run('kvorum-lease', { kind: 'grant', id: lease, ttlMs: 5_000 });
    const success = puts(`a${lease}/`, 1_000).map(({ ttlMs: _, ...put }) => ({ ...put, lease }));
    store.run('kvorum-txn', { kind: 'txn', success });
  }
  store.timeMs += 6_000;
  store.run('kvorum-txn', { kind: 'txn', success: puts('b', 1_000) });
  expect(store.tree.space('kv').count('a', 'b')).toBe(3_000);
});
