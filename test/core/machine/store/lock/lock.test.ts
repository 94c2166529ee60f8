import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  HOLDERS_MAX,
  type LockQueryResult,
  type LockResult,
} from '../../../../../src/core/machine/store/lock/lock-requests.ts';
import { builtInMachines } from '../../../../../src/node/built-in-machines.ts';
import { eventsFrom } from '../../../../support/events-from.ts';
import { all, Store } from '../../store.ts';

const LOCK = 'kvorum-lock';
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const id = (number: number): string => `\0\0\0\0\0\0\0${String.fromCharCode(number)}`;

/** Opens a store with some leases of 1,000 ms. */
function opened(leases = 3): Store {
  const store = new Store(builtInMachines()).upgrade();
  for (let at = 1; at <= leases; at++) store.run('kvorum-lease', { kind: 'grant', id: id(at), ttlMs: 1000 });
  return store;
}

function ask(store: Store, lease: number, fields: object = {}): LockResult {
  return store.run(LOCK, {
    kind: 'acquire',
    name: 'a',
    lease: id(lease),
    request: store.index,
    holders: 1,
    ...fields,
  });
}

function tokenOf(result: LockResult): number {
  return 'token' in result ? result.token : -1;
}

function holders(store: Store, name = 'a'): readonly number[] {
  const result = store.ask<LockQueryResult>(LOCK, { kind: 'read', name });
  return result.kind === 'read' ? (result.lock?.holders.map(({ token }) => token) ?? []) : [];
}

function wait(store: Store, ms: number): void {
  store.timeMs += ms;
  store.tick();
}

test('a free lock is acquired immediately, and its release passes it to the next waiter', () => {
  const store = opened();
  const first = ask(store, 1);
  const second = ask(store, 2);
  const third = ask(store, 3);
  expect([first.kind, second.kind, third.kind]).toEqual(['held', 'waiting', 'waiting']);
  expect(tokenOf(second)).toBeGreaterThan(tokenOf(first));
  const { revision } = store;
  store.run(LOCK, { kind: 'release', name: 'a', token: tokenOf(first) });
  expect(store.revision).toBe(revision + 1);
  const events = eventsFrom(store.tree, revision + 1, Infinity);
  expect(events.map(({ kind, key, value }) => [kind, key, (value as { token: number }).token])).toEqual([
    ['release', 'na', tokenOf(first)],
    ['hold', 'na', tokenOf(second)],
    ['hold', `l${id(2)}`, tokenOf(second)],
  ]);
  expect(holders(store)).toEqual([tokenOf(second)]);
});

test('the client of a broken lock is notified, because it did not release the lock itself', () => {
  const store = opened();
  const token = tokenOf(ask(store, 1));
  const { revision } = store;
  store.run(LOCK, { kind: 'break', name: 'a', token });
  const events = eventsFrom(store.tree, revision + 1, Infinity);
  expect(events.map(({ kind, key }) => [kind, key])).toEqual([
    ['release', 'na'],
    ['release', `l${id(1)}`],
  ]);
});

test('when a lease expires, its locks pass to the next waiters, and its keys are deleted', () => {
  const store = opened();
  ask(store, 1);
  ask(store, 1, { name: 'b' });
  store.run('kv', { kind: 'put', key: 'k', value: bytes('v'), lease: id(1) });
  ask(store, 2);
  const last = ask(store, 3);
  wait(store, 500);
  store.run('kvorum-lease', { kind: 'keep-alive', ids: [id(3)] });
  const { revision } = store;
  wait(store, 499);
  expect(store.revision).toBe(revision);
  wait(store, 1);
  expect(store.revision).toBe(revision + 1);
  expect(holders(store)).toEqual([tokenOf(last)]);
  expect(holders(store, 'b')).toEqual([]);
  expect(store.ask('kv', { kind: 'get', key: 'k' })).toEqual({ kind: 'get' });
});

test('a write with a fencing token is rejected unless the lock is still held with that token', () => {
  const store = opened();
  const token = tokenOf(ask(store, 1));
  const next = tokenOf(ask(store, 2));
  const put = (fence: number): unknown =>
    store.run('kv', { kind: 'put', key: 'k', value: bytes('v'), fence: { lock: 'a', token: fence } });
  const fenced = { kind: 'refused', reason: 'fenced' };
  expect(put(token)).toMatchObject({ kind: 'put' });
  expect(put(next)).toEqual(fenced);
  store.run(LOCK, { kind: 'break', name: 'a', token });
  expect(put(token)).toEqual(fenced);
  expect(put(next)).toMatchObject({ kind: 'put', version: 2 });
  expect(store.run('kv', { kind: 'delete', key: 'k', fence: { lock: 'a', token } })).toEqual(fenced);
  expect(store.run('kv', { kind: 'delete', key: 'k', fence: { lock: 'a', token: next } })).toMatchObject({
    deleted: 1,
  });
});

