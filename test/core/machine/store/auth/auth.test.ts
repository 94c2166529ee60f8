import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parsePermissionText } from '../../../../../src/client/auth/permission-text.ts';
import { QUEUE_REQUESTS, QUEUES } from '../../../../../src/core/machine/features/queue/queue-requests.ts';
import type { CommandOutcome } from '../../../../../src/core/machine/framework/command.ts';
import { type Permission } from '../../../../../src/core/machine/framework/requests.ts';
import {
  authMode,
  missingPermission,
  describeDenial,
} from '../../../../../src/core/machine/root/auth/authorize.ts';
import { getSecret } from '../../../../../src/core/machine/store/auth/auth-records.ts';
import type { AuthResult } from '../../../../../src/core/machine/store/auth/auth-types.ts';
import { Spans } from '../../../../../src/core/machine/store/auth/permission-set.ts';
import { PUBLIC_KEYS_STORE_KEY, TRUST_STORE_KEYS } from '../../../../../src/lib/base/gateway-store-keys.ts';
import { builtInMachines } from '../../../../../src/node/built-in-machines.ts';
import { PROTOCOL_11 } from '../../../../support/protocols.ts';
import { Store } from '../../store.ts';

const password = {
  algorithm: 'scrypt',
  cost: 32_768,
  blockSize: 8,
  parallelization: 1,
  salt: new Uint8Array(16),
  hash: new Uint8Array(32),
};
const value = new Uint8Array([1]);
const secret = new Uint8Array(32).fill(7);
const txn = (parts: object): object => ({ kind: 'txn', ...parts });
const config: Permission = { machine: 'kv', may: 'write', from: 'config/', to: 'config0' };

function opened(): Store {
  const store = new Store(builtInMachines()).upgrade();
  const auth = (body: object): AuthResult => store.run('kvorum-auth', body);
  auth({ kind: 'put-user', name: 'root', roles: ['admin'], password, secret });
  auth({ kind: 'put-role', name: 'writer', rights: [config] });
  auth({ kind: 'put-user', name: 'ada', roles: ['writer'], password });
  return store;
}

/** Applies a command in a session of the given user. */
function as(store: Store, user: string, machine: string, body: object): CommandOutcome {
  const by = { user, address: '127.0.0.1' };
  const opening = store.applyRaw('sessions', { kind: 'open', ttlMs: 60_000, by }, undefined);
  const { id } = (opening as { readonly result: { readonly id: number } }).result;
  return store.applyRaw(machine, body, { id, sequence: 1, ackedBelow: 1 });
}

test('a command is authorized against the permissions at its position in the log', () => {
  const store = opened();
  const put = { kind: 'put', key: 'config/a', value };
  expect(as(store, 'bob', 'kv', put).kind).toBe('applied');
  store.run('kvorum-auth', { kind: 'set-mode', mode: 'on' });
  expect(as(store, 'bob', 'kv', put)).toEqual({
    kind: 'refused',
    code: 'DENIED',
    message: 'bob may not write kv "config/a": somebody who administers rights can give a role for it',
  });
  expect(as(store, 'ada', 'kv', put).kind).toBe('applied');
  expect(as(store, 'ada', 'kv', { ...put, key: 'config0' })).toMatchObject({ code: 'DENIED' });
  expect(as(store, 'root', 'kvorum-auth', { kind: 'revoke', user: 'ada', role: 'writer' }).kind).toBe(
    'applied',
  );
  expect(as(store, 'ada', 'kv', put)).toMatchObject({ code: 'DENIED' });
});

test('a command that returns or compares a value requires read permission, also in a transaction', () => {
  const store = opened();
  const missingFor = (machine: string, body: object): Permission | undefined => {
    const parsed = store.root.parseCommand(machine, body);
    if (parsed.kind !== 'parsed') throw new Error(parsed.message);
    return missingPermission(store.tree, 'ada', { kind: 'command', machine, body: parsed.value });
  };
  const put = { kind: 'put', key: 'config/a', value };
  const reading = { machine: 'kv', may: 'read', from: 'config/a', to: 'config/a\0' };
  expect(missingFor('kv', put)).toBeUndefined();
  expect(missingFor('kv', { ...put, previous: true })).toEqual(reading);
  expect(missingFor('kv', { ...put, expect: { version: 1 } })).toEqual(reading);
  expect(missingFor('kvorum-txn', txn({ success: [put] }))).toBeUndefined();
  expect(
    missingFor('kvorum-txn', txn({ failure: [txn({ failure: [{ kind: 'get', key: 'config/a' }] })] })),
  ).toEqual(reading);
  const compare = [{ target: 'version', is: '=', than: 0, key: 'config/a' }];
  expect(missingFor('kvorum-txn', txn({ compare, success: [put] }))).toEqual(reading);
});

