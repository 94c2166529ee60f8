/** A node serves nobody while it applies commands, so their work is limited. */

import { expect, test } from 'vitest';
import { COLLECTIONS } from '../../../../../src/core/machine/features/collection/collection-requests.ts';
import type { Store } from '../../store.ts';
import { definitionOn, indexIn, statusIn, storeWith, writeOf } from './stored-documents.ts';

const collection = 'people';
const TOO_MUCH = { kind: 'refused', result: { reason: 'too-much-work' } };
const times = <Item>(length: number, make: (at: number) => Item): Item[] =>
  Array.from({ length }, (_, at) => make(at));

function transact(store: Store, bodies: readonly object[], compare: readonly object[] = []): unknown {
  const success = bodies.map((body) => ({ kind: 'command', machine: COLLECTIONS, body }));
  return store.run('kvorum-txn', { kind: 'txn', compare, success });
}

test('a transaction holds 10,000 writes with their definition, unless they have too many index entries', () => {
  const store = storeWith([]);
  const insert = (...fields: readonly string[]): unknown => {
    const document = (id: number): object => Object.fromEntries(['id', ...fields].map((name) => [name, id]));
    return transact(
      store,
      times(10_000, (id) => writeOf(document(id), definitionOn(...fields))),
    );
  };
  expect(insert('a', 'b')).toMatchObject(TOO_MUCH);
  expect(statusIn(store)).toBeUndefined();
  expect(insert('a')).toMatchObject({ succeeded: true });
  expect(statusIn(store).documents).toBe(10_000);
});

test('a transaction cannot start or advance backfills without limit', () => {
  const store = storeWith(times(2_000, (id) => ({ id, email: id })));
  const define = { kind: 'define', collection, definition: definitionOn('email') };
  const drop = { kind: 'drop-index', collection, index: 'by-email' };
  expect(
    transact(
      store,
      times(200, (at) => (at % 2 === 0 ? define : drop)),
    ),
  ).toMatchObject(TOO_MUCH);
  expect(statusIn(store).indexes).toEqual([]);
});

test('many clients that wait for an index cause only one step of its backfill', () => {
  const store = storeWith(times(3_500, (id) => ({ id, email: id })));
  const define = { kind: 'define', collection, definition: definitionOn('email') };
  for (let client = 0; client < 10; client++) store.run(COLLECTIONS, define);
  expect(indexIn(store).backfilled).toBe(1_000);
  for (let client = 0; client < 10; client++) store.run(COLLECTIONS, { ...define, backfilled: 1_000 });
  expect(indexIn(store).backfilled).toBe(2_000);
});

test('large documents count by their size, in deletions and in comparisons', () => {
  const padding = 'x'.repeat(1_000_000);
  const store = storeWith(times(60, (id) => ({ id, padding })));
  const deletions = times(60, (key) => ({ kind: 'delete', collection, keyField: 'id', key }));
  expect(transact(store, deletions)).toMatchObject(TOO_MUCH);
  const span = { collection, index: { name: '', on: ['id'] }, from: '', to: '\x08' };
  const unchanged = { target: 'documents', ...span, count: 60, revision: store.revision };
  expect(
    transact(
      store,
      [],
      times(5, () => unchanged),
    ),
  ).toMatchObject({ reason: 'too-many-keys' });
  expect(transact(store, deletions.slice(0, 20), [unchanged])).toMatchObject({ succeeded: true });
});
