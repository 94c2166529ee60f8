import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { CommandOutcome } from '../../../../../src/core/machine/framework/command.ts';
import type { LeaseResult } from '../../../../../src/core/machine/store/keys/lease-requests.ts';
import {
  COUNTED_KEYS_MAX,
  type KeyLimits,
  type KeyQuota,
  type QuotaQueryResult,
  QUOTAS_MAX,
} from '../../../../../src/core/machine/store/quota/quota-requests.ts';
import { builtInMachines } from '../../../../../src/node/built-in-machines.ts';
import { all, Store } from '../../store.ts';

const QUOTA = 'kvorum-quota';
const opened = (): Store => new Store(builtInMachines()).upgrade();
const limit = (store: Store, prefix: string, limits: KeyLimits): unknown =>
  store.run(QUOTA, { kind: 'limit-keys', prefix, ...limits });
const list = (store: Store): QuotaQueryResult => store.ask(QUOTA, { kind: 'list' });
const used = (store: Store, prefix: string): KeyQuota | undefined =>
  list(store).keys.find((quota) => quota.prefix === prefix);
const put = (store: Store, key: string, bytes: number, fields: object = {}): CommandOutcome =>
  store.outcome('kv', { kind: 'put', key, value: new Uint8Array(bytes), ...fields });
const isTaken = (outcome: CommandOutcome): boolean => outcome.kind === 'applied';

/** Recounts the keys with a prefix. */
function recount(store: Store, prefix: string): { readonly keys: number; readonly bytes: number } {
  let [keys, bytes] = [0, 0];
  for (const [key, row] of store.tree.space('kv').range<readonly [1, 1, 1, Uint8Array]>('', undefined)) {
    if (!key.startsWith(prefix)) continue;
    keys++;
    bytes += key.length + row[3].length;
  }
  return { keys, bytes };
}

test('a put that exceeds the quota is rejected, and changes nothing', () => {
  const store = opened();
  limit(store, 'app/', { bytesMax: 20, keysMax: 2 });
  expect(isTaken(put(store, 'app/a', 10))).toBe(true);
  const before = all(store.tree).filter(([key]) => key.startsWith('kv'));
  expect(put(store, 'app/b', 1)).toEqual({
    kind: 'refused',
    code: 'NO_SPACE',
    message:
      'the quota of the keys with the prefix "app/" is full: they take 15 of 20 bytes, and this needs 6 more',
  });
  expect(all(store.tree).filter(([key]) => key.startsWith('kv'))).toEqual(before);
  expect(isTaken(put(store, 'other', 1_000))).toBe(true);
});

test('a full quota allows deletions, smaller values and other commands', () => {
  const store = opened();
  for (const key of ['a', 'b', 'c']) put(store, key, 10);
  limit(store, '', { bytesMax: 5, keysMax: 2 });
  expect(isTaken(put(store, 'a', 10))).toBe(true);
  expect(isTaken(put(store, 'a', 9))).toBe(true);
  expect(isTaken(put(store, 'a', 10))).toBe(false);
  expect(store.run('kv', { kind: 'touch', key: 'a', ttlMs: 60_000 })).toMatchObject({ exists: true });
  expect(store.run('kv', { kind: 'delete-prefix', prefix: '' })).toMatchObject({ deleted: 3 });
  expect(used(store, '')).toMatchObject({ keys: 0, bytes: 0 });
  expect(isTaken(put(store, 'a', 4))).toBe(true);
});

test('a transaction is checked against a quota by its net change', () => {
  const store = opened();
  limit(store, 'app/', { keysMax: 1 });
  put(store, 'app/a', 1);
  const value = new Uint8Array(1);
  const move = [
    { kind: 'put', key: 'app/b', value },
    { kind: 'delete', key: 'app/a' },
  ];
  expect(store.run('kvorum-txn', { kind: 'txn', success: move })).toMatchObject({ succeeded: true });
  const more = [{ kind: 'put', key: 'app/c', value }];
  expect(store.outcome('kvorum-txn', { kind: 'txn', success: more })).toMatchObject({ code: 'NO_SPACE' });
  expect(used(store, 'app/')).toMatchObject({ keys: 1 });
});

