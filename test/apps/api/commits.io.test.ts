import { randomUUID } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { afterAll, expect, test } from 'vitest';
import type { ApiCall } from '../../../src/apps/api/api-route.ts';
import { DATA_OPERATIONS } from '../../../src/apps/api/operations/data-operations.ts';
import { takeTurn } from '../../../src/apps/api/operations/document-access.ts';
import { TracedClient } from '../../../src/apps/api/traced-client.ts';
import { WriteOrder } from '../../../src/client/collection/writes/write-order.ts';
import { expiringKeyBytes } from '../../../src/core/machine/store/keys/kv-limits.ts';
import { type FoundRequests, REQUESTS_PATH } from '../../../src/service/handled-request.ts';
import { OpenRequest } from '../../../src/service/requests/open-request.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { collectGarbage } from '../../support/garbage.ts';
import { until } from '../../support/until.ts';
import type { Reply } from '../shop/shop-fixture.ts';
import { APP, ITEMS, startApi } from './api-fixture.ts';

const cluster = await InProcessCluster.start(1);
const api = await startApi(cluster.address(1));
const { request, client } = api;
const items = client.collection(APP.items);
afterAll(async () => {
  for (const each of [api, cluster]) await each[Symbol.asyncDispose]();
});

const ONE_ATTEMPT = ['kvorum-collection get-many', 'kvorum-txn txn'];
const increment = (keys: readonly string[]) =>
  request('POST /v1/transactions', {
    operations: keys.map((key) => ({ op: 'update', collection: 'items', key, increment: { stock: 1 } })),
  });

/** Returns the store calls in the trace of a request. */
async function callsOf({ headers }: Reply): Promise<readonly string[]> {
  const url = `${api.server.url}${REQUESTS_PATH}/${headers.get('x-request-id')}`;
  const { parts } = await until(
    'the trace',
    async () => ((await (await fetch(url)).json()) as FoundRequests).requests[0],
  );
  return parts.map(({ name }) => name);
}

test('each of several concurrent requests has its own store calls in its trace', async () => {
  const replies = await Promise.all([
    request('PUT /v1/keys/a', { value: '' }),
    request('GET /v1/keys/a'),
    request(`POST ${ITEMS}`, {}),
  ]);
  expect(await Promise.all(replies.map(callsOf))).toEqual([
    ['kv put'],
    ['kv get'],
    ['kvorum-collection write'],
  ]);
});

function traceOneRequest(): WeakRef<object> {
  const owner = { service: 'api', instance: '1', nextSpan: String, tracer: undefined };
  const trace = new OpenRequest({ headers: {} } as IncomingMessage, 'id', owner);
  return new WeakRef(new TracedClient(client, trace).channel);
}

test("a caller's connection does not retain a finished request", async () => {
  const channel = traceOneRequest();
  await until('its collection', () => collectGarbage().then(() => channel.deref() === undefined));
});

test('inserts recreate a dropped index', async () => {
  await request(`POST ${ITEMS}`, {});
  await until('the setup', async () => (await client.collections.shapeOf('items'))[0]?.kind === 'object');
  await client.collections.dropIndex('items', 'byStock');
  await until('the index', async () => {
    await request(`POST ${ITEMS}`, {});
    return (await client.collections.describe('items'))?.indexes.length === 2;
  });
});

test('transactions on the same documents, in any order, neither conflict nor deadlock', async () => {
  await items.insertMany([{ id: 'p' }, { id: 'q' }]);
  const replies = await Promise.all(
    Array.from({ length: 20 }, (_, at) => increment(at % 2 ? ['p', 'q'] : ['q', 'p'])),
  );
  for (const reply of replies) expect(await callsOf(reply)).toEqual(ONE_ATTEMPT);
  expect(await items.getMany(['p', 'q'])).toMatchObject([{ stock: 20 }, { stock: 20 }]);
});

test('a wait ends by its deadline or a disconnect, and frees the documents that it holds', async () => {
  const order = new WriteOrder();
  const turn = (
    keys: readonly string[],
    timeoutMs: number,
    write = async (): Promise<unknown> => 'written',
    signal = new AbortController().signal,
  ) =>
    takeTurn(
      { order, client, call: { timeoutMs }, disconnectSignal: () => signal } as unknown as ApiCall,
      keys.map((key) => ({ operation: DATA_OPERATIONS.update, fields: { collection: 'items', key } })),
      write,
    );
  await turn(['b'], Infinity, async () => {
    await expect(turn(['a', 'b'], 1)).rejects.toMatchObject({ code: 'too-busy' });
    await expect(turn(['a', 'b'], Infinity, undefined, AbortSignal.abort())).rejects.toMatchObject({
      code: 'too-busy',
    });
    expect(await turn(['a'], Infinity)).toBe('written');
  });
});

