import { expect, test } from 'vitest';
import { COLLECTIONS } from '../../../../../src/core/machine/features/collection/collection-requests.ts';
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
