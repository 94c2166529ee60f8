/** Generated operations have the same outcomes, and leave the same data, through HTTP as through the client. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Client, connect } from '../../../src/client/client.ts';
import type { Transaction } from '../../../src/client/txn/transaction.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { cases } from '../../support/cases.ts';
import { APP, ITEMS, startApi, type TestApi } from './api-fixture.ts';

interface Write {
  readonly operation: Readonly<Record<string, unknown>>;
  /** The request and the body of the operation's own route. */
  readonly single: readonly [string, unknown?];
  /** Returns the fields that the result must have. */
  readonly direct: (tx: Transaction, client: Client) => unknown;
}

const key = fc.constantFrom('a', 'b', 'a/b/', '7', 'ä %2F?#+');
const name = fc.constantFrom('x', 'y', 'z');
const amount = fc.integer({ min: -2, max: 9 });
const date = fc.date({ min: new Date(0), max: new Date(4e12), noInvalidDate: true });
const extra = fc.oneof(
  fc.jsonValue({ maxDepth: 2 }),
  fc.bigInt(),
  fc.uint8Array(),
  fc.constantFrom<unknown>(null, { $date: 1 }, new Set([1]), NaN),
);
const size = fc.record({ x: amount, y: amount }, { requiredKeys: [] });
const fields = fc.record({ name, stock: amount, at: date, size, extra }, { requiredKeys: [] });
const collection = 'items';
const items = (tx: Transaction) => tx.collection(APP.items);
const pathOf = (id: string) => `${ITEMS}/${encodeURIComponent(id)}`;

function update(id: string, body: object, direct: (tx: Transaction) => Promise<unknown>): Write {
  return {
    operation: { op: 'update', collection, key: id, ...body },
    single: [`PATCH ${pathOf(id)}`, body],
    async direct(tx) {
      const result = await direct(tx);
      if (result === undefined) throw Object.assign(new Error('no document'), { code: 'MISSING' });
      return typeof result === 'number' ? { sums: { stock: result } } : { key: id };
    },
  };
}

const write: fc.Arbitrary<Write> = fc.oneof(
  fc.tuple(key, fc.oneof(fc.string({ unit: 'binary' }), fc.uint8Array())).map(([id, value]): Write => ({
    operation: { op: 'putKey', key: `k/${id}`, value },
    single: [`PUT /v1/keys/k/${encodeURIComponent(id)}`, { value }],
    direct: (tx) => tx.put(`k/${id}`, value),
  })),
  key.map((id): Write => ({
    operation: { op: 'deleteKey', key: `k/${id}` },
    single: [`DELETE /v1/keys/k/${encodeURIComponent(id)}`],
    direct: (tx) => tx.delete(`k/${id}`),
  })),
  fc.tuple(key, fields).map(([id, rest]): Write => ({
    operation: { op: 'insert', collection, document: { id, ...rest } },
    single: [`POST ${ITEMS}`, { id, ...rest }],
    direct: (tx) =>
      items(tx)
        .insert({ id, ...rest })
        .then(() => ({ key: id })),
  })),
  fc.tuple(key, fields).map(([id, document]): Write => ({
    operation: { op: 'replace', collection, key: id, document },
    single: [`PUT ${pathOf(id)}`, document],
    direct: (tx) => items(tx).upsert({ id, ...document }, { replace: true }),
  })),
  fc.tuple(key, fields).map(([id, set]) => update(id, { set }, (tx) => items(tx).update(id, set))),
  key.map((id) =>
    update(id, { unset: ['name'] }, (tx) =>
      items(tx).update(id, (item: object) => ({ ...item, name: undefined })),
    ),
  ),
  fc
    .tuple(key, amount)
    .map(([id, by]) =>
      update(id, { increment: { stock: by } }, (tx) => items(tx).increment(id, 'stock', by)),
    ),
  key.map((id): Write => ({
    operation: { op: 'delete', collection, key: id },
    single: [`DELETE ${pathOf(id)}`],
    direct: async (tx) => ({ existed: await items(tx).delete(id) }),
  })),
  fc
    .tuple(fc.oneof(amount, name), fc.record({ unique: name, priority: amount }, { requiredKeys: [] }))
    .map(([n, options]): Write => ({
      operation: { op: 'send', job: 'double', input: { n }, ...options },
      single: ['POST /v1/jobs/double', { input: { n }, ...options }],
      direct: (tx, client) => tx.do(client.job(APP.double).op.send({ n }, options)),
    })),
  amount.map((n): Write => ({
    operation: { op: 'start', workflow: 'approval', input: { n } },
    single: ['POST /v1/workflows/approval', { input: { n } }],
    direct: (tx, client) => tx.do(client.workflow(APP.approval).op.start({ n })),
  })),
);

