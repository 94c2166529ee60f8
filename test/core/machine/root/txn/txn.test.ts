import { expect, test } from 'vitest';
import { command, defineMachine } from '../../../../../src/core/machine/framework/define-machine.ts';
import { field } from '../../../../../src/core/machine/framework/field.ts';
import { bodyForLog } from '../../../../../src/core/machine/root/body-for-log.ts';
import type {
  Txn,
  TxnRequest,
  TxnRequestOperation,
  TxnResult,
} from '../../../../../src/core/machine/root/txn/txn-requests.ts';
import { StoreError } from '../../../../../src/lib/base/errors.ts';
import { SeededRandom } from '../../../../../src/lib/base/seeded-random.ts';
import { builtInMachines } from '../../../../../src/node/built-in-machines.ts';
import { eventsFrom } from '../../../../support/events-from.ts';
import { PROTOCOL_12 } from '../../../../support/protocols.ts';
import { all, Store } from '../../store.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const put = (key: string, value = key): TxnRequestOperation => ({ kind: 'put', key, value: bytes(value) });
const remove = (key: string): TxnRequestOperation => ({ kind: 'delete', key });
const get = (key: string): TxnRequestOperation => ({ kind: 'get', key });
const txn = (
  success: readonly TxnRequestOperation[],
  failure: readonly TxnRequestOperation[] = [],
  compare: TxnRequest['compare'] = [],
): TxnRequest => ({ kind: 'txn', compare, success, failure });

/** A counter that refuses commands that would exceed its limit. */
const counter = defineMachine({
  name: 'counter',
  commands: {
    add: command({
      fields: { by: field.integer({ min: 0, max: 100 }) },
      apply: (records, { by }) => {
        const count = (records.get<number>('count') ?? 0) + by;
        if (by === 99) throw new Error('99 is not for counting');
        records.put('count', count);
        const events = [{ kind: 'added', key: 'count', value: count }];
        return { result: count, events, refused: count > 10 };
      },
    }),
    fill: command({
      fields: { bytes: field.integer({ min: 0, max: 1e9 }) },
      apply: (_, { bytes: length }) => ({ result: new Uint8Array(length) }),
    }),
  },
  queries: {},
});
const add = (by: number): TxnRequestOperation => ({
  kind: 'command',
  machine: 'counter',
  body: { kind: 'add', by },
});

const opened = (): Store => new Store([...builtInMachines(), counter]).upgrade();
const run = (store: Store, request: TxnRequest): TxnResult => store.run('kvorum-txn', request);
const value = (store: Store, key: string): string | undefined => {
  const { entry } = store.ask<{ entry?: { value: Uint8Array } }>('kv', { kind: 'get', key });
  return entry === undefined ? undefined : new TextDecoder().decode(entry.value);
};
const refusal = (store: Store, body: unknown): string => {
  const parsed = store.root.parseCommand('kvorum-txn', body);
  return parsed.kind === 'malformed' ? `${parsed.code}: ${parsed.message}` : parsed.kind;
};

test('all changes of a transaction get one revision, and its reads see its earlier writes', () => {
  const store = opened();
  run(store, txn([put('old')]));
  const { revision } = store;
  const result = run(
    store,
    txn([get('a'), put('a', '1'), get('a'), remove('old'), { kind: 'range', prefix: '' }]),
  );
  expect(store.revision).toBe(revision + 1);
  expect(result).toMatchObject({
    succeeded: true,
    results: [
      { kind: 'get' },
      { kind: 'put', version: 1 },
      { entry: { key: 'a', modRevision: revision + 1 } },
      { deleted: 1 },
      { count: 1, entries: [{ key: 'a' }] },
    ],
  });
  const events = eventsFrom(store.tree, revision + 1, Infinity);
  expect(events.map(({ machine, kind, key }) => `${machine} ${kind} ${key}`)).toEqual([
    'kv put a',
    'kv delete old',
  ]);
});