test('from version 12, services may read caller keys, and gateways may watch and renew sessions', () => {
  const store = new Store(builtInMachines());
  store.tick({ raiseTo: PROTOCOL_11 });
  for (const role of ['shop', 'gateway'])
    store.run('kvorum-auth', { kind: 'put-user', name: `a-${role}`, roles: [role] });
  const may = (user: string, kind: 'query' | 'command', machine: string, body: object): boolean =>
    missingPermission(store.tree, user, { kind, machine, body }) === undefined;
  const decisions = (): readonly boolean[] => [
    ...TRUST_STORE_KEYS.map((key) => may('a-shop', 'query', 'kv', { kind: 'get', key })),
    may('a-gateway', 'query', 'shop', { kind: 'read-settings' }),
    may('a-gateway', 'command', 'shop', { kind: 'renew-session' }),
  ];
  // Before the upgrade, the permissions must match those that nodes of older releases enforce.
  expect(decisions()).toEqual([false, false, false, false, false]);
  store.upgrade();
  expect(decisions()).toEqual([...TRUST_STORE_KEYS.map((key) => key === PUBLIC_KEYS_STORE_KEY), true, true]);
});

test('a change that would leave no administrator is rejected', () => {
  const store = new Store(builtInMachines()).upgrade();
  const auth = (body: object): AuthResult => store.run('kvorum-auth', body);
  const refused = { kind: 'refused', reason: 'nobody-left' };
  expect(auth({ kind: 'set-mode', mode: 'on' })).toMatchObject({ reason: 'no-secret' });
  expect(auth({ kind: 'set-mode', mode: 'on', secret })).toMatchObject(refused);
  auth({ kind: 'put-user', name: 'root', roles: ['admin'], secret });
  expect(auth({ kind: 'set-mode', mode: 'on' })).toMatchObject(refused);
  expect(authMode(store.tree)).toBe('off');
  auth({ kind: 'put-user', name: 'root', password });
  expect(auth({ kind: 'set-mode', mode: 'on' })).toEqual({ kind: 'done' });
  const root = (body: object): unknown => as(store, 'root', 'kvorum-auth', body);
  expect(root({ kind: 'delete-user', name: 'root' })).toMatchObject({ result: refused });
  expect(root({ kind: 'revoke', user: 'root', role: 'admin' })).toMatchObject({ result: refused });
  expect(root({ kind: 'put-user', name: 'root', active: false })).toMatchObject({ result: refused });
  expect(root({ kind: 'put-user', name: 'eva', roles: ['admin'], password })).toMatchObject({
    result: { kind: 'done' },
  });
  expect(root({ kind: 'delete-user', name: 'root' })).toMatchObject({ result: { kind: 'done' } });
});

test('a role cannot include itself, and an owner of keys can grant permissions on them', () => {
  const store = opened();
  const own: Permission = { machine: 'kv', may: 'own', from: 'team/', to: 'team0' };
  store.run('kvorum-auth', { kind: 'put-role', name: 'team', rights: [own] });
  const cycle = { kind: 'put-role', name: 'team', rights: [], roles: ['inner'] };
  store.run('kvorum-auth', { kind: 'put-role', name: 'inner', rights: [], roles: ['team'] });
  expect(store.run('kvorum-auth', cycle)).toMatchObject({ reason: 'role-cycle' });
  expect(store.run('kvorum-auth', { ...cycle, roles: ['team'] })).toMatchObject({ reason: 'role-cycle' });
  store.run('kvorum-auth', { kind: 'grant', user: 'ada', role: 'team' });
  store.run('kvorum-auth', { kind: 'set-mode', mode: 'on' });
  const part = { kind: 'put-role', name: 'reader', rights: [{ ...own, may: 'read', from: 'team/x' }] };
  expect(as(store, 'ada', 'kvorum-auth', part).kind).toBe('applied');
  expect(as(store, 'ada', 'kvorum-auth', { kind: 'grant', user: 'ada', role: 'reader' }).kind).toBe(
    'applied',
  );
  const wider = { ...part, name: 'wide', rights: [{ ...own, from: 'team' }] };
  expect(as(store, 'ada', 'kvorum-auth', wider)).toMatchObject({ code: 'DENIED' });
  expect(as(store, 'ada', 'kvorum-auth', { kind: 'grant', user: 'ada', role: 'admin' })).toMatchObject({
    code: 'DENIED',
  });
});

test('an expired token is deleted, and a join token admits only one node', () => {
  const store = opened();
  const hash = new Uint8Array(32).fill(1);
  store.run('kvorum-auth', { kind: 'add-token', user: 'ada', hash, ttlMs: 1_000 });
  const joins = { kind: 'add-token', user: 'root', hash: new Uint8Array(32).fill(2), joins: true };
  store.run('kvorum-auth', joins);
  const tokens = (): number =>
    store.ask<{ tokens: readonly unknown[] }>('kvorum-auth', { kind: 'tokens' }).tokens.length;
  expect(tokens()).toBe(2);
  store.timeMs += 1_000;
  store.tick();
  expect(tokens()).toBe(1);
  const use = { kind: 'use-token', hash: joins.hash, by: '1'.repeat(32) };
  expect(store.run('kvorum-auth', { ...use, hash })).toMatchObject({ reason: 'unknown-token' });
  expect(store.run('kvorum-auth', use)).toEqual({ kind: 'done' });
  expect(store.run('kvorum-auth', use)).toEqual({ kind: 'done' });
  expect(store.run('kvorum-auth', { ...use, by: '2'.repeat(32) })).toMatchObject({ reason: 'token-used' });
  expect(store.ask('kvorum-auth', { kind: 'tokens' })).toMatchObject({ tokens: [{ used: true }] });
});

