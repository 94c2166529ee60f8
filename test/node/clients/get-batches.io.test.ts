import { expect, test } from 'vitest';
import type { Client } from '../../../src/client/client.ts';
import type { ReadOptions } from '../../../src/client/options.ts';
import { BATCH_GETS_MAX } from '../../../src/core/machine/root/batch/get-batch-requests.ts';
import { RANGE_BYTES_MAX } from '../../../src/core/machine/store/keys/kv-limits.ts';
import { GET_BATCHES_PROTOCOL, PROTOCOL_HEADER } from '../../../src/wire/wire-limits.ts';
import { clientOf } from '../../client/fixture.ts';
import { GuardedCluster, headersOf, tokenOf } from '../guarded-cluster.ts';
import { InProcessCluster } from '../in-process-cluster.ts';
import { RawClient } from '../raw-client.ts';

const READER = { ann: [{ machine: 'kv', may: 'read', from: 'ann/', to: 'ann0' }] } as const;

/** Returns all that a caller can see of a read, or of its failure. */
function read(client: Client, key: string, options?: ReadOptions): Promise<object> {
  return client.kv.read(key, options).then(
    ({ entry, revision, staleMs }) => ({
      entry: entry && [entry.key, entry.text(), entry.lease, entry.expires],
      numbers: entry && [entry.createRevision, entry.modRevision, entry.version],
      revision,
      hasStaleness: staleMs !== undefined,
    }),
    ({ code, message, outcome }) => ({ code, message, outcome }),
  );
}

async function expectLikeSingleGets(client: Client, keys: readonly string[], options?: ReadOptions) {
  const alone: object[] = [];
  for (const key of keys) alone.push(await read(client, key, options));
  expect(await Promise.all(keys.map((key) => read(client, key, options)))).toEqual(alone);
  return alone;
}

async function openRaw(address: string, protocol = GET_BATCHES_PROTOCOL, user?: string) {
  const raw = await RawClient.open(address, {
    [PROTOCOL_HEADER]: `${protocol}`,
    ...(user && headersOf(user)),
  });
  const ask = (body: object) =>
    raw.ask({ kind: 'query', machine: 'kv', consistency: 'linearizable', body, timeLeftMs: 60_000 });
  return { raw, ask, [Symbol.dispose]: () => raw.close() };
}

test('concurrent gets have the results of single ones, at each consistency and node', async () => {
  await using cluster = await InProcessCluster.start(3);
  const leader = await cluster.leader();
  const client = clientOf([cluster.address(leader)]);
  await client.kv.put('twice', 'old');
  const values = {
    twice: 'new',
    empty: '',
    'ü/€': '😀',
    ['long'.repeat(1_100)]: 'key',
    large: 'x'.repeat(1e6),
  };
  for (const [key, value] of Object.entries(values)) await client.kv.put(key, value);
  await client.kv.put('expiring', '', { ttlMs: 600_000 });
  await client.kv.put('leased', '', { lease: await client.leases.grant({ ttlMs: 600_000 }) });
  const keys = ['expiring', 'leased', 'missing', '', ...Object.keys(values), 'large', 'large', 'twice'];
  const from = (leader % 3) + 1;
  const choices: ReadOptions[] = [{}, { consistency: 'lease' }, { from }, { from, consistency: 'stale' }];
  for (const options of choices) await expectLikeSingleGets(client, keys, options);
});

test('permissions and metrics apply to each get of a batch', async () => {
  await using guarded = await GuardedCluster.start(1, READER);
  const address = guarded.cluster.address(1);
  const [root, ann] = ['root', 'ann'].map((user) => clientOf([address], { token: tokenOf(user) }));
  for (const key of ['ann/a', 'bob/a']) await root!.kv.put(key, key);
  expect(await expectLikeSingleGets(ann!, ['ann/a', 'bob/a', 'ann/b', 'bob/b'])).toMatchObject([
    { entry: ['ann/a', 'ann/a', undefined, false] },
    { code: 'DENIED', message: expect.stringContaining('"bob/a"') },
    { entry: undefined },
    { code: 'DENIED', message: expect.stringContaining('"bob/b"') },
  ]);
  const metrics = await (await fetch(`http://${address}/metrics`, { headers: headersOf('root') })).text();
  expect(metrics).toContain('kvorum_request_duration_seconds_count{machine="kv",kind="query"} 4\n');
  expect(metrics).toContain('kvorum_requests_failed_total{machine="kv",kind="query",code="DENIED"} 4\n');
  using node = await openRaw(address, GET_BATCHES_PROTOCOL, 'ann');
  expect(await node.ask({ kind: 'gets', keys: ['bob/a', 'ann/b'] })).toMatchObject({ result: [null, []] });
});

test('a batch cannot evade a quota, and a node offers none under it', async () => {
  await using guarded = await GuardedCluster.start(1, READER);
  const address = guarded.cluster.address(1);
  using node = await openRaw(address, GET_BATCHES_PROTOCOL, 'ann');
  const batch = { kind: 'gets', keys: ['ann/a', 'ann/b'] };
  expect(await node.ask(batch)).toMatchObject({ result: [[], []] });
  expect((await node.raw.next('load')).getsMax).toBe(BATCH_GETS_MAX);
  await clientOf([address], { token: tokenOf('root') }).quotas.setRequests({ user: 'ann' }, 1);
  expect(await node.ask(batch)).toMatchObject({ result: [] });
  expect((await node.raw.next('load')).getsMax).toBeUndefined();
});

test('a reply is bounded in bytes, an invalid batch is refused, and an earlier client gets no offer', async () => {
  await using cluster = await InProcessCluster.start(1, { queryWorkPerTurn: 1e6 });
  const address = cluster.address(await cluster.leader());
  await clientOf([address]).kv.put('a', new Uint8Array(RANGE_BYTES_MAX / 4));
  using node = await openRaw(address, GET_BATCHES_PROTOCOL - 1);
  await node.ask({ kind: 'get', key: 'b' });
  expect((await node.raw.next('load')).getsMax).toBeUndefined();
  using current = await openRaw(address);
  const keys = Array.from({ length: BATCH_GETS_MAX }, () => 'a');
  expect(await current.ask({ kind: 'gets', keys })).toHaveProperty('result.length', 3);
  const invalid = [[], [''], ['€'], [1], 'a', undefined, [...keys, 'a']].map((keys) => ({ keys }));
  for (const fields of [...invalid, { keys: ['a'], revision: 1 }])
    expect(await current.ask({ kind: 'gets', ...fields })).toMatchObject({ code: 'BAD_REQUEST' });
});
