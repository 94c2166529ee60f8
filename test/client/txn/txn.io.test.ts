import { expect, expectTypeOf, onTestFinished, test } from 'vitest';
import type { PutResult } from '../../../src/client/kv/key-types.ts';
import type { KeyValue } from '../../../src/client/kv/key-value.ts';
import { op } from '../../../src/client/txn/operations.ts';
import { command, defineMachine } from '../../../src/core/machine/framework/define-machine.ts';
import { field } from '../../../src/core/machine/framework/field.ts';
import { StoppedClock } from '../../support/stopped-clock.ts';
import { clientOf, setUp } from '../fixture.ts';

const counter = defineMachine({
  name: 'counter',
  commands: {
    add: command({
      fields: { by: field.integer({ min: 1, max: 9 }) },
      apply: (_, { by }) => ({ result: { count: by } }),
    }),
  },
  queries: {},
});

test('the results of a transaction have the types of its operations', async () => {
  const { client } = await setUp();
  await client.kv.put('a', 'old');
  const outcome = await client
    .txn()
    .if('a', 'exists')
    .if('a', 'value', '=', 'old')
    .if({ prefix: 'b' }, 'count', '=', 0)
    .do(op.get('a'), op.put('a', 'new'), op.count({ prefix: '' }))
    .else(op.get('a'))
    .commit();
  if (outcome.kind !== 'success') throw new Error(outcome.kind);
  expectTypeOf(outcome.results).toEqualTypeOf<readonly [KeyValue | undefined, PutResult, number]>();
  const [before, put, count] = outcome.results;
  expect([before?.text(), put.version, count]).toEqual(['old', 2, 1]);
  expect(put.revision).toBe(outcome.revision);
  const add = op.command(counter, { kind: 'add', by: 2 });
  expectTypeOf(add.shape).returns.toEqualTypeOf<{ count: number }>();
  // @ts-expect-error The command has no such field.
  op.command(counter, { kind: 'add', of: 2 });
});

test('a nested transaction has its own typed outcome', async () => {
  const { client } = await setUp();
  const inner = client
    .txn()
    .if('a', 'missing')
    .do(op.put('a', '1'))
    .else(op.range({ prefix: 'a' }));
  for (const kind of ['success', 'failure']) {
    const outcome = await client.txn().do(inner, op.get('a')).commit();
    if (outcome.kind !== 'success') throw new Error(outcome.kind);
    expect(outcome.results[0].kind).toBe(kind);
    expect(outcome.results[1]?.text()).toBe('1');
  }
});

test('if one operation is rejected, the transaction changes nothing and names that operation', async () => {
  const { client } = await setUp();
  const order = { kind: 'create-order', userId: 1, productId: 1, quantity: 1 };
  const outcome = await client.txn().do(op.put('a', '1'), op.command('shop', order)).commit();
  expect(outcome).toMatchObject({ kind: 'refused', part: 'success[1]', result: { reason: 'unknown-user' } });
  expect(await client.kv.get('a')).toBeUndefined();
});

test('a transaction takes effect once, even if its first response is lost', async () => {
  const { cluster, client } = await setUp();
  let isLost = false;
  cluster.fault = (frame) => {
    if (frame.kind !== 'command' || frame.machine !== 'kvorum-txn' || isLost) return undefined;
    isLost = true;
    return 'cut-after';
  };
  const outcome = await client.txn().if('a', 'missing').do(op.put('a', '1')).commit();
  expect(outcome.kind).toBe('success');
  expect(cluster.version('a')).toBe(1);
});

test('no update is lost when clients change the same keys concurrently', async () => {
  const { cluster, client } = await setUp();
  const other = clientOf(cluster.endpoints);
  const add = (by: typeof client): Promise<void> =>
    by.transact(async (tx) => {
      const [left, right] = [await tx.get('left'), await tx.get('right')];
      tx.put('left', String(Number(left?.text() ?? 0) + 1));
      tx.put('right', String(Number(right?.text() ?? 0) - 1));
      expect((await tx.get('left'))?.text()).toBe(String(Number(left?.text() ?? 0) + 1));
    });
  await Promise.all(Array.from({ length: 20 }, (_, at) => add(at % 2 === 0 ? client : other)));
  expect((await client.kv.get('left'))?.text()).toBe('20');
  expect((await client.kv.get('right'))?.text()).toBe('-20');
});