test('expired keys free space in their quota', () => {
  const store = opened();
  limit(store, 'app/', { keysMax: 2 });
  const lease = store.run<LeaseResult>('kvorum-lease', { kind: 'grant', ttlMs: 1_000, id: '12345678' });
  expect(lease).toMatchObject({ kind: 'granted' });
  put(store, 'app/a', 1, { lease: '12345678' });
  put(store, 'app/b', 1, { ttlMs: 1_000 });
  expect(isTaken(put(store, 'app/c', 1))).toBe(false);
  store.timeMs += 1_001;
  store.tick();
  expect(used(store, 'app/')).toMatchObject({ keys: 0, bytes: 0 });
});

test('a key counts towards the quotas of all its prefixes, and each can reject a put', () => {
  const store = opened();
  limit(store, 'a/', { keysMax: 2 });
  limit(store, 'a/b/', { keysMax: 1 });
  limit(store, 'a/a', { keysMax: 5 });
  expect(isTaken(put(store, 'a/b/1', 1))).toBe(true);
  expect(put(store, 'a/b/2', 1)).toMatchObject({ message: expect.stringContaining('"a/b/"') });
  expect(isTaken(put(store, 'a/c', 1))).toBe(true);
  expect(put(store, 'a/d', 1)).toMatchObject({ message: expect.stringContaining('"a/"') });
  expect(list(store).keys.map(({ keys }) => keys)).toEqual([2, 0, 1]);
});

test('many keys are counted in steps, while clients change them', () => {
  const store = opened();
  const keys = Array.from({ length: 2 * COUNTED_KEYS_MAX + 5 }, (_, at) => `k${String(at).padStart(5, '0')}`);
  for (const key of keys) put(store, key, 3);
  limit(store, 'k', { keysMax: 10 });
  expect(used(store, 'k')).toMatchObject({ counting: true, keys: COUNTED_KEYS_MAX });
  let rounds = 0;
  while (used(store, 'k')?.counting === true) {
    expect(store.root.nextDeadlineMs(store.tree)).toBe(0);
    store.run('kv', { kind: 'delete', key: keys[rounds] });
    store.run('kv', { kind: 'delete', key: keys.at(-1 - rounds) });
    expect(isTaken(put(store, `k0${rounds}`, 1))).toBe(true);
    expect(isTaken(put(store, `kz${rounds}`, 1))).toBe(true);
    store.restart();
    store.timeMs++;
    store.tick();
    rounds++;
  }
  expect(rounds).toBe(2);
  expect(used(store, 'k')).toMatchObject(recount(store, 'k'));
  expect(isTaken(put(store, 'kk', 1))).toBe(false);
});

test('changing the limits of a prefix keeps its counts, and removing its quota deletes them', () => {
  const store = opened();
  put(store, 'a', 1);
  limit(store, 'a', { keysMax: 1 });
  limit(store, 'a', { bytesMax: 2 });
  expect(list(store).keys).toEqual([{ prefix: 'a', bytesMax: 2, keys: 1, bytes: 2, counting: false }]);
  expect(store.run(QUOTA, { kind: 'free-keys', prefix: 'a' })).toEqual({ kind: 'freed', existed: true });
  expect(store.run(QUOTA, { kind: 'free-keys', prefix: 'a' })).toEqual({ kind: 'freed', existed: false });
  expect(isTaken(put(store, 'ab', 100))).toBe(true);
  expect(all(store.tree).filter(([key]) => /^kvorum-(quota|use)/.test(key))).toEqual([]);
});