test('the comparisons choose the branch of a transaction', () => {
  const store = opened();
  run(store, txn([put('a', '5'), put('b', '7')]));
  run(store, txn([put('b', '8')]));
  const { revision } = store;
  const chosen = (compare: unknown): boolean =>
    (run(store, { kind: 'txn', compare: [compare] } as TxnRequest) as { succeeded: boolean }).succeeded;
  const none = '\0'.repeat(8);
  for (const [comparison, holds] of [
    [{ key: 'a', target: 'value', is: '=', than: bytes('5') }, true],
    [{ key: 'a', target: 'value', is: '<', than: bytes('50') }, true],
    [{ key: 'a', target: 'value', is: '>', than: bytes('50') }, false],
    // As in etcd, every comparison with the value of a missing key is false.
    [{ key: 'gone', target: 'value', is: '!=', than: bytes('5') }, false],
    [{ key: 'gone', target: 'version', is: '=', than: 0 }, true],
    [{ key: 'b', target: 'version', is: '=', than: 2 }, true],
    [{ key: 'b', target: 'modRevision', is: '>', than: revision - 1 }, true],
    [{ key: 'b', target: 'createRevision', is: '<', than: revision }, true],
    [{ key: 'b', target: 'lease', is: '=', than: none }, true],
    [{ key: 'b', target: 'lease', is: '<', than: `\xff${none.slice(1)}` }, false],
    [{ prefix: '', target: 'version', is: '>', than: 0 }, true],
    [{ prefix: '', target: 'version', is: '>', than: 1 }, false],
    [{ prefix: 'x', target: 'version', is: '=', than: 0 }, true],
    [{ from: 'a', to: 'b', target: 'count', is: '=', than: 1 }, true],
    [{ from: 'a', target: 'count', is: '!=', than: 2 }, false],
  ] as const)
    expect([comparison, chosen(comparison)]).toEqual([comparison, holds]);
  expect(store.revision).toBe(revision);
});

test('a transaction can require that a lock is held', () => {
  const store = opened();
  const lease = '\0\0\0\0\0\0\0a';
  store.run('kvorum-lease', { kind: 'grant', id: lease, ttlMs: 5000 });
  const held = { name: 'l', lease, request: 1, holders: 1, wait: false, host: 'h', process: '1' };
  const { token } = store.run<{ token: number }>('kvorum-lock', { kind: 'acquire', ...held });
  const fenced = (of: number): unknown =>
    run(store, txn([put('a')], [], [{ target: 'fence', lock: 'l', token: of }]));
  expect(fenced(token)).toMatchObject({ succeeded: true });
  expect(fenced(token + 1)).toMatchObject({ succeeded: false });
  store.run('kvorum-lock', { kind: 'release', name: 'l', token });
  expect(fenced(token)).toMatchObject({ succeeded: false });
});

test('a transaction that might change a key twice is refused, whichever branches would run', () => {
  const store = opened();
  const twice = /changes a key only once/;
  for (const operations of [
    [put('a'), put('a')],
    [put('a'), remove('a')],
    [{ kind: 'delete-prefix', prefix: 'a' }, put('ab')],
    [{ kind: 'delete-range', from: 'a' }, remove('b'), txn([], [put('c')])],
    [put('a'), txn([], [txn([put('a')])])],
    [txn([put('a')]), txn([], [remove('a')])],
  ] as readonly (readonly TxnRequestOperation[])[])
    expect(refusal(store, txn(operations))).toMatch(twice);
  for (const operations of [
    [put('a'), put('b'), remove('c'), remove('c')],
    [txn([put('a')], [put('a')]), put('b')],
    [txn([put('a')], [{ kind: 'delete-prefix', prefix: '' }])],
    [{ kind: 'delete-range', from: 'a', to: 'b' }, put('b')],
    [txn([remove('a'), put('b')], [put('a'), remove('b')])],
  ] as readonly (readonly TxnRequestOperation[])[])
    expect(refusal(store, txn(operations))).toBe('parsed');
  expect(refusal(store, txn([put('a')], [put('a')]))).toBe('parsed');
});

test('a key that a transaction deletes twice counts as deleted once', () => {
  const store = opened();
  run(store, txn([put('a')]));
  const deletions = [remove('a'), remove('a'), { kind: 'delete-prefix', prefix: '' }] as const;
  expect(run(store, txn(deletions))).toMatchObject({
    results: [{ deleted: 1 }, { deleted: 0 }, { deleted: 0 }],
  });
});

test('a transaction cannot change a key twice, even if another state machine makes one of the changes', () => {
  const store = opened();
  const id = '\0\0\0\0\0\0\0a';
  store.run('kvorum-lease', { kind: 'grant', id, ttlMs: 5000 });
  store.run('kv', { kind: 'put', key: 'a', value: bytes('1'), lease: id });
  const revoke = { kind: 'command', machine: 'kvorum-lease', body: { kind: 'revoke', id } } as const;
  const again = { kind: 'put', key: 'a', value: bytes('2'), keepTtl: true } as const;
  for (const operations of [
    [revoke, again],
    [again, revoke],
  ])
    expect(run(store, txn(operations))).toMatchObject({ reason: 'written-twice', part: 'success[1]' });
  expect(value(store, 'a')).toBe('1');
});