test('a set of key ranges contains exactly the keys of its ranges', async () => {
  const key = fc.string({ unit: fc.constantFrom('a', 'b', 'c'), maxLength: 3 });
  const span = fc.record({ from: key, to: fc.option(key, { nil: undefined }) });
  await fc.assert(
    fc.property(fc.array(span, { maxLength: 5 }), key, key, (given, from, to) => {
      const spans = new Spans(given.filter((each) => each.to === undefined || each.from < each.to));
      const has = (each: string): boolean =>
        given.some((one) => one.from <= each && (one.to === undefined || each < one.to));
      expect(spans.hasKey(from)).toBe(has(from));
      if (from >= to) return;
      const within = ALL_KEYS.filter((each) => from <= each && each < to);
      expect(spans.hasRange(from, to)).toBe(within.every(has));
    }),
  );
});

/** A dense set of keys over the test alphabet, used to check ranges by brute force. */
const ALL_KEYS: readonly string[] = ['a', 'b', 'c'].reduce<readonly string[]>(
  (keys) => ['', ...keys.flatMap((key) => ['a', 'b', 'c'].map((letter) => letter + key))],
  [''],
);

test('a denial shows a binary key as text', () => {
  const right: Permission = { machine: 'kv', may: 'read', from: 'gr\xc3\xbcn', to: 'gr\xc3\xbcn\0' };
  expect(describeDenial('anonymous', right)).toBe(
    'anonymous may not read kv "grün": log in, or show a token',
  );
});

test('user names may be Jörg or 王芳, and both Unicode forms of ö are the same name', () => {
  const store = opened();
  const auth = (body: object): AuthResult => store.run('kvorum-auth', body);
  for (const name of ['Jo\u0308rg', '王芳', 'Jörn']) auth({ kind: 'put-user', name, password });
  auth({ kind: 'put-role', name: 'küche', rights: [config] });
  auth({ kind: 'grant', user: 'Jörg', role: 'küche' });
  store.run('kvorum-quota', { kind: 'limit-requests', of: 'user', name: 'Jörg', perSecond: 5 });
  store.restart();
  const page = { kind: 'users', after: 'Jörg', limit: 1 };
  expect(store.ask('kvorum-auth', page)).toMatchObject({ users: [{ name: 'Jörn' }], more: true });
  expect(store.ask('kvorum-quota', { kind: 'list' })).toMatchObject({ requests: [{ name: 'Jörg' }] });
  expect(auth({ kind: 'delete-role', name: 'küche' })).toMatchObject({
    message: 'the user Jörg has the role küche: take it away first',
  });
  store.run('kvorum-auth', { kind: 'set-mode', mode: 'on' });
  expect(as(store, 'Jörg', 'kv', { kind: 'put', key: 'config/a', value }).kind).toBe('applied');
});

test('a name may not contain invisible characters', () => {
  const { root } = opened();
  const invisible = ['a\u200bb', 'a\u202eb', 'a\u00adb', 'a\u3164', '\u3164', 'a\u034f', 'a b', 'a\u00a0b'];
  for (const name of [...invisible, 'a\nb', '\u0308a', '*node-1', '.a'])
    expect(root.parseCommand('kvorum-auth', { kind: 'delete-user', name }).kind).toBe('malformed');
});

test('enabling authorization replaces any earlier signing secret', () => {
  const store = opened();
  const setMode = (mode: string, byte: number): unknown => {
    as(store, 'root', 'kvorum-auth', { kind: 'set-mode', mode, secret: new Uint8Array(32).fill(byte) });
    return getSecret(store.tree.space('kvorum-auth'))?.[0];
  };
  expect(setMode('observe', 1)).toBe(7);
  expect(setMode('on', 2)).toBe(2);
  expect(setMode('on', 3)).toBe(2);
});

test.each([
  ['queue-inspect:app.*', false],
  ['queue:app.*', true],
])('reading %s allows every query of those queues; consuming: %s', (text, mayConsume) => {
  const store = opened();
  const role = { kind: 'put-role', name: 'writer', rights: [parsePermissionText('read', text)] };
  store.run('kvorum-auth', role);
  const allowed = (kind: 'query' | 'command', kinds: object, queue: string) =>
    Object.keys(kinds).filter(
      (each) => !missingPermission(store.tree, 'ada', { kind, machine: QUEUES, body: { kind: each, queue } }),
    );
  const { queries, commands } = QUEUE_REQUESTS;
  expect(allowed('query', queries, 'app.mails')).toEqual(Object.keys(queries));
  expect(allowed('query', queries, 'other')).toEqual([]);
  expect(allowed('command', commands, 'app.mails')).toEqual(
    mayConsume ? expect.arrayContaining(['receive']) : [],
  );
});
