import { expect, test } from 'vitest';
import type { Client } from '../../../src/client/client.ts';
import type { PutResult } from '../../../src/client/kv/key-types.ts';
import { packBatch } from '../../../src/core/machine/root/batch/batch-requests.ts';
import type { AuditEntry } from '../../../src/node/audit/audit-line.ts';
import type { ResultFrame } from '../../../src/wire/client-frames.ts';
import { ticket, tickets } from '../../client/collection/fixture.ts';
import { clientOf, take } from '../../client/fixture.ts';
import { GuardedCluster, headersOf, tokenOf } from '../guarded-cluster.ts';
import { get, InProcessCluster, TestSession } from '../in-process-cluster.ts';

const failureOf = (call: Promise<unknown>): Promise<unknown> => call.catch((error: unknown) => error);

const putAll = (client: Client, keys: readonly string[]): Promise<unknown[]> =>
  Promise.all(keys.map((key) => failureOf(client.kv.put(key, key))));

const entriesOf = (results: readonly unknown[]): number =>
  new Set(results.map((result) => (result as PutResult).index)).size;

const refused = (code: string, text: string): object => ({
  code,
  outcome: 'not-applied',
  message: expect.stringContaining(text),
});

async function read(cluster: InProcessCluster, path: string): Promise<string> {
  return (await fetch(`http://${cluster.address(1)}${path}`, { headers: headersOf('root') })).text();
}

test('many puts take few log entries, and watches and the history see each of them', async () => {
  await using cluster = await InProcessCluster.start(3);
  const client = clientOf([cluster.address(await cluster.leader())]);
  const { revision } = await client.kv.put('first', '');
  const keys = Array.from({ length: 300 }, (_, at) => `key/${at % 100}`);
  const watch = client.watch({ prefix: 'key/', fromRevision: revision + 1 });
  const results = await putAll(client, keys);
  expect(entriesOf(results)).toBeLessThan(30);
  const expected = keys.map((_, at) => ({ revision: revision + 1 + at, version: 1 + Math.floor(at / 100) }));
  expect(results).toMatchObject(expected);
  const events = await take(watch[Symbol.asyncIterator](), keys.length);
  expect(events).toMatchObject(keys.map((key, at) => ({ key, revision: revision + 1 + at })));
  expect(await client.kv.count({ prefix: 'key/' }, { revision: revision + 40 })).toBe(40);
});

test('permissions, limits, quotas, the audit log and metrics apply to each put of a batch', async () => {
  const users = { ann: [{ machine: 'kv', may: 'write', from: 'ann/', to: 'ann0' }] } as const;
  await using guarded = await GuardedCluster.start(1, users, { valueBytesMax: 100 });
  const { cluster } = guarded;
  const [root, ann] = ['root', 'ann'].map((user) => clientOf([cluster.address(1)], { token: tokenOf(user) }));
  await root!.quotas.set('ann/few/', { keysMax: 1 });
  await ann!.kv.put('ann/first', '');
  const keys = ['ann/a', 'bob/a', 'ann/few/1', 'ann/few/2', `ann/${'large'.repeat(20)}`, 'ann/b'];
  const results = await putAll(ann!, keys);
  const { index, revision } = results[0] as PutResult;
  expect(results).toMatchObject([
    { index, revision },
    refused('DENIED', 'may not write kv "bob/a": ask an administrator'),
    { index, revision: revision + 1 },
    refused('NO_SPACE', 'ann/few/'),
    refused('VALUE_TOO_LARGE', '100'),
    { index, revision: revision + 2 },
  ]);

  const { lastIndex } = cluster.nodes.get(1)!.status();
  expect(await putAll(ann!, ['bob/b', 'bob/c'])).toMatchObject(
    ['b', 'c'].map((key) => refused('DENIED', `may not write kv "bob/${key}"`)),
  );
  expect((await ann!.kv.put('ann/last', '')).index).toBe(lastIndex + 1);

  const lines = (await read(cluster, '/audit?user=ann')).trim().split('\n');
  expect(lines.map((line) => JSON.parse(line) as AuditEntry)).toMatchObject(
    ['first', 'a', 'few/1', 'b', 'last'].map((key) => ({
      command: 'kv put',
      changes: [{ key: `ann/${key}` }],
    })),
  );
  const metrics = await read(cluster, '/metrics');
  expect(metrics).toContain('kvorum_request_duration_seconds_count{machine="kv",kind="command"} 5\n');
  expect(metrics).toContain('kvorum_requests_failed_total{machine="kv",kind="command",code="DENIED"} 3\n');
});

test('inserts are batched apart from keys, and each is checked and applied on its own', async () => {
  const may = { machine: 'kvorum-collection', may: 'write', from: 'tickets', to: 'tickett' } as const;
  await using guarded = await GuardedCluster.start(1, { ann: [may] });
  const { cluster } = guarded;
  const [root, ann] = ['root', 'ann'].map((user) => clientOf([cluster.address(1)], { token: tokenOf(user) }));
  const own = ann!.collection(tickets);
  const { revision } = await own.upsert(ticket(0));
  const { lastIndex } = cluster.nodes.get(1)!.status();
  const write = { kind: 'write', collection: 'other', mode: 'insert', document: '{"id":"a"}', id: 1 };
  const calls = [
    ...Array.from({ length: 100 }, (_, at) => own.insert(ticket(at + 1))),
    own.insert(ticket(101, { email: ticket(1).email })),
    ann!.machine('kvorum-collection').command(write),
    ann!.machine('kvorum-collection').command({ ...write, collection: 'tickets', document: '[]' }),
    own.insert(ticket(2)),
    own.upsert(ticket(1, { status: 'done' })),
    ann!.kv.put('a', ''),
    own.upsert(ticket(102), { ttlMs: 60_000 }),
  ];
  expect(await Promise.all(calls.map(failureOf))).toMatchObject([
    ...Array.from({ length: 100 }, (_, at) => ticket(at + 1)),
    { code: 'DUPLICATE' },
    refused('DENIED', 'other'),
    refused('BAD_REQUEST', 'JSON object'),
    { code: 'DUPLICATE' },
    { created: false, revision: revision + 101 },
    refused('DENIED', 'may not write kv'),
    { created: true, revision: revision + 102 },
  ]);
  expect(cluster.nodes.get(1)!.status().lastIndex - lastIndex).toBeLessThan(30);
  expect(await root!.collection(tickets).count('byStatus', { equal: ['open'] })).toBe(101);
});