test('a transaction can contain commands of any state machine, and one rejection rolls back everything', () => {
  const store = opened();
  expect(run(store, txn([put('a', '1'), add(7)]))).toMatchObject({ results: [{ kind: 'put' }, 7] });
  const { revision } = store;
  const before = all(store.tree).filter(([key]) => /^(kv|counter|history)/.test(key));
  expect(run(store, txn([put('a', '2'), txn([add(7)])]))).toEqual({
    kind: 'refused',
    reason: 'part-refused',
    message: 'success[1].success[0] was refused by counter',
    part: 'success[1].success[0]',
    result: 14,
  });
  expect(store.outcome('kvorum-txn', txn([put('a', '2'), add(99)]))).toMatchObject({
    code: 'MACHINE_FAILED',
    message: 'kvorum-txn: counter: Error: 99 is not for counting',
  });
  const order = { kind: 'create-order', userId: 1, productId: 2, quantity: 1 };
  expect(run(store, txn([put('a', '2'), { kind: 'command', machine: 'shop', body: order }]))).toMatchObject({
    reason: 'part-refused',
    result: { reason: 'unknown-user' },
  });
  expect(run(store, txn([put('b'), { ...put('a', '2'), expect: { version: 9 } } as never]))).toMatchObject({
    part: 'success[1]',
    result: { kind: 'condition-failed', current: { version: 1 } },
  });
  expect(store.revision).toBe(revision);
  expect(all(store.tree).filter(([key]) => /^(kv|counter|history)/.test(key))).toEqual(before);
  expect(refusal(store, txn([add(1), txn([], [add(1)])]))).toMatch(/at most one command of counter/);
  expect(refusal(store, txn([txn([add(1)], [add(1)])]))).toBe('parsed');
});

test('events name the state machine that they belong to', () => {
  const store = opened();
  run(store, txn([put('a'), add(3), put('b')]));
  const events = eventsFrom(store.tree, store.revision, Infinity);
  expect(events.map(({ machine, key }) => `${machine} ${key}`)).toEqual(['kv a', 'kv b', 'counter count']);
});

test('a lease that is granted in a transaction gets an id from the leader', () => {
  const store = opened();
  const grant = { kind: 'command', machine: 'kvorum-lease', body: { kind: 'grant', ttlMs: 5000 } } as const;
  const parsed = store.root.parseCommand('kvorum-txn', txn([put('a')], [txn([grant])]));
  if (parsed.kind !== 'parsed') throw new Error(parsed.kind);
  const body = bodyForLog({ machine: 'kvorum-txn', body: parsed.value }, new SeededRandom(1)) as Txn;
  expect(body.failure[0]).toMatchObject({
    success: [{ body: { drawnId: expect.stringMatching(/^[^]{8}$/) } }],
  });
});

test('a read-only transaction can run as a query', () => {
  const store = opened();
  run(store, txn([put('a'), put('b')]));
  const { revision } = store;
  const compare = [{ key: 'a', target: 'modRevision', is: '=', than: revision }] as const;
  const reads = txn([get('a'), txn([{ kind: 'range', prefix: '' }])], [], compare);
  expect(store.ask('kvorum-txn', reads)).toMatchObject({
    succeeded: true,
    results: [{ entry: { key: 'a' } }, { results: [{ count: 2 }] }],
  });
  expect(() => store.ask('kvorum-txn', txn([], [remove('a')]))).toThrow(
    'only reads, and cannot contain delete',
  );
});

test('only a query can read an earlier revision, and only until it is compacted', () => {
  const store = opened();
  run(store, txn([put('a', '1')]));
  const { revision } = store;
  run(store, txn([put('a', '2')]));
  const early = { kind: 'get', key: 'a', revision } as const;
  expect(refusal(store, txn([early, put('b')]))).toMatch(/reads only the present/);
  expect(store.ask('kvorum-txn', txn([early, get('a')]))).toMatchObject({
    results: [{ entry: { value: bytes('1') } }, { entry: { value: bytes('2') } }],
  });
  store.run('kvorum-past', { kind: 'compact', revision: revision + 1 });
  expect(store.ask('kvorum-txn', txn([early]))).toMatchObject({
    reason: 'part-refused',
    part: 'success[0]',
    result: { reason: 'compacted', compactedRevision: revision + 1 },
  });
});

