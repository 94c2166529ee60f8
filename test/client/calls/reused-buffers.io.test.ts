import { expect, onTestFinished, test } from 'vitest';
import type { Client } from '../../../src/client/client.ts';
import type { ConditionFailed, DeleteResult, PutResult } from '../../../src/client/kv/key-types.ts';
import { op } from '../../../src/client/txn/operations.ts';
import { command, defineMachine, query } from '../../../src/core/machine/framework/define-machine.ts';
import { field } from '../../../src/core/machine/framework/field.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { clientOf } from '../fixture.ts';

const fields = { parts: field.list(field.bytes({ max: 1 }), { max: 1 }), count: field.integer() };
const echo = defineMachine({
  name: 'echo',
  commands: {
    echo: command({ fields, apply: (_, { parts, count }) => ({ result: [parts[0]![0], count] }) }),
  },
  queries: { echo: query({ fields, answer: (_, { parts, count }) => [parts[0]![0], count] }) },
});

async function start(): Promise<Client> {
  const cluster = await InProcessCluster.create(1);
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  await cluster.startNode(1, { machines: [echo] });
  await cluster.leader();
  return clientOf([cluster.address(1)]);
}

const SENDERS: Record<string, (client: Client, body: object) => Promise<unknown>> = {
  command: async (client, body) => (await client.machine('echo').command(body)).result,
  query: async (client, body) => (await client.machine('echo').query(body)).result,
  transaction: async (client, body) => {
    const outcome = await client.txn().do(op.command('echo', body)).commit();
    return outcome.kind === 'success' && outcome.results[0];
  },
};

test.each(Object.entries(SENDERS))('a %s is sent as it was when the call was made', async (_, send) => {
  const client = await start();
  const body = { kind: 'echo', parts: [Buffer.alloc(1)], count: 0 };
  const results = [1, 2].map((number) => {
    body.parts[0]!.fill(number);
    body.count = number;
    return send(client, body);
  });
  expect(await Promise.all(results)).toEqual([
    [1, 1],
    [2, 2],
  ]);
});

test('a circular command is refused', async () => {
  const client = await start();
  const body = { kind: 'echo' };
  Object.assign(body, { left: body, right: [body] });
  await expect(client.machine('echo').command(body)).rejects.toMatchObject({ code: 'BAD_REQUEST' });
});

test('a put stores any typed array as it was when the call was made', async () => {
  const client = await start();
  const numbers = new Int8Array(1);
  await Promise.all([1, 2].map((number) => client.kv.put(`k${number}`, numbers.fill(number) as never)));
  const { entries } = await client.kv.range({ prefix: 'k' });
  expect(entries.map(({ value }) => value[0])).toEqual([1, 2]);
});

test('the shop, the registry and alerts get lists as they were when the call was made', async () => {
  const { shop, registry, alerts } = await start();
  await shop.products.add({ sku: 'mug', name: 'Mug', priceMinor: 1, stock: 1 });
  const registered = await shop.users.register({
    name: 'ann',
    email: 'a@example.org',
    password: 'correct horse',
  });
  if (registered.kind !== 'user') throw new Error(registered.message);
  const lines = [{ sku: 'mug', quantity: 1 }];
  const tags = ['eu'];
  const conditions = [{ name: 'late', subject: '', severity: 'critical', text: 'Late.', waitMs: 0 } as const];
  const placed = shop.orders.place({ userId: registered.user.userId, lines });
  const others = [
    registry.registerOnce({ service: 'api', address: '127.0.0.1', port: 1, tags }),
    alerts.report('billing', conditions),
  ];
  for (const list of [lines, tags, conditions]) list.length = 0;
  await Promise.all([placed, ...others]);
  expect(await placed).toMatchObject({ kind: 'order', order: { totalMinor: 1 } });
  expect(await registry.lookup('api')).toMatchObject([{ tags: ['eu'] }]);
  const { alerts: open, pending } = await alerts.list();
  expect([...open, ...pending]).toMatchObject([{ name: 'late' }]);
});