test('a repeated lock request is idempotent', () => {
  const store = opened();
  const first = ask(store, 1, { request: 7 });
  expect(ask(store, 1, { request: 7 })).toEqual(first);
  const second = ask(store, 2, { request: 7 });
  expect(ask(store, 2, { request: 7 })).toEqual(second);
  store.run(LOCK, { kind: 'release', name: 'a', token: tokenOf(first) });
  expect(ask(store, 2, { request: 7 })).toEqual({ kind: 'held', token: tokenOf(second) });
  expect(store.run(LOCK, { kind: 'release', name: 'a', token: tokenOf(first) })).toEqual({
    kind: 'released',
    existed: false,
  });
});

test('a lock is refused without a lease, or if it is taken and the caller does not wait', () => {
  const store = opened();
  expect(ask(store, 9)).toEqual({ kind: 'refused', reason: 'lease-gone' });
  ask(store, 1);
  expect(ask(store, 2, { wait: false })).toEqual({ kind: 'refused', reason: 'taken' });
  expect(store.ask(LOCK, { kind: 'requests', lease: id(2) })).toMatchObject({ requests: [] });
});

test('the list shows who holds each lock, and since when', () => {
  const store = opened();
  const token = tokenOf(ask(store, 1, { host: 'web1', process: 'node 42', value: bytes('web1:80') }));
  ask(store, 2);
  ask(store, 3, { name: 'b' });
  const list = store.ask<LockQueryResult>(LOCK, { kind: 'list', limit: 1 });
  expect(list).toEqual({
    kind: 'list',
    locks: [
      {
        name: 'a',
        held: 1,
        waiting: 1,
        holders: [
          { token, sinceWallMs: 5_001_000, host: 'web1', process: 'node 42', value: bytes('web1:80') },
        ],
      },
    ],
    more: true,
  });
  expect(store.ask(LOCK, { kind: 'list', after: 'a' })).toMatchObject({
    locks: [{ name: 'b' }],
    more: false,
  });
});

interface ModelRequest {
  readonly token: number;
  readonly lease: number;
  readonly allowed: number;
}

test('locks are granted in the same fair order as in a simple model, and leave no records behind', async () => {
  const lease = fc.integer({ min: 1, max: 3 });
  const name = fc.constantFrom('a', 'aa');
  const allowed = fc.constantFrom(1, 2, 3, HOLDERS_MAX);
  const step = fc.oneof(
    { weight: 3, arbitrary: fc.record({ kind: fc.constant('ask' as const), lease, name, allowed }) },
    { weight: 2, arbitrary: fc.record({ kind: fc.constant('leave' as const), name, place: fc.nat(5) }) },
    fc.record({ kind: fc.constant('end' as const), lease }),
    fc.constant({ kind: 'restart' as const }),
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
      const store = opened();
      const model = new Map<string, { held: ModelRequest[]; line: ModelRequest[] }>([
        ['a', { held: [], line: [] }],
        ['aa', { held: [], line: [] }],
      ]);
      const serve = (): void => {
        for (const { held, line } of model.values()) {
          for (let next = line[0]; next !== undefined; next = line[0]) {
            const least = Math.min(next.allowed, ...held.map((each) => each.allowed));
            if (held.length >= least) break;
            held.push(next);
            line.shift();
          }
        }
      };
      const drop = (isGone: (request: ModelRequest) => boolean): void => {
        for (const [key, { held, line }] of model)
          model.set(key, {
            held: held.filter((each) => !isGone(each)),
            line: line.filter((each) => !isGone(each)),
          });
        serve();
      };
      for (const each of steps) {
        if (each.kind === 'restart') store.restart();
        else if (each.kind === 'end') {
          store.run('kvorum-lease', { kind: 'revoke', id: id(each.lease) });
          store.run('kvorum-lease', { kind: 'grant', id: id(each.lease), ttlMs: 1000 });
          drop((request) => request.lease === each.lease);
        } else if (each.kind === 'ask') {
          const result = ask(store, each.lease, { name: each.name, holders: each.allowed });
          const token = tokenOf(result);
          model.get(each.name)?.line.push({ token, lease: each.lease, allowed: each.allowed });
          serve();
          const isHeld = model.get(each.name)?.held.some((request) => request.token === token) === true;
          expect(result.kind).toBe(isHeld ? 'held' : 'waiting');
        } else {
          const { held = [], line = [] } = model.get(each.name) ?? {};
          const token = [...held, ...line][each.place]?.token ?? 0;
          store.run(LOCK, { kind: 'release', name: each.name, token });
          drop((request) => request.token === token);
        }
        for (const [key, { held }] of model)
          expect(holders(store, key)).toEqual(held.map(({ token }) => token).sort((a, b) => a - b));
      }
      for (let at = 1; at <= 3; at++) store.run('kvorum-lease', { kind: 'revoke', id: id(at) });
      expect(all(store.tree).filter(([key]) => key.startsWith(`${LOCK}/`))).toEqual([]);
    }),
  );
});