test('the limit for keys in a range counts every key that is read, not only the returned ones', () => {
  const store = opened();
  for (const part of ['a', 'b', 'c'])
    run(store, txn(Array.from({ length: 4_000 }, (_, at) => put(`${part}${at}`, ''))));
  const few = { kind: 'range', prefix: '', modRevisionMin: 1e9 } as const;
  expect(run(store, txn([few]))).toMatchObject({ reason: 'too-many-keys', part: 'success[0]' });
});

test('a transaction that is too large changes nothing, and names the limit', () => {
  const store = opened();
  const many = Array.from({ length: 10_000 }, (_, at) => put(`k${String(at).padStart(5, '0')}`, ''));
  expect(run(store, txn(many))).toMatchObject({ succeeded: true });
  expect(refusal(store, txn([...many, get('a')]))).toMatch(/10000 items|at most 10000/);
  expect(refusal(store, txn(many, [get('a')]))).toMatch(/at most 10000 comparisons and operations/);
  const range = { kind: 'range', prefix: 'k' } as const;
  const { revision } = store;
  expect(run(store, txn([put('a'), range, range]))).toMatchObject({
    reason: 'too-many-keys',
    part: 'success[2]',
  });
  run(store, txn([put('large', 'x'.repeat(1.2e6))]));
  expect(run(store, txn([put('a'), get('large'), get('large')]))).toMatchObject({
    reason: 'too-large',
    message: 'the results have more than 2097152 bytes',
  });
  expect(value(store, 'a')).toBeUndefined();
  expect(store.revision).toBe(revision + 1);
});

test('a transaction with a malformed part is rejected before it enters the log', () => {
  const store = opened();
  const part = (machine: string, body: unknown): TxnRequest => txn([{ kind: 'command', machine, body }]);
  expect(refusal(store, part('nothing', {}))).toBe(
    'UNKNOWN_MACHINE: no state machine named "nothing" runs on this node',
  );
  expect(refusal(store, part('sessions', {}))).toMatch(/session commands are not allowed in a transaction/);
  expect(refusal(store, part('counter', { kind: 'add', by: -1 }))).toMatch(
    /txn.success\[0\]: add.by must be/,
  );
  expect(refusal(store, txn([{ kind: 'put', key: '', value: bytes('') }]))).toMatch(
    /^KEY_INVALID: txn.success\[0\]/,
  );
  let nested = txn([]);
  for (let depth = 2; depth <= 9; depth++) nested = txn([nested]);
  expect(refusal(store, nested)).toMatch(/more than 8 transactions are nested/);
  const compare = (comparison: object): string => refusal(store, { kind: 'txn', compare: [comparison] });
  expect(compare({ key: 'a', target: 'version', is: '=', than: bytes('1') })).toMatch(
    /than must be a whole number/,
  );
  expect(compare({ key: 'a', target: 'size', is: '=', than: 1 })).toMatch(/target must be one of/);
  expect(compare({ key: 'a', target: 'count', is: '=', than: 1 })).toMatch(/only count the keys of a range/);
  for (const body of [
    null,
    [],
    { kind: 'txn', success: [null] },
    { kind: 'txn', success: {} },
    { kind: 'txn', compare: [3] },
  ])
    expect(refusal(store, body)).toMatch(/^BAD_REQUEST/);
});

test('a retry gets the cached result', () => {
  const store = opened();
  const session = { id: store.open(), sequence: 1, ackedBelow: 1 };
  const parsed = store.root.parseCommand('kvorum-txn', txn([put('a'), add(2)]));
  if (parsed.kind !== 'parsed') throw new StoreError('BAD_REQUEST', parsed.message);
  const first = store.applyRaw('kvorum-txn', parsed.value, session);
  expect(store.applyRaw('kvorum-txn', parsed.value, session)).toEqual(first);
  expect(store.run('counter', { kind: 'add', by: 0 })).toBe(2);
});

test('from cluster version 13, a transaction compares and deletes more keys than it may read', () => {
  const store = new Store(builtInMachines());
  store.tick({ raiseTo: PROTOCOL_12 });
  for (const part of ['a', 'b'])
    run(store, txn(Array.from({ length: 5_001 }, (_, at) => put(`k${part}${at}`, ''))));
  const compare = [{ from: 'k', target: 'version', is: '>', than: 0 }] as const;
  const deletion = txn([{ kind: 'delete-prefix', prefix: 'k' }]);
  for (const request of [{ kind: 'txn', compare } as const, deletion])
    expect(run(store, request)).toMatchObject({ reason: 'too-many-keys' });
  const { revision } = store.upgrade();
  expect(run(store, { ...deletion, compare })).toMatchObject({ results: [{ deleted: 10_002, more: false }] });
  expect(store.revision).toBe(revision + 1);
});
