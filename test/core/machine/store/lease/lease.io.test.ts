import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { LEASE_KEYS_MAX } from '../../../../../src/core/machine/store/keys/kv-limits.ts';
import { builtInMachines } from '../../../../../src/node/built-in-machines.ts';
import { eventsFrom } from '../../../../support/events-from.ts';
import { all, Store } from '../../store.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const id = (number: number): string => `\0\0\0\0\0\0\0${String.fromCharCode(number)}`;
const opened = (): Store => new Store(builtInMachines()).upgrade();
const exists = (store: Store, key: string): boolean =>
  'entry' in store.ask<object>('kv', { kind: 'get', key });
const leases = (store: Store): number =>
  store.ask<{ count: number }>('kvorum-lease', { kind: 'count' }).count;

/** One step of the model below. Each kind uses only some of these fields. */
interface Step {
  readonly kind: string;
  readonly id: string;
  readonly key: string;
  readonly ms: number;
  readonly ttlMs: number;
  readonly lease?: string;
  readonly keepTtl?: boolean;
}

function wait(store: Store, ms: number): void {
  store.timeMs += ms;
  store.tick();
}

test('all keys of a lease are deleted in one revision, and marked as expired', () => {
  const store = opened();
  store.run('kvorum-lease', { kind: 'grant', id: id(1), ttlMs: 1000 });
  for (const key of ['a', 'b', 'c']) store.run('kv', { kind: 'put', key, value: bytes(key), lease: id(1) });
  store.run('kv', { kind: 'put', key: 'b', value: bytes('stays') });
  const { revision } = store;
  wait(store, 999);
  expect(store.revision).toBe(revision);
  wait(store, 1);
  const events = eventsFrom(store.tree, revision + 1, Infinity);
  expect(events.map((event) => [event.revision - revision, event.machine, event.kind, event.key])).toEqual([
    [1, 'kv', 'delete', 'a'],
    [1, 'kv', 'delete', 'c'],
  ]);
  expect(events[0]?.value).toMatchObject({ expired: true });
  expect(exists(store, 'b')).toBe(true);
  expect(leases(store)).toBe(0);
  expect(all(store.tree).filter(([key]) => /^kvorum-lease\/[^n]/.test(key))).toEqual([]);
});

test('a renewed lease expires one TTL after its last renewal', () => {
  const store = opened();
  store.run('kvorum-lease', { kind: 'grant', id: id(1), ttlMs: 50 });
  wait(store, 20);
  store.run('kvorum-lease', { kind: 'keep-alive', ids: [id(1)] });
  wait(store, 49);
  expect(leases(store)).toBe(1);
  wait(store, 1);
  expect(leases(store)).toBe(0);
});

test('a revoked lease cannot be renewed, and no key can be attached to it', () => {
  const store = opened();
  store.run('kvorum-lease', { kind: 'grant', id: id(1), ttlMs: 1000 });
  expect(store.run('kvorum-lease', { kind: 'revoke', id: id(1) })).toEqual({
    kind: 'revoked',
    existed: true,
    keys: 0,
  });
  expect(store.run('kvorum-lease', { kind: 'keep-alive', ids: [id(1)] })).toEqual({
    kind: 'kept-alive',
    ttlsMs: [0],
  });
  expect(leases(store)).toBe(0);
  const put = { kind: 'put', key: 'a', value: bytes('a'), lease: id(1) };
  expect(store.run('kv', put)).toEqual({ kind: 'refused', reason: 'lease-gone' });
  expect(exists(store, 'a')).toBe(false);
  expect(store.run('kvorum-lease', { kind: 'grant', id: id(1), ttlMs: 5 })).toMatchObject({
    kind: 'granted',
  });
  expect(store.run('kvorum-lease', { kind: 'grant', id: id(1), ttlMs: 5 })).toMatchObject({
    reason: 'lease-exists',
  });
});

test('a lease holds a limited number of keys, and deletes all of them atomically', () => {
  const store = opened();
  store.run('kvorum-lease', { kind: 'grant', id: id(1), ttlMs: 1000 });
  const put = (at: number): unknown =>
    store.run('kv', { kind: 'put', key: `k${at}`, value: bytes(''), lease: id(1) });
  for (let at = 0; at < LEASE_KEYS_MAX; at++) put(at);
  expect(put(LEASE_KEYS_MAX)).toEqual({ kind: 'refused', reason: 'lease-full' });
  expect(put(0)).toMatchObject({ kind: 'put', version: 2 });
  const { revision } = store;
  wait(store, 1000);
  expect(store.revision).toBe(revision + 1);
  expect(store.ask('kv', { kind: 'range', prefix: '', countOnly: true })).toMatchObject({ count: 0 });
});

test('an expired lease cannot be renewed, even if it has not been deleted yet', () => {
  const store = opened();
  const ids = Array.from({ length: 250 }, (_, at) => id(at + 1));
  const more = ids.map((each) => `\x01${each.slice(1)}`);
  for (const each of [...ids, ...more]) store.run('kvorum-lease', { kind: 'grant', id: each, ttlMs: 1000 });
  store.timeMs += 1000;
  const ttlsMs = [...ids, ...more].map(() => 0);
  expect(store.run('kvorum-lease', { kind: 'keep-alive', ids: [...ids, ...more] })).toEqual({
    kind: 'kept-alive',
    ttlsMs,
  });
  expect(leases(store)).toBeGreaterThan(0);
  expect(store.run('kv', { kind: 'put', key: 'a', value: bytes(''), lease: more.at(-1) })).toMatchObject({
    kind: 'refused',
  });
  store.timeMs += 1;
  store.tick();
  expect(leases(store)).toBe(0);
});

