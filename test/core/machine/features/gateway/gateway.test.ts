import { beforeEach, expect, test } from 'vitest';
import type {
  GatewayQueryResult,
  GatewayResult,
} from '../../../../../src/core/machine/features/gateway/gateway-requests.ts';
import { defineMachine } from '../../../../../src/core/machine/framework/define-machine.ts';
import { createRoot } from '../../../../../src/core/machine/root/root.ts';
import { builtInMachines } from '../../../../../src/node/built-in-machines.ts';
import { Store } from '../../store.ts';

let store: Store;

beforeEach(() => {
  store = new Store(builtInMachines());
});

function apply(base: number, settings: object, message = ''): GatewayResult {
  const document = JSON.stringify(settings);
  return store.run('kvorum-gateway', { kind: 'apply', base, document, author: 'ann', message });
}

function parse(document: string): unknown {
  return store.root.parseCommand('kvorum-gateway', {
    kind: 'apply',
    base: 0,
    document,
    author: '',
    message: '',
  });
}

function rollback(base: number, revision: number): GatewayResult {
  return store.run('kvorum-gateway', { kind: 'rollback', base, revision, author: 'bob', message: '' });
}

function live(): unknown {
  const { settings } = store.ask<Extract<GatewayQueryResult, { kind: 'settings' }>>('kvorum-gateway', {
    kind: 'read',
  });
  return settings;
}

test('the configuration is replaced as a whole, and only if based on the live revision', () => {
  expect(live()).toBeUndefined();
  expect(apply(0, { shop: true }, 'first')).toEqual({ kind: 'live', revision: 1, changed: true });
  expect(apply(0, { shop: false })).toEqual({ kind: 'refused', reason: 'base-changed', revision: 1 });
  expect(live()).toEqual({
    revision: 1,
    document: '{"shop":true}',
    author: 'ann',
    message: 'first',
    appliedMs: 5_000_000 + store.timeMs,
  });
});

test('applying an identical configuration creates no new revision', () => {
  apply(0, { shop: true });
  const before = store.revision;
  expect(apply(1, { shop: true })).toEqual({ kind: 'live', revision: 1, changed: false });
  expect(store.revision).toBe(before);
});

test('an earlier configuration can be restored by a rollback', () => {
  apply(0, { shop: true });
  apply(1, { shop: false });
  expect(rollback(2, 1)).toEqual({ kind: 'live', revision: 3, changed: true });
  expect(live()).toMatchObject({ revision: 3, document: '{"shop":true}', restored: 1, author: 'bob' });
  expect(rollback(3, 1)).toEqual({ kind: 'live', revision: 3, changed: false });
  expect(rollback(3, 7)).toEqual({ kind: 'refused', reason: 'unknown-revision', revision: 3 });
});

test('the last 100 configuration revisions are retained', () => {
  for (let revision = 0; revision < 105; revision += 1) apply(revision, { samples: [], revision });
  store.restart();
  const { revisions } = store.ask<Extract<GatewayQueryResult, { kind: 'history' }>>('kvorum-gateway', {
    kind: 'history',
  });
  expect(revisions).toHaveLength(100);
  expect([revisions[0]?.revision, revisions.at(-1)?.revision]).toEqual([105, 6]);
  expect(rollback(105, 5)).toMatchObject({ kind: 'refused', reason: 'unknown-revision' });
  expect(rollback(105, 6)).toMatchObject({ kind: 'live', revision: 106 });
});

test('a malformed or oversized configuration is rejected before it reaches the log', () => {
  expect(['{', '[]', 'no', '{}}'].map(parse)).toEqual(
    Array.from({ length: 4 }, () => expect.objectContaining({ kind: 'malformed' })),
  );
  expect(parse(JSON.stringify({ a: 'x'.repeat(256 * 1024) }))).toMatchObject({ kind: 'malformed' });
});

test('a custom state machine may be called gateway', () => {
  const own = defineMachine({ name: 'gateway', commands: {}, queries: {} });
  expect(createRoot([...builtInMachines(), own]).ownMachines).toEqual(['gateway']);
});