test('a store has a limited number of quotas', () => {
  const store = opened();
  for (let at = 0; at < QUOTAS_MAX; at++) limit(store, `${at}/`, { keysMax: at });
  expect(limit(store, 'more', {})).toEqual({ kind: 'refused', reason: 'too-many-quotas' });
  expect(limit(store, '7/', { keysMax: 8 })).toEqual({ kind: 'limited' });
});

test('rate limits can be set only for users and roles that exist', () => {
  const store = opened();
  const set = (of: string, name: string): unknown =>
    store.run(QUOTA, { kind: 'limit-requests', of, name, perSecond: 5 });
  expect(set('user', 'ann')).toEqual({ kind: 'refused', reason: 'unknown-user' });
  expect(set('role', 'clerk')).toEqual({ kind: 'refused', reason: 'unknown-role' });
  store.run('kvorum-auth', { kind: 'put-user', name: 'ann' });
  for (const [of, name] of [
    ['user', 'ann'],
    ['user', 'anonymous'],
    ['role', 'admin'],
  ] as const)
    expect(set(of, name)).toEqual({ kind: 'limited' });
  expect(list(store).requests.map(({ name }) => name)).toEqual(['ann', 'anonymous', 'admin']);
  expect(store.run(QUOTA, { kind: 'free-requests', of: 'user', name: 'ann' })).toMatchObject({
    existed: true,
  });
});

const key = fc.string({ unit: fc.constantFrom('a', 'b', '\u00ff'), minLength: 1, maxLength: 3 });
const prefix = fc.string({ unit: fc.constantFrom('a', 'b', '\u00ff'), maxLength: 2 });
const value = fc.uint8Array({ maxLength: 9 });
const expiry = fc.constantFrom({}, {}, { ttlMs: 5 }, { lease: '12345678' }, { keepTtl: true });
const write = fc.oneof(
  fc.record({ kind: fc.constant('put'), key, value }),
  fc.record({ kind: fc.constant('delete'), key }),
);
const request = fc.oneof(
  {
    weight: 5,
    arbitrary: fc
      .tuple(key, value, expiry)
      .map(([name, bytes, wanted]) => ['kv', { kind: 'put', key: name, value: bytes, ...wanted }] as const),
  },
  write.map((body) => ['kv', body] as const),
  prefix.map((text) => ['kv', { kind: 'delete-prefix', prefix: text }] as const),
  key.map((name) => ['kv', { kind: 'add', key: name, by: 99 }] as const),
  fc.array(write, { maxLength: 4 }).map((success) => ['kvorum-txn', { kind: 'txn', success }] as const),
  fc
    .record({ prefix, keysMax: fc.nat(9), bytesMax: fc.nat(60) })
    .map((limits) => [QUOTA, { kind: 'limit-keys', ...limits }] as const),
  prefix.map((text) => [QUOTA, { kind: 'free-keys', prefix: text }] as const),
  fc.constant(['kvorum-lease', { kind: 'grant', ttlMs: 20, id: '12345678' }] as const),
);

test('the counts of a quota always equal a recount, and no command exceeds a quota', async () => {
  await fc.assert(
    fc.property(fc.array(request, { maxLength: 60 }), fc.nat(60), (requests, restartAt) => {
      const store = opened();
      requests.forEach(([machine, body], at) => {
        if (at === restartAt) store.restart();
        store.timeMs++;
        const before = new Map(list(store).keys.map((quota) => [quota.prefix, quota]));
        if (store.root.parseCommand(machine, body).kind === 'parsed') store.outcome(machine, body);
        for (const quota of list(store).keys) {
          expect(quota).toMatchObject(recount(store, quota.prefix));
          const { keys = quota.keys, bytes = quota.bytes } = before.get(quota.prefix) ?? {};
          expect(quota.keys <= keys || quota.keys <= (quota.keysMax ?? Infinity)).toBe(true);
          expect(quota.bytes <= bytes || quota.bytes <= (quota.bytesMax ?? Infinity)).toBe(true);
        }
      });
    }),
  );
});