test('a transaction that read a range is retried if a key was added or removed', async () => {
  const { client } = await setUp();
  await client.kv.put('r/1', '1');
  const changes = [() => client.kv.put('r/2', '2'), () => client.kv.delete('r/1')];
  const seen: number[] = [];
  await client.transact(async (tx) => {
    const keys = await tx.range({ prefix: 'r/' });
    seen.push(keys.length);
    await changes.shift()?.();
    tx.put('sum', String(keys.length));
    tx.put('r/0', 'new');
    tx.delete('r/2');
    expect((await tx.range({ prefix: 'r/' })).map(({ key }) => key)).not.toContain('r/2');
  });
  expect(seen).toEqual([1, 2, 1]);
  expect((await client.kv.get('sum'))?.text()).toBe('1');
});

test('a callback that throws changes nothing, and is retried if its reads were inconsistent', async () => {
  const { client } = await setUp();
  const failed = client.transact(async (tx) => {
    tx.put('a', '1');
    await tx.get('b');
    throw new Error('no');
  });
  await expect(failed).rejects.toThrow('no');
  expect(await client.kv.get('a')).toBeUndefined();
  let calls = 0;
  const equal = await client.transact(async (tx) => {
    const left = await tx.get('left');
    if (calls++ === 0) await client.txn().do(op.put('left', '1'), op.put('right', '1')).commit();
    const right = await tx.get('right');
    if (left?.text() !== right?.text()) throw new Error('both are always equal');
    return right?.text();
  });
  expect([equal, calls]).toEqual(['1', 2]);
});

test("a callback can add another state machine's command, and nothing changes if it is rejected", async () => {
  const { client } = await setUp();
  const message = client.transact(async (tx) => {
    tx.put('a', '1');
    tx.do(op.command('shop', { kind: 'create-order', userId: 1, productId: 1, quantity: 1 }));
  });
  await expect(message).rejects.toMatchObject({
    code: 'BAD_REQUEST',
    outcome: 'not-applied',
    message: expect.stringContaining('"reason":"unknown-user"'),
  });
  expect(await client.kv.get('a')).toBeUndefined();
  const late = client.transact((tx) => {
    tx.put('a', '1', { lease: 7n });
    return Promise.resolve();
  });
  await expect(late).rejects.toMatchObject({ code: 'LEASE_GONE' });
});

test('an error thrown by a callback is reported even during a cluster outage', async () => {
  using clock = StoppedClock.ofClients();
  const { cluster, client } = await setUp(1);
  const wrong = new Error('too little money');
  const run = client.transact(
    async (tx) => {
      await tx.get('a');
      await tx.get('b');
      cluster.leader = undefined;
      // The timeout expires while the client checks whether its reads were consistent.
      cluster.fault = () => {
        clock.advance(50);
        return undefined;
      };
      throw wrong;
    },
    { timeoutMs: 50 },
  );
  await expect(run).rejects.toBe(wrong);
});

test('a transaction fails after its last attempt, or when its caller aborts it', async () => {
  const { client } = await setUp();
  const contended = (options: object): Promise<void> =>
    client.transact(async (tx) => {
      await tx.get('a');
      await client.kv.put('a', 'other');
      tx.put('a', 'mine');
    }, options);
  await expect(contended({ attemptsMax: 2 })).rejects.toMatchObject({
    code: 'TOO_BUSY',
    message: expect.stringContaining('2 times in a row'),
  });
  const giveUp = new AbortController();
  onTestFinished(() => giveUp.abort());
  const waiting = contended({ signal: giveUp.signal });
  giveUp.abort();
  await expect(waiting).rejects.toMatchObject({ code: 'ABORTED' });
});
