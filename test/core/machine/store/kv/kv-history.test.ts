import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { deleteRangeMax } from '../../../../../src/core/machine/framework/limits.ts';
import type {
  KvQueryResult,
  KvEntry,
  KvOrder,
  KvQueryRequest,
} from '../../../../../src/core/machine/store/keys/kv-types.ts';
import { builtInMachines } from '../../../../../src/node/built-in-machines.ts';
import { PROTOCOL_11 } from '../../../../support/protocols.ts';
import { Store } from '../../store.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

function storeOf(...keys: readonly string[]): Store {
  const store = new Store(builtInMachines()).upgrade();
  for (const key of keys) put(store, key);
  return store;
}

function put(store: Store, key: string, value = ''): void {
  store.run('kv', { kind: 'put', key, value: bytes(value) });
}

function ask<Kind extends KvQueryResult['kind']>(
  store: Store,
  kind: Kind,
  query: KvQueryRequest,
): KvQueryResult & { kind: Kind } {
  const result = store.ask<KvQueryResult>('kv', query);
  expect(result).toMatchObject({ kind });
  return result as KvQueryResult & { kind: Kind };
}

const keysOf = ({ entries }: KvQueryResult & { kind: 'range' }): string[] => entries.map(({ key }) => key);

test('a deleted key is found at a revision at which it existed, and a new one is not', () => {
  const store = storeOf('a', 'b');
  const { revision } = store;
  store.run('kv', { kind: 'delete', key: 'a' });
  put(store, 'c');
  expect(keysOf(ask(store, 'range', { kind: 'range', prefix: '', revision }))).toEqual(['a', 'b']);
  expect(keysOf(ask(store, 'range', { kind: 'range', prefix: '', revision, reverse: true }))).toEqual([
    'b',
    'a',
  ]);
  expect(ask(store, 'range', { kind: 'range', prefix: '', revision, countOnly: true })).toMatchObject({
    count: 2,
  });
  expect(keysOf(ask(store, 'range', { kind: 'range', prefix: '' }))).toEqual(['b', 'c']);
  expect(ask(store, 'get', { kind: 'get', key: 'a', revision }).entry).toMatchObject({ modRevision: 2 });
  expect(ask(store, 'get', { kind: 'get', key: 'c', revision }).entry).toBeUndefined();
});

test('a read at an unavailable revision is rejected, and the result names the available range', () => {
  const store = storeOf('a', 'b', 'c');
  store.run('kvorum-past', { kind: 'compact', revision: 3 });
  const read = (revision: number): unknown => store.ask('kv', { kind: 'range', prefix: '', revision });
  expect(read(2)).toEqual({ kind: 'refused', reason: 'compacted', compactedRevision: 3, revision: 4 });
  expect(read(3)).toMatchObject({ kind: 'range', count: 2 });
  expect(read(5)).toMatchObject({ kind: 'refused', reason: 'future', revision: 4 });
});

test('a cluster of an earlier version can read only the current revision', () => {
  const store = new Store(builtInMachines());
  put(store, 'a', 'old');
  put(store, 'a', 'new');
  expect(store.ask('kv', { kind: 'get', key: 'a', revision: 1 })).toMatchObject({
    kind: 'refused',
    compactedRevision: 2,
  });
  expect(store.ask('kv', { kind: 'get', key: 'a', revision: 2 })).toMatchObject({ entry: { version: 2 } });
  expect(store.ask('kv', { kind: 'changes', key: 'a' })).toMatchObject({ changes: [{ version: 2 }] });
});

test('the changes of a key are listed newest first, in pages, even after a deletion', () => {
  const store = storeOf();
  for (const value of ['1', '2', '3']) put(store, 'a', value);
  store.run('kv', { kind: 'delete', key: 'a' });
  put(store, 'a', '4');
  put(store, 'b');
  const all = ask(store, 'changes', { kind: 'changes', key: 'a' });
  expect(all.more).toBe(false);
  expect(all.changes.map(({ modRevision }) => modRevision)).toEqual([6, 5, 4, 3, 2]);
  const page = ask(store, 'changes', { kind: 'changes', key: 'a', limit: 2, before: 5 });
  expect(page).toEqual({ kind: 'changes', changes: all.changes.slice(2, 4), more: true });
  expect(ask(store, 'changes', { kind: 'changes', key: 'a', before: 1000 })).toEqual(all);
  expect(ask(store, 'changes', { kind: 'changes', key: 'none' }).changes).toEqual([]);
});

test('the changes of a key end with the oldest retained record', () => {
  const store = storeOf('a');
  put(store, 'b', 'first');
  put(store, 'a');
  put(store, 'b', 'second');
  store.run('kvorum-past', { kind: 'compact', revision: 4 });
  const { changes } = ask(store, 'changes', { kind: 'changes', key: 'b' });
  expect(changes).toMatchObject([{ value: bytes('second') }, { value: bytes('first'), modRevision: 3 }]);
  expect(ask(store, 'changes', { kind: 'changes', key: 'a' }).changes).toMatchObject([{ modRevision: 4 }]);
});