test('a transaction reads more bytes than one read returns', async () => {
  const keys = ['1', '2', '3', '4', '5'];
  for (const id of keys) await items.insert({ id, extra: 'x'.repeat(900_000) });
  const operations = keys.map((key) => ({ op: 'check', collection: 'items', key, ifMatch: '*' }));
  const reply = await request('POST /v1/transactions', { operations });
  expect([reply.status, (await callsOf(reply)).length]).toEqual([200, 4]);
});

test.each<[string, unknown]>([
  [`POST ${ITEMS}`, { id: 'taken' }],
  [`POST ${ITEMS}`, { id: 'other', name: 'taken' }],
  [`POST ${ITEMS}`, { id: 'other', name: 'x'.repeat(20_000) }],
  [`POST ${ITEMS}`, { id: '' }],
  [`POST ${ITEMS}`, { stock: -1 }],
  ['PUT /v1/keys/a', { value: 'x'.repeat(2 << 20) }],
  ['POST /v1/transactions', { operations: [{ op: 'putKey', key: '', value: '' }] }],
])('a write is refused alike with and without a transaction (%#)', async (what, body) => {
  await items.upsert({ id: 'taken', name: 'taken' });
  const problemWith = async (headers: object) => {
    const problem = (await request(what, body, { 'x-request-id': 'same', ...headers })).body;
    // The client begins a message with the name of its call.
    return { ...problem, detail: problem.detail.replace(/^(?:transaction(?:: txn\S+)?|put "a"): /, '') };
  };
  expect(await problemWith({})).toEqual(await problemWith({ 'idempotency-key': randomUUID() }));
});

test('a full store names its idempotency records, and keeps them for the configured time', async () => {
  await using small = await InProcessCluster.start(1, { stateBytesMax: 2 ** 20 });
  await using own = await startApi(small.address(1), { limits: { idempotencyMs: 3_600_000 } });
  const put = (at: number) =>
    own.request(`PUT /v1/keys/${at}`, { value: 'x'.repeat(200_000) }, { 'idempotency-key': String(at) });
  let count = 0;
  while ((await put(count)).status === 200) count++;
  const words = `${count} idempotency records below kvorum/api/`;
  await expect(own.client.kv.put('other', 'x')).rejects.toThrow(words);
  expect((await own.client.status(small.address(1))).alarms[0]?.message).toContain(words);
  expect((await put(0)).headers.get('idempotent-replayed')).toBe('true');
  const [record] = (await own.client.kv.range({ prefix: 'kvorum/api/' })).entries;
  expect((await own.client.kv.timeToLive(record!.key))?.leftMs).toBeLessThanOrEqual(3_600_000);
});

test.each([
  [{ stateBytesMax: 30_000 }, 10_000],
  [{ idempotencyBytesMax: 3_000 }, 3_000],
])('with %j, records beyond their budget refuse only a new Idempotency-Key', async (limits, budgetBytes) => {
  await using small = await InProcessCluster.start(1, limits);
  await using own = await startApi(small.address(1));
  const put = (key?: number) =>
    own.request(
      'PUT /v1/keys/status',
      { value: 'up' },
      key === undefined ? {} : { 'idempotency-key': String(key) },
    );
  let count = 0;
  while ((await put(count)).status === 200) count++;
  expect(await put(count)).toMatchObject({
    status: 507,
    body: {
      code: 'no-space',
      outcome: 'not-applied',
      detail: expect.stringContaining('idempotencyBytesMax'),
    },
  });
  const { entries } = await own.client.kv.range({ prefix: 'kvorum/api/' });
  const sizes = entries.map(({ key, value }) => expiringKeyBytes(key, value));
  expect(count).toBe(Math.floor(budgetBytes / Math.max(...sizes)));
  expect((await own.client.kv.get('status'))?.version).toBe(count);
  expect((await own.client.status(small.address(1))).alarms).toMatchObject([{ kind: 'idempotency-full' }]);

  expect((await put(0)).headers.get('idempotent-replayed')).toBe('true');
  expect((await put()).status).toBe(200);
  await own.client.kv.put('other', 'x'.repeat(2_000));
  await own.client.kv.touch(entries[0]!.key, { ttlMs: 1 });
  await until('space for a new key', async () => (await put(count)).status === 200);
});
