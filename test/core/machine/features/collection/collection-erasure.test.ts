import { expect, test } from 'vitest';
import { COLLECTIONS } from '../../../../../src/core/machine/features/collection/collection-requests.ts';
import type { Erasures } from '../../../../../src/core/machine/store/history/mvcc-requests.ts';
import { msgpackCodec } from '../../../../../src/lib/codec/msgpack-codec.ts';
import { all, type Store } from '../../store.ts';
import { definitionOn, indexIn, storeWith } from './stored-documents.ts';

const SECRET = 'quillfeather';
const collection = 'people';
/** Removing or backfilling 40 of these documents takes ten steps. */
const padding = 'x'.repeat(250 * 1024);

const holders = (store: Store): readonly string[] =>
  all(store.tree).flatMap((each) => (Buffer.from(msgpackCodec.encode(each)).includes(SECRET) ? each[0] : []));
const remove = (store: Store, key: string): unknown =>
  store.run(COLLECTIONS, { kind: 'delete', collection, keyField: 'id', key });

/** Runs an erasure with few clock commands, each of which allows only one step of a task. Returns its steps. */
function erase(store: Store): readonly unknown[] {
  store.run('kvorum-past', { kind: 'erase' });
  const steps = new Set<unknown>();
  for (;;) {
    store.timeMs += 5_000;
    store.tick();
    const { step } = store.ask<Erasures>('kvorum-past', { kind: 'erasures' });
    if (step === undefined) return [...steps];
    steps.add(step);
  }
}

test('an erasure leaves nothing of a deleted document, or of an overwritten indexed value', () => {
  const documents = [
    { id: SECRET, email: SECRET },
    { id: 'b', email: `b-${SECRET}` },
    { id: 'b', email: 'b' },
  ];
  const store = storeWith(documents, definitionOn('email'));
  remove(store, SECRET);
  expect(holders(store)).not.toEqual([]);
  expect(erase(store)).toEqual(['history', 'results']);
  expect(holders(store)).toEqual([]);
});

test('an erasure waits until the records of a dropped collection are gone', () => {
  const store = storeWith(Array.from({ length: 40 }, (_, id) => ({ id, padding, note: SECRET })));
  store.run(COLLECTIONS, { kind: 'drop', collection });
  expect(erase(store)).toEqual(['collections', 'history', 'results']);
  expect(holders(store)).toEqual([]);
});

test('an erasure waits for a dropped index, which keeps the entries of documents deleted since', () => {
  const documents = Array.from({ length: 4_500 }, (_, id) => ({ id, email: `a${id}` }));
  const store = storeWith([...documents, { id: 'z', email: SECRET }], definitionOn('email'));
  store.run(COLLECTIONS, { kind: 'drop-index', collection, index: 'by-email' });
  remove(store, 'z');
  erase(store);
  expect(holders(store)).toEqual([]);
});

test('a failed index stops naming a deleted document', () => {
  const store = storeWith(
    [SECRET, 'r', 'a', `z-${SECRET}`, 'b', 'c'].map((id, at) => ({ id, email: at >> 1 })),
  );
  store.run(COLLECTIONS, { kind: 'define', collection, definition: definitionOn('email') });
  remove(store, SECRET);
  remove(store, `z-${SECRET}`);
  erase(store);
  expect(holders(store)).toEqual([]);
  expect(indexIn(store)).toMatchObject({
    state: 'failed',
    violations: [{ key: 'c', other: 'b' }],
    violationCount: 3,
  });
});

test.each([40, 0])(
  'a backfill forgets the deleted key at which it continues, with %i documents after it',
  (after) => {
    const ids = ['a', 'b', 'c', 'd', SECRET, ...Array.from({ length: after }, (_, at) => `z${at}`)];
    const store = storeWith(ids.map((id, email) => ({ id, email, padding })));
    store.run(COLLECTIONS, { kind: 'define', collection, definition: definitionOn('email') });
    const record = `${COLLECTIONS}/c${collection}`;
    expect(holders(store)).toContain(record);
    remove(store, SECRET);
    expect(holders(store)).not.toContain(record);
    while (indexIn(store).state === 'building') {
      store.timeMs += 10;
      store.tick();
    }
    const index = { name: 'by-email', on: ['email'], unique: true, collation: 'binary' };
    const count = { kind: 'count', collection, index, from: '', to: '\x08' };
    expect(store.ask(COLLECTIONS, count)).toMatchObject({ count: ids.length - 1 });
  },
);
