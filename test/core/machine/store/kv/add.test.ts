import { expect, test } from 'vitest';
import { builtInMachines } from '../../../../../src/node/built-in-machines.ts';
import { Store } from '../../store.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

test('a counter changes atomically, stays within its bounds, and keeps its TTL', () => {
  const store = new Store(builtInMachines()).upgrade();
  const add = (by: number, limits: object = {}): unknown =>
    store.run('kv', { kind: 'add', key: 'n', by, ...limits });
  expect(add(5)).toEqual({ kind: 'add', value: 5, changed: true });
  store.run('kv', { kind: 'touch', key: 'n', ttlMs: 100 });
  expect(add(-7)).toEqual({ kind: 'add', value: -2, changed: true });
  const { revision } = store;
  expect(add(3, { max: 0 })).toEqual({ kind: 'add', value: -2, changed: false });
  expect(add(-3, { min: -4 })).toEqual({ kind: 'add', value: -2, changed: false });
  expect(add(Number.MIN_SAFE_INTEGER)).toEqual({ kind: 'add', value: -2, changed: false });
  expect(store.revision).toBe(revision);
  expect(store.ask('kv', { kind: 'get', key: 'n' })).toMatchObject({
    entry: { value: bytes('-2'), version: 2 },
  });
  store.timeMs += 100;
  store.tick();
  expect(store.ask('kv', { kind: 'get', key: 'n' })).toEqual({ kind: 'get' });
});

test('add works only on integer values', () => {
  const store = new Store(builtInMachines()).upgrade();
  for (const text of ['', 'x', '1.5', ' 1', '9'.repeat(17), '1'.padStart(18, '0')]) {
    store.run('kv', { kind: 'put', key: 'n', value: bytes(text) });
    expect(store.run('kv', { kind: 'add', key: 'n', by: 1 })).toEqual({
      kind: 'refused',
      reason: 'no-number',
    });
  }
});

test('a counter may reach its bounds, and only its first TTL counts', () => {
  const store = new Store(builtInMachines()).upgrade();
  const add = (by: number, fields: object): unknown =>
    store.run('kv', { kind: 'add', key: 'n', by, ...fields });
  const { MIN_SAFE_INTEGER: least } = Number;
  expect([
    add(1, { max: 1, endsAfterMs: 100 }),
    add(-1, { min: 0, endsAfterMs: 900 }),
    add(least, {}),
    add(1, {}),
  ]).toMatchObject([1, 0, least, least + 1].map((value) => ({ value, changed: true })));
  expect(store.run('kv', { kind: 'touch', key: 'n' })).toMatchObject({ leftMs: 100 });
});