test("the total size of a lease's keys is limited, so that they fit in one result", () => {
  const store = opened();
  store.run('kvorum-lease', { kind: 'grant', id: id(1), ttlMs: 1000 });
  const put = (at: number): unknown => {
    const key = String(at).padStart(64 * 1024, 'k');
    return store.run('kv', { kind: 'put', key, value: bytes(''), lease: id(1) });
  };
  for (let at = 0; at < 32; at++) expect(put(at)).toMatchObject({ kind: 'put' });
  expect(put(32)).toEqual({ kind: 'refused', reason: 'lease-full' });
  expect(put(31)).toMatchObject({ kind: 'put', version: 2 });
  store.run('kv', { kind: 'delete', key: '7'.padStart(64 * 1024, 'k') });
  expect(put(32)).toMatchObject({ kind: 'put' });
});

test('a put without a TTL clears the old TTL, and a touch changes only the TTL', () => {
  const store = opened();
  store.run('kv', { kind: 'put', key: 'a', value: bytes('1'), ttlMs: 100 });
  store.run('kv', { kind: 'put', key: 'b', value: bytes('1'), ttlMs: 100 });
  store.run('kv', { kind: 'put', key: 'c', value: bytes('1'), ttlMs: 100 });
  store.run('kv', { kind: 'put', key: 'a', value: bytes('2') });
  store.run('kv', { kind: 'put', key: 'b', value: bytes('2'), keepTtl: true });
  const { revision } = store;
  expect(store.run('kv', { kind: 'touch', key: 'c', ttlMs: 200 })).toEqual({
    kind: 'touch',
    exists: true,
    leftMs: 200,
  });
  expect(store.run('kv', { kind: 'touch', key: 'a' })).toEqual({ kind: 'touch', exists: true });
  expect(store.run('kv', { kind: 'touch', key: 'x' })).toEqual({ kind: 'touch', exists: false });
  expect(store.revision).toBe(revision);
  wait(store, 100);
  expect(['a', 'b', 'c'].map((key) => exists(store, key))).toEqual([true, false, true]);
  wait(store, 100);
  expect(exists(store, 'c')).toBe(false);
});

test('keys expire exactly when a simple model says so, and leave no records behind', async () => {
  const key = fc.constantFrom('a', 'b', 'c');
  const lease = fc.constantFrom(id(1), id(2));
  const ttlMs = fc.integer({ min: 1, max: 60 });
  const value = fc.constant(bytes('v'));
  const put = fc.constant('put');
  const step = fc.oneof(
    fc.record({ kind: put, key, value }),
    fc.record({ kind: put, key, value, ttlMs }),
    fc.record({ kind: put, key, value, lease }),
    fc.record({ kind: put, key, value, keepTtl: fc.constant(true) }),
    fc.record({ kind: fc.constant('touch'), key, ttlMs }),
    fc.record({ kind: fc.constant('delete'), key }),
    fc.record({ kind: fc.constant('grant'), id: lease, ttlMs }),
    fc.record({ kind: fc.constant('keep-alive'), id: lease }),
    fc.record({ kind: fc.constant('revoke'), id: lease }),
    fc.record({ kind: fc.constant('wait'), ms: fc.nat(30) }),
    fc.constant({ kind: 'restart' }),
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
      const store = opened();
      const held = new Map<string, { ttlMs: number; endMs: number }>();
      const model = new Map<string, number | string | undefined>();
      const endOf = (expiry: number | string | undefined): number =>
        typeof expiry === 'string' ? (held.get(expiry)?.endMs ?? 0) : (expiry ?? Infinity);
      const sweep = (): void => {
        for (const [name, expiry] of model) if (endOf(expiry) <= store.timeMs) model.delete(name);
        for (const [name, { endMs }] of held) if (endMs <= store.timeMs) held.delete(name);
      };
      for (const each of steps as readonly unknown[] as readonly Step[]) {
        const now = store.timeMs;
        switch (each.kind) {
          case 'wait':
            wait(store, each.ms);
            sweep();
            break;
          case 'restart':
            store.restart();
            break;
          case 'grant':
            store.run('kvorum-lease', each);
            if (!held.has(each.id)) held.set(each.id, { ttlMs: each.ttlMs, endMs: now + each.ttlMs });
            break;
          case 'keep-alive': {
            store.run('kvorum-lease', { kind: 'keep-alive', ids: [each.id] });
            const known = held.get(each.id);
            if (known !== undefined) known.endMs = now + known.ttlMs;
            break;
          }
          case 'revoke':
            store.run('kvorum-lease', each);
            held.delete(each.id);
            sweep();
            break;
          case 'delete':
            store.run('kv', each);
            model.delete(each.key);
            break;
          case 'touch':
            store.run('kv', each);
            if (model.has(each.key)) model.set(each.key, now + each.ttlMs);
            break;
          default: {
            store.run('kv', each);
            if (each.lease !== undefined && !held.has(each.lease)) break;
            const existingExpiry = each.keepTtl === true ? model.get(each.key) : undefined;
            model.set(each.key, each.lease ?? ('ttlMs' in each ? now + each.ttlMs : existingExpiry));
          }
        }
        for (const name of ['a', 'b', 'c']) expect(exists(store, name)).toBe(model.has(name));
        expect(leases(store)).toBe(held.size);
      }
      for (const name of ['a', 'b', 'c']) store.run('kv', { kind: 'delete', key: name });
      for (const name of held.keys()) store.run('kvorum-lease', { kind: 'revoke', id: name });
      expect(all(store.tree).filter(([name]) => /^kvorum-lease\/[^n]/.test(name))).toEqual([]);
    }),
  );
});
