import { expect, test } from 'vitest';
import type { RegistryQueryResult } from '../../../../../src/core/machine/features/registry/registry-types.ts';
import { registry } from '../../../../../src/core/machine/features/registry/registry.ts';
import {
  REMEMBERED_DRAIN_MS,
  REMEMBERED_DRAINS_MAX,
} from '../../../../../src/core/machine/framework/limits.ts';
import { SINCE } from '../../../../../src/core/machine/framework/since.ts';
import { PROTOCOL_VERSION } from '../../../../../src/lib/base/version.ts';
import { eventsFrom } from '../../../../support/events-from.ts';
import { Store } from '../../store.ts';

const UNKNOWN = { kind: 'unknown-instance' };

/** Returns a store in which instances were drained, and have then expired. `own` names the first one's registration. */
function expiredDrains({ version = PROTOCOL_VERSION, count = 1 } = {}) {
  const store = new Store([registry]);
  store.tick({ raiseTo: version });
  const send = (kind: string, fields: object = {}) =>
    store.run<{ registration: number }>('registry', { kind, service: 'web', id: 'i0', ...fields });
  const register = (id = 'i0') =>
    send('register', { id, address: 'host', port: 80, ttlMs: 1_000, deregisterAfterMs: 1_000 });
  const statuses = () => {
    const result = store.ask<RegistryQueryResult>('registry', { kind: 'lookup', service: 'web' });
    return result.kind === 'lookup' ? result.instances.map(({ status }) => status) : [];
  };
  const advance = (ms: number) => {
    store.timeMs += ms;
    store.tick();
  };
  const [own, next] = Array.from({ length: count }, (_, at) => {
    const id = `i${at}`;
    const { registration } = register(id);
    send('heartbeat', { id, status: 'draining' });
    return { id, registration };
  });
  while (store.tree.space('registry').get('n') !== 0) advance(1_000);
  return { store, send, register, statuses, advance, own, next };
}

test('the same registration returns as draining, in one event', () => {
  const { store, send, statuses, own } = expiredDrains();
  const { revision } = store;
  expect([send('heartbeat'), send('heartbeat', { registration: 1 }), statuses()]).toEqual([
    UNKNOWN,
    UNKNOWN,
    [],
  ]);
  expect([send('heartbeat', own), statuses()]).toEqual([{ kind: 'alive', recovered: true }, ['draining']]);
  expect(eventsFrom(store.tree, revision + 1, Infinity)).toMatchObject([
    { kind: 'register', value: { status: 'draining', modRevision: revision + 1 } },
  ]);
});

test('an instance that returns as critical keeps its drain, and one that reports `passing` ends it', () => {
  const { send, statuses, own, next } = expiredDrains({ count: 2 });
  send('heartbeat', { ...own, status: 'critical' });
  send('heartbeat', { ...next, status: 'passing' });
  expect(statuses()).toEqual(['critical', 'passing']);
  send('heartbeat', own);
  expect(statuses()).toEqual(['draining', 'passing']);
});

test('a new process starts without the drain, and the earlier one does not return after it', () => {
  const { send, register, statuses, own } = expiredDrains();
  register();
  expect([send('heartbeat', own), statuses()]).toEqual([{ kind: 'replaced' }, ['passing']]);
  send('deregister');
  expect(send('heartbeat', own)).toEqual(UNKNOWN);
});

test("an operator's undo, and the instance's own deregistration, end the drain", () => {
  const { send, own, next } = expiredDrains({ count: 2 });
  expect(send('heartbeat', { status: 'passing' })).toEqual({ ...UNKNOWN, hasEndedDrain: true });
  send('deregister', next);
  expect([send('heartbeat', own), send('heartbeat', next)]).toEqual([UNKNOWN, UNKNOWN]);
});

test('a drain is remembered for a bounded time, and leaves no record', () => {
  const { store, send, advance, own, next } = expiredDrains({ count: 2 });
  advance(REMEMBERED_DRAIN_MS - 1);
  expect(send('heartbeat', own)).toMatchObject({ kind: 'alive' });
  send('deregister', own);
  advance(1);
  expect(send('heartbeat', next)).toEqual(UNKNOWN);
  expect([...store.tree.space('registry').keys('', undefined)]).toEqual(['m', 'n']);
});

test('a drain beyond the maximum replaces the oldest', () => {
  const { send, own, next } = expiredDrains({ count: REMEMBERED_DRAINS_MAX + 1 });
  expect([send('heartbeat', own), send('heartbeat', next)]).toMatchObject([UNKNOWN, { kind: 'alive' }]);
});

test('an earlier cluster version remembers no drain', () => {
  const { send, own } = expiredDrains({ version: SINCE.rememberedDrains - 1 });
  expect(send('heartbeat', own)).toEqual(UNKNOWN);
});