test('a store without history still serves a query for the changes of a key', () => {
  const store = storeOf('a');
  store.tick({ raiseTo: PROTOCOL_11, skip: 1000 });
  expect(ask(store, 'changes', { kind: 'changes', key: 'a', before: 5000 }).changes).toHaveLength(1);
  expect(ask(store, 'changes', { kind: 'changes', key: 'a', before: 900 }).changes).toHaveLength(1);
});

test('a listing of one level has a single item for each common prefix', () => {
  const store = storeOf('a', 'd/', 'd/a', 'd/b/c', 'd/b/d', 'd/b0', 'd/e//f', 'e/a');
  const { revision } = store;
  store.run('kv', { kind: 'delete-prefix', prefix: 'd/b/' });
  const list = (query: object): readonly string[] =>
    ask(store, 'list', { kind: 'list', prefix: 'd/', delimiter: '/', ...query }).items.map((item) =>
      typeof item === 'string' ? `${item}…` : item.key,
    );
  expect(list({ revision })).toEqual(['d/', 'd/a', 'd/b/…', 'd/b0', 'd/e/…']);
  expect(list({})).toEqual(['d/', 'd/a', 'd/b0', 'd/e/…']);
  expect(list({ prefix: '' })).toEqual(['a', 'd/…', 'e/…']);
  expect(list({ revision, limit: 2 })).toEqual(['d/', 'd/a']);
  expect(list({ revision, after: 'd/a', limit: 1 })).toEqual(['d/b/…']);
  expect(list({ revision, after: 'd/b/' })).toEqual(['d/b0', 'd/e/…']);
  expect(list({ after: 'd/e/' })).toEqual([]);
  expect(list({ prefix: '\u00ff', after: '\u00ff\u00ff' })).toEqual([]);
});

const orders = fc.constantFrom<KvOrder>('version', 'createRevision', 'modRevision', 'value');
const limits = fc.option(fc.nat(30), { nil: undefined });

test('a range can be filtered and sorted like a list of all its entries', async () => {
  const puts = fc.array(fc.tuple(fc.constantFrom('a', 'b', 'c', 'd', 'e'), fc.string({ maxLength: 2 })), {
    minLength: 5,
    maxLength: 25,
  });
  const filters = fc.record({ modRevisionMin: limits, modRevisionMax: limits, createRevisionMin: limits });
  await fc.assert(
    fc.property(
      puts,
      filters,
      orders,
      fc.boolean(),
      fc.integer({ min: 1, max: 6 }),
      (list, drawn, sortBy, reverse, limit) => {
        const store = storeOf();
        for (const [key, value] of list) put(store, key, value);
        const filter = Object.fromEntries(Object.entries(drawn).filter(([, each]) => (each ?? 0) > 0));
        const { modRevisionMin = 0, modRevisionMax = Infinity, createRevisionMin = 0 } = filter;
        const rank = (entry: KvEntry): string | number =>
          sortBy === 'value' ? String.fromCharCode(...entry.value) : entry[sortBy];
        const due = [...ask(store, 'range', { kind: 'range', prefix: '' }).entries]
          .filter(({ modRevision }) => modRevision >= modRevisionMin && modRevision <= modRevisionMax)
          .filter(({ createRevision }) => createRevision >= createRevisionMin)
          .sort(
            (left, right) =>
              (rank(left) < rank(right) ? -1 : rank(left) > rank(right) ? 1 : 0) ||
              (left.key < right.key ? -1 : 1),
          );
        if (reverse) due.reverse();
        const query = { kind: 'range', prefix: '', ...filter } as const;
        expect(ask(store, 'range', { ...query, sortBy, reverse, limit })).toEqual({
          kind: 'range',
          entries: due.slice(0, limit),
          count: Math.min(limit, due.length),
          more: due.length > limit,
        });
        expect(ask(store, 'range', { ...query, countOnly: true }).count).toBe(due.length);
        expect(keysOf(ask(store, 'range', query))).toEqual(due.map(({ key }) => key).sort());
      },
    ),
  );
});

test('an atomic range deletion may cover up to 10,000 keys', () => {
  const store = storeOf();
  const keysMax = deleteRangeMax({ clusterVersion: PROTOCOL_11 });
  for (let at = 0; at <= keysMax; at++) put(store, `k${at}`);
  const { revision } = store;
  const whole = { kind: 'delete-prefix', prefix: 'k', whole: true };
  expect(store.run('kv', whole)).toEqual({ kind: 'refused', reason: 'too-many-keys' });
  expect(store.revision).toBe(revision);
  store.run('kv', { kind: 'delete', key: 'k0' });
  expect(store.run('kv', whole)).toEqual({ kind: 'delete-range', deleted: 10_000, more: false });
  expect(store.revision).toBe(revision + 2);
  expect(ask(store, 'range', { kind: 'range', prefix: 'k', revision: revision + 1, limit: 5 })).toMatchObject(
    {
      count: 5,
      more: true,
    },
  );
});