const CODES: Readonly<Record<string, string>> = {
  BAD_REQUEST: 'invalid',
  DUPLICATE: 'duplicate',
  MISSING: 'not-found',
};

function throughClient(client: Client, writes: readonly Write[]): Promise<object> {
  const run = async (tx: Transaction) => {
    const results = [];
    for (const { direct } of writes) results.push((await direct(tx, client)) ?? {});
    return writes.length === 1 ? results[0]! : { results };
  };
  return client
    .transact(run)
    .catch(({ code }: { code: string }) => ({ code: CODES[code] ?? code, outcome: 'not-applied' }));
}

async function dataOf(client: Client) {
  const messages = [];
  for (const queue of ['double', 'approval'])
    for await (const { body, state, priority } of client.queue(queue).list())
      messages.push({ queue, body, state, priority });
  const { entries } = await client.kv.range({ prefix: 'k/' });
  const { documents } = await client.collection(APP.items).query('byStock' as never);
  return { messages, documents, keys: entries.map((each) => [each.key, Buffer.from(each.value)]) };
}

async function pagesOf({ request }: TestApi) {
  const [documents, keys] = [[] as unknown[], [] as unknown[]];
  for (let cursor; cursor !== null;) {
    const { body } = await request('POST /v1/collections/items/query', {
      index: 'byStock',
      limit: 2,
      cursor,
    });
    documents.push(...body.documents);
    ({ cursor } = body);
  }
  for (let cursor; cursor !== null;) {
    const { body } = await request(`GET /v1/keys?limit=2${cursor ? `&cursor=${cursor}` : ''}`);
    for (const each of body.entries) keys.push([each.key, Buffer.from(each.value)]);
    ({ cursor } = body);
  }
  return { documents, keys };
}

test('HTTP and the client agree, however often a request with a key is repeated', async () => {
  await using one = await InProcessCluster.start(1);
  await using other = await InProcessCluster.start(1);
  await using api = await startApi(one.address(1));
  await using client = connect(other.address(1), { timeoutMs: 60_000 });
  for (const each of [client, api.client]) await each.collection(APP.items).ready();
  const property = fc.property(
    fc.array(write, { minLength: 1, maxLength: 3 }),
    fc.nat(2),
    async (writes, repeats) => {
      const [what, body] =
        writes.length === 1
          ? writes[0]!.single
          : ['POST /v1/transactions', { operations: writes.map((each) => each.operation) }];
      const headers = repeats === 0 ? {} : { 'idempotency-key': crypto.randomUUID() };
      const replies = await Promise.all(
        Array.from({ length: 1 + repeats }, () => api.request(what, body, headers)),
      );
      const expected = await throughClient(client, writes);
      for (const reply of replies) {
        expect(reply.body).toMatchObject(expected);
        expect([reply.status >= 400, reply.body.revision]).toEqual([
          'code' in expected,
          replies[0]!.body.revision,
        ]);
      }
      const { messages, ...data } = await dataOf(client);
      expect(await dataOf(api.client)).toEqual({ messages, ...data });
      expect(await pagesOf(api)).toEqual(data);
    },
  );
  // Each case continues with the data of the previous one.
  await fc.assert(property, { numRuns: cases(400), endOnFailure: true });
});