test('a batch of documents can only insert', async () => {
  await using cluster = await InProcessCluster.start(1);
  const client = await cluster.client(await cluster.leader());
  const session = await TestSession.open(client);
  const batch = packBatch([{ kind: 'put', key: 'a', value: new Uint8Array(3) }]);
  const others = [
    { kind: 'write', collection: 'tickets', mode: 'merge', document: '{"id":"a"}' },
    { kind: 'delete', collection: 'tickets', keyField: 'id', key: 'a' },
  ].map((other) => ({ ...batch, bytes: new Uint8Array(4), others: [other] }));
  for (const body of [batch, ...others])
    expect(await session.ask('kvorum-collection', body)).toMatchObject({ code: 'BAD_REQUEST' });
  expect(await get(client, 'a')).toHaveProperty('result', { kind: 'get' });
});

test('a rate limit counts each put of a batch, and the client retries the rest', async () => {
  await using cluster = await InProcessCluster.start(1);
  const client = clientOf([cluster.address(1)]);
  await client.quotas.setRequests({ user: 'anonymous' }, 20);
  const results = await putAll(
    client,
    Array.from({ length: 23 }, (_, at) => `key/${at}`),
  );
  expect(results).toMatchObject(results.map(() => ({ version: 1 })));
  expect(entriesOf(results.slice(0, 20))).toBe(1);
  expect(entriesOf(results.slice(19, 21))).toBe(2);
});

test('a full store refuses the puts of a batch, and applies its deletes', async () => {
  await using cluster = await InProcessCluster.start(1, { stateBytesMax: 200_000 });
  const client = clientOf([cluster.address(1)]);
  await client.kv.put('large', new Uint8Array(250_000));
  expect(await Promise.all([failureOf(client.kv.put('a', '')), client.kv.delete('large')])).toMatchObject([
    { code: 'NO_SPACE', outcome: 'not-applied' },
    { existed: true },
  ]);
});

test('a write whose deadline has passed does not enter the log with its batch', async () => {
  await using cluster = await InProcessCluster.start(1);
  const client = await cluster.client(await cluster.leader());
  const open = { kind: 'open', ttlMs: 60_000 };
  const opened = await client.ask({ kind: 'command', machine: 'sessions', session: undefined, body: open });
  const { id } = (opened as ResultFrame).result as { readonly id: number };
  const send = (writesLeftMs: readonly number[]): Promise<unknown> =>
    client.ask({
      kind: 'command',
      machine: 'kv',
      session: { id, sequence: 1, ackedBelow: 1 },
      body: packBatch(['a', 'b'].map((key) => ({ kind: 'put', key, value: new Uint8Array() }))),
      timeLeftMs: 60_000,
      writesLeftMs,
    });
  const result = [{ kind: 'refused', code: 'TOO_BUSY' }, expect.any(Number), expect.any(Number), 1];
  expect(await send([0, 60_000])).toMatchObject({ result });
  // A retry gets the stored outcomes, whichever writes the leader would refuse now.
  expect(await send([60_000, 0])).toMatchObject({ result });
  expect(await get(client, 'a')).toHaveProperty('result', { kind: 'get' });
});

test('a node rejects a malformed batch, and one that is nested or sent as a query', async () => {
  await using cluster = await InProcessCluster.start(1);
  const client = await cluster.client(await cluster.leader());
  const session = await TestSession.open(client);
  const put = { kind: 'put', key: 'a', value: new Uint8Array(3) } as const;
  const batch = packBatch([put, { kind: 'delete', key: 'b' }]);
  const responses = [
    ...[
      { ...batch, count: 1 },
      { ...batch, count: 3 },
      { ...batch, count: '2' },
      { ...batch, more: true },
      { ...batch, bytes: batch.bytes.subarray(0, -1) },
      { ...batch, bytes: Uint8Array.of(...batch.bytes, 0) },
      { ...batch, others: [] },
      { ...batch, others: [{ ...put, previous: true }] },
      { ...batch, others: [{ kind: 'delete-prefix', prefix: '' }] },
      packBatch([]),
      packBatch(Array.from({ length: 1_025 }, () => put)),
      packBatch(Array.from({ length: 129 }, () => ({ ...put, ttlMs: 60_000 }))),
      packBatch([{ ...put, value: new Uint8Array(4_097) }]),
      packBatch([{ kind: 'refused', code: 'NOT_LEADER', message: '' }]),
    ].map((body) => session.command(body)),
    session.ask('kvorum-txn', { kind: 'txn', success: [batch] }),
    client.ask({ kind: 'query', machine: 'kv', consistency: 'stale', body: batch }),
  ];
  expect(await Promise.all(responses)).toMatchObject(responses.map(() => ({ code: 'BAD_REQUEST' })));
  expect(await session.command(batch)).toMatchObject({ kind: 'result' });
});
