import { expect, test } from 'vitest';
import { command, defineMachine, query } from '../../../src/core/machine/framework/define-machine.ts';
import { field } from '../../../src/core/machine/framework/field.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';

const counter = defineMachine({
  name: 'counter',
  commands: {
    add: command({
      fields: { by: field.integer({ min: 0, max: 10 }) },
      apply: (records, { by }) => {
        const value = (records.get<number>('n') ?? 0) + by;
        records.put('n', value);
        return { result: value, events: [{ kind: 'changed', key: 'n', value }] };
      },
    }),
  },
  queries: { read: query({ fields: {}, answer: (records) => records.get<number>('n') ?? 0 }) },
});

test('an in-memory store supports the same calls as a cluster', async () => {
  await using store = memoryStore();
  const { revision } = await store.kv.put('a', '1');
  await store.kv.put('b', '2');
  expect((await store.kv.get('a'))?.text()).toBe('1');
  expect(await store.kv.compareAndSet('a', { modRevision: revision + 5 }, 'x')).toMatchObject({
    kind: 'condition-failed',
  });
  expect(await store.kv.delete('a')).toMatchObject({ existed: true });
  expect((await store.kv.range({ prefix: '' })).entries.map(({ key }) => key)).toEqual(['b']);
  await expect(store.kv.put('', 'x')).rejects.toMatchObject({ code: 'KEY_INVALID', outcome: 'not-applied' });
});

test('an in-memory store returns copies of values, like a cluster', async () => {
  await using store = memoryStore();
  const value = new Uint8Array([1, 2, 3]);
  await store.kv.put('a', value);
  value[0] = 9;
  const entry = await store.kv.get('a');
  expect([...(entry?.value ?? [])]).toEqual([1, 2, 3]);
  if (entry !== undefined) entry.value[0] = 7;
  expect([...((await store.kv.get('a'))?.value ?? [])]).toEqual([1, 2, 3]);
});

test('a watch on an in-memory store gets every event in order, and closes with the store', async () => {
  const store = memoryStore();
  const watch = store.watch({ prefix: 'w' });
  for (let at = 0; at < 20_000; at++) void store.kv.put(`w${at % 10}`, String(at));
  const texts: (string | undefined)[] = [];
  for await (const event of watch) {
    texts.push(event.text());
    if (texts.length === 20_000) break;
  }
  expect(texts).toEqual(Array.from({ length: 20_000 }, (_, at) => String(at)));
  const other = store.watch({ prefix: '' });
  const next = other.next();
  await store.close();
  expect(await next).toEqual({ done: true, value: undefined });
  await expect(store.kv.get('w1')).rejects.toMatchObject({ code: 'CLOSED' });
});

test('custom state machines run in memory, with typed commands', async () => {
  await using store = memoryStore({ machines: [counter] });
  const counters = store.machine(counter);
  expect((await counters.command({ kind: 'add', by: 2 })).result).toBe(2);
  expect((await counters.query({ kind: 'read' })).result).toBe(2);
  await expect(store.machine('counter').command({ kind: 'add', bye: 2 })).rejects.toMatchObject({
    code: 'BAD_REQUEST',
  });
  await expect(store.machine('other').query({})).rejects.toMatchObject({ code: 'UNKNOWN_MACHINE' });
});

test('with virtual time, keys expire only when the test advances the clock', async () => {
  await using store = memoryStore({ time: 'virtual' });
  await store.kv.put('late', '', { ttlMs: 3_000_000_000 });
  await store.kv.put('soon', '', { ttlMs: 500 });
  await store.kv.put('stays', '');
  const watch = store.watch({ prefix: '' });
  store.advance(499);
  expect(await store.kv.get('soon')).toBeDefined();
  store.advance(1);
  expect(await store.kv.get('soon')).toBeUndefined();
  store.advance(3_000_000_000);
  const ended = [(await watch.next()).value?.key, (await watch.next()).value?.key];
  expect(ended).toEqual(['soon', 'late']);
  expect(await store.kv.get('stays')).toBeDefined();
});

test('a shop works in memory', async () => {
  await using store = memoryStore();
  const added = await store.shop.products.add({ name: 'tea', priceMinor: 250, stock: 3 });
  expect(added).toBeDefined();
});

test('a hundred in-memory stores open immediately, and none keeps the process alive', () => {
  const stores = Array.from({ length: 100 }, () => memoryStore());
  expect(stores.every((store) => store.endpoints.length === 1)).toBe(true);
  for (const store of stores) void store.close();
});

test('a counter with a TTL restarts from zero after it expires', async () => {
  await using store = memoryStore({ time: 'virtual' });
  const calls = store.locks.counter('calls/ada');
  expect((await calls.add(1, { ttlMs: 60_000 })).value).toBe(1);
  store.advance(40_000);
  expect((await calls.add(1, { ttlMs: 60_000 })).value).toBe(2);
  store.advance(20_000);
  expect((await calls.add(1, { ttlMs: 60_000 })).value).toBe(1);
  const old = store.locks.counter('old');
  await old.add();
  await old.add(1, { ttlMs: 60_000 });
  store.advance(60_000);
  expect(await old.value()).toBe(0);
});

test("an invalid TTL of a counter is rejected with the option's name", async () => {
  await using store = memoryStore();
  const added = store.locks.counter('a').add(1, { ttlMs: -5 });
  await expect(added).rejects.toMatchObject({
    code: 'BAD_REQUEST',
    message: expect.stringContaining('ttlMs must be an integer'),
  });
});