/** Each call gets the buffer `a`, and returns the key, or the value, that its result names. */
const NAMERS: Record<string, (client: Client, bytes: Buffer, revision: number) => Promise<unknown>> = {
  put: async ({ kv }, key) => (await kv.put(key, '', { previous: true })).previous?.key,
  delete: async ({ kv }, key) => (await kv.delete(key, { previous: true })).previous?.key,
  compareAndSet: async ({ kv }, key) => currentKey(await kv.compareAndSet(key, { version: 0 }, '')),
  compareAndDelete: async ({ kv }, key) => currentKey(await kv.compareAndDelete(key, { version: 9 })),
  'op.put': async (client, key) =>
    previousKey(
      await client
        .txn()
        .do(op.put(key, '', { previous: true }))
        .commit(),
    ),
  'op.delete': async (client, key) =>
    previousKey(
      await client
        .txn()
        .do(op.delete(key, { previous: true }))
        .commit(),
    ),
  'tx.put': (client, value) =>
    client.transact(async (tx) => {
      tx.put('c', value.fill('a'));
      value.fill('b');
      return (await tx.get('c'))?.text();
    }),
  'get of a compacted revision': async ({ kv }, key, revision) => (await kv.get(key, { revision }))?.key,
  scan: async ({ kv }, prefix) => (await first(kv.scan({ prefix })))?.key,
  list: async ({ kv }, prefix) => (await first(kv.list(prefix)))?.key,
  history: async ({ past }, key) => (await first(past.history(key)))?.key,
  revisions: async ({ past }, prefix) => (await first(past.revisions(prefix)))?.changes[0]?.key,
  diff: async ({ past }, key, revision) => (await past.diff(key, revision)).differences[0]?.key,
  rollback: async ({ kv, past }, key, revision) => {
    await past.rollback(key, revision);
    return (await kv.get('a'))?.text() === 'old' && (await kv.get('b'))?.text() === 'new' && 'a';
  },
  'watch with state': async (client, key) => (await first(client.watch(key, { withState: true })))?.key,
  lead: (client, value) => {
    const election = client.locks.election('election');
    let terms = 0;
    return election.lead(value, async () =>
      terms++ === 0 ? election.resign() : (await election.leader())?.value,
    );
  },
};

function currentKey(result: PutResult | DeleteResult | ConditionFailed): string | undefined {
  return result.kind === 'condition-failed' ? result.current?.key : undefined;
}

function previousKey(outcome: {
  readonly kind: string;
  readonly results?: readonly (PutResult | DeleteResult)[];
}) {
  return outcome.results?.[0]?.previous?.key;
}

/** Starts to iterate only after the caller has reused its buffer. */
async function first<Item>(items: AsyncIterable<Item>): Promise<Item | undefined> {
  await Promise.resolve();
  for await (const item of items) return item;
  return undefined;
}

test('an invalid key fails the iteration of its history, and not the call', async () => {
  await using client = memoryStore();
  for (const changes of [client.past.history(''), client.past.revisions(undefined as never)])
    await expect(changes.next()).rejects.toMatchObject({ code: 'KEY_INVALID' });
});

test.each(Object.entries(NAMERS))('%s uses the bytes that it was called with', async (name, call) => {
  await using client = memoryStore();
  const { kv, past } = client;
  if (name === 'revisions') await past.keepPrefix('a', { revisionsMax: 9 });
  await kv.put('b', 'old');
  const old = await kv.put('a', 'old');
  const { revision } = await kv.put('b', 'new');
  await kv.put('a', 'new');
  if (name.includes('compacted')) await past.compact(revision);
  const bytes = Buffer.from('a');
  const named = call(client, bytes, old.revision);
  bytes.fill('b');
  expect(await named).toBe('a');
});
