import { expect, test } from 'vitest';
import { COLLECTIONS } from '../../../../../src/core/machine/features/collection/collection-requests.ts';
import { createRoot } from '../../../../../src/core/machine/root/root.ts';
import { type Txn, TXN_PARTS_MAX } from '../../../../../src/core/machine/root/txn/txn-requests.ts';
import { createTxn } from '../../../../../src/core/machine/root/txn/txn.ts';
import { SINCE } from '../../../../../src/lib/base/version.ts';
import { builtInMachines } from '../../../../../src/node/built-in-machines.ts';
import { PROTOCOL_13, PROTOCOL_14 } from '../../../../support/protocols.ts';
import { Store } from '../../store.ts';
import { definitionOn, writeOf } from './stored-documents.ts';

test('from cluster version 14, the result of a write names the failed indexes', () => {
  const store = new Store(builtInMachines());
  store.tick({ raiseTo: PROTOCOL_13 });
  for (const id of [1, 2]) store.run(COLLECTIONS, writeOf({ id, email: 'same' }));
  const write = writeOf({ id: 3 }, definitionOn('email'));
  expect(store.run(COLLECTIONS, write)).not.toHaveProperty('failedIndexes');
  expect(store.upgrade().run(COLLECTIONS, write)).toHaveProperty('failedIndexes', ['by-email']);
});

test('a transaction with more parts than version 13 parses needs version 14', () => {
  const machine = createTxn(new Map(builtInMachines().map((each) => [each.name, each])));
  const versionFor = (length: number): number | undefined => {
    const success = Array.from({ length }, (_, id) => ({
      kind: 'command',
      machine: COLLECTIONS,
      body: writeOf({ id }),
    }));
    return machine.since?.((machine.parseCommand({ kind: 'txn', success }) as { value: Txn }).value);
  };
  expect([TXN_PARTS_MAX, TXN_PARTS_MAX + 1].map(versionFor)).toEqual([
    PROTOCOL_13,
    SINCE.largeDocumentTransactions,
  ]);
});

test.each([
  { each: 'a' },
  { missing: 'last' },
  { where: [{ field: 'b', equals: '1' }] },
  { collation: 'caseless' },
])('an index with %j needs version 14, also in a transaction', (option) => {
  const root = createRoot(builtInMachines());
  const versionOf = (machine: string, body: object): number =>
    root.versionNeeded({
      machine,
      session: undefined,
      body: (root.parseCommand(machine, body) as { value: unknown }).value,
    });
  const versionsFor = (index: object): readonly number[] => {
    const body = { kind: 'define', collection: 'c', definition: { key: 'id', indexes: [index] } };
    const compare = [{ target: 'documents', collection: 'c', index, from: '', to: '', count: 0 }];
    const txns = [{ success: [{ kind: 'command', machine: COLLECTIONS, body }] }, { compare }];
    return [
      versionOf(COLLECTIONS, body),
      ...txns.map((txn) => versionOf('kvorum-txn', { kind: 'txn', ...txn })),
    ];
  };
  expect(versionsFor({ name: 'i', on: ['a'] })).toEqual([13, 13, 13]);
  expect(versionsFor({ name: 'i', on: ['a'], ...option })).toEqual([14, 14, 14]);
});

test('from cluster version 15, an increment of a stored field keeps the revision of the last other write', () => {
  const store = new Store(builtInMachines());
  store.tick({ raiseTo: PROTOCOL_14 });
  const increment = {
    kind: 'increment',
    collection: Reflect.get(writeOf({}), 'collection'),
    keyField: 'id',
    by: 1,
    initial: 0,
  };
  store.run(COLLECTIONS, writeOf({ id: 1, n: 0 }));
  store.run(COLLECTIONS, { ...increment, key: 1, field: 'n' });
  const lengths = (): number[] =>
    Array.from(store.tree.space(COLLECTIONS).range<unknown[]>('d', 'e'), ([, record]) => record.length);
  expect(lengths()).toEqual([2]);
  store.upgrade().run(COLLECTIONS, { ...increment, key: 1, field: 'n' });
  expect(lengths()).toEqual([4]);
  store.run(COLLECTIONS, { ...increment, key: 1, field: 'created' });
  expect(lengths()).toEqual([2]);
});
