import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { resolveReadOptions } from '../../../src/client/options.ts';
import { GuardedCluster, tokenOf } from '../../node/guarded-cluster.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { refusingEndpoint, setUp } from '../fixture.ts';

const KINDS = [
  { consistency: 'linearizable' },
  { consistency: 'lease' },
  { consistency: 'stale', maxStaleMs: 0 },
] as const;

test('every node returns the last write for every consistency level except unbounded stale', async () => {
  await using cluster = await InProcessCluster.start(3);
  await using client = connect(cluster.members.map(({ address }) => address));
  for (const consistency of KINDS) {
    for (const from of ['leader', 'any', 1, 2, 3] as const) {
      const { revision } = await client.kv.put('a', `${from}`);
      const read = await client.kv.read('a', { ...consistency, from });
      expect(read.entry?.text()).toBe(`${from}`);
      expect(read).toMatchObject({ revision, staleMs: 0 });
    }
  }
});

test('a partitioned node serves only stale reads, and reports their true staleness', async () => {
  await using cluster = await InProcessCluster.start(3);
  await using client = connect(cluster.members.map(({ address }) => address));
  const follower = ((await cluster.leader()) % 3) + 1;
  await client.kv.put('a', 'old');
  expect((await client.kv.get('a', { from: follower }))?.text()).toBe('old');
  const others = [1, 2, 3].filter((id) => id !== follower);
  await fetch(`http://${cluster.address(follower)}/faults`, {
    method: 'POST',
    body: JSON.stringify({ cutTo: others, cutFrom: others }),
  });
  await client.kv.put('a', 'new');
  const stale = await client.kv.read('a', { consistency: 'stale', from: follower });
  expect(stale.entry?.text()).toBe('old');
  expect(stale.staleMs).toBeGreaterThanOrEqual(0);
  const within = await client.kv.read('a', { consistency: 'stale', maxStaleMs: 60_000, from: follower });
  expect(within.staleMs).toBeLessThanOrEqual(60_000);
  for (const kind of KINDS) {
    const read = client.kv.get('a', { ...kind, from: follower, timeoutMs: 600 });
    await expect(read).rejects.toMatchObject({
      code: expect.stringMatching(/^(NO_LEADER|READ_UNCONFIRMED|TIMEOUT)$/) as string,
      outcome: 'not-applied',
    });
    expect((await client.kv.get('a', kind))?.text()).toBe('new');
  }
});

test('reads from any node fail over to another node if theirs stops', async () => {
  await using cluster = await InProcessCluster.start(3);
  await using client = connect(cluster.members.map(({ address }) => address));
  await client.kv.put('a', '1');
  const leader = await cluster.leader();
  expect((await client.kv.get('a', { from: 'any' }))?.text()).toBe('1');
  for (const id of [1, 2, 3].filter((other) => other !== leader)) {
    await cluster.stop(id);
    expect((await client.kv.get('a', { from: 'any' }))?.text()).toBe('1');
    await cluster.startNode(id);
  }
});

test('behind mapped ports, clients read from every node through the configured endpoints', async () => {
  const { cluster, client } = await setUp(3);
  // As in containers, something else listens on the addresses by which the nodes know each other.
  const others = Array.from({ length: 3 }, () => createServer((socket) => socket.destroy()));
  onTestFinished(() => others.forEach((other) => other.close()));
  for (const other of others) await once(other.listen(0, '127.0.0.1'), 'listening');
  cluster.advertised = others.map((other) => `127.0.0.1:${(other.address() as AddressInfo).port}`);
  await client.kv.put('a', '1');
  const queriedNodes = (): readonly number[] =>
    cluster.seen.filter(({ frame }) => frame.kind === 'query').map(({ node }) => node);
  for (const from of [1, 2, 3, 'any'] as const)
    expect((await client.kv.get('a', { consistency: 'stale', from }))?.text()).toBe('1');
  expect(queriedNodes().slice(0, 3)).toEqual([1, 2, 3]);
  expect(queriedNodes()[3]).not.toBe(cluster.leader);
  await cluster.node(2).stop();
  await expect(client.kv.get('a', { consistency: 'stale', from: 2, timeoutMs: 300 })).rejects.toMatchObject({
    code: 'UNREACHABLE',
  });
});

test('the value size limit is set by the nodes, not by the client', async () => {
  await using cluster = await InProcessCluster.start(1, { valueBytesMax: 12 * 1024 * 1024 });
  await using client = connect(cluster.address(1), { timeoutMs: 60_000 });
  const value = new Uint8Array(10 * 1024 * 1024).fill(7);
  await client.kv.put('a', value);
  const read = await client.kv.get('a');
  expect(Buffer.compare(read?.value ?? new Uint8Array(), value)).toBe(0);
  await expect(client.kv.put('a', new Uint8Array(13 * 1024 * 1024))).rejects.toMatchObject({
    code: 'FRAME_TOO_LARGE',
  });
});

test('a read from an unknown node fails with MEMBER_UNKNOWN', async () => {
  await using cluster = await InProcessCluster.start(1);
  await using client = connect(cluster.address(1));
  await client.ready({ timeoutMs: 60_000 });
  await expect(client.kv.get('a', { from: 9, timeoutMs: 300 })).rejects.toMatchObject({
    code: 'MEMBER_UNKNOWN',
    message: 'get "a": the cluster has no node 9',
  });
});

test.each([1, 'any', 'nearest'] as const)(
  'a read from node %s reports why the client has no connection',
  async (from) => {
    await using guarded = await GuardedCluster.start(1, {});
    await using refused = connect(guarded.cluster.address(1), { token: 'kvt_unknown' });
    await expect(refused.kv.get('a', { from, timeoutMs: 3_600_000 })).rejects.toMatchObject({
      code: 'DENIED',
    });

    const endpoint = await refusingEndpoint();
    await using unreachable = connect(endpoint);
    await expect(unreachable.kv.get('a', { from, timeoutMs: 100 })).rejects.toMatchObject({
      code: 'UNREACHABLE',
      message: expect.stringContaining(`no node responds at ${endpoint}: `),
    });
  },
);

test.each([1, 'any', 'nearest'] as const)(
  'a first read from node %s fails at once with a refused token, and a later read uses the new token',
  async (from) => {
    await using guarded = await GuardedCluster.start(1, {});
    const tokenFile = join(temporaryDirectory(), 'token');
    writeFileSync(tokenFile, 'kvt_unknown');
    await using client = connect(guarded.cluster.address(1), { tokenFile, timeoutMs: 60_000 });
    await expect(client.kv.get('a', { from, timeoutMs: 3_600_000 })).rejects.toMatchObject({
      code: 'DENIED',
    });
    writeFileSync(tokenFile, tokenOf('root'));
    await until('the read', () =>
      client.kv.get('a', { from }).then(
        () => true,
        () => false,
      ),
    );
  },
);

test.each([1, 'any', 'nearest'] as const)(
  'a first read from node %s fails at once while only another cluster responds',
  async (from) => {
    await using other = await InProcessCluster.create(1);
    await other.startNode(1, { clusterId: 'other' });
    await using own = await InProcessCluster.create(1);
    await using client = connect([other.address(1), own.address(1)], {
      clusterId: 'test',
      timeoutMs: 60_000,
    });
    await expect(client.kv.get('a', { from, timeoutMs: 3_600_000 })).rejects.toMatchObject({
      code: 'CLUSTER_MISMATCH',
    });
    await own.startNode(1);
    await until('the read', () =>
      client.kv.get('a', { from }).then(
        () => true,
        () => false,
      ),
    );
  },
);

test('contradictory read options are rejected', async () => {
  await using client = connect(await refusingEndpoint());
  const wrong = [
    { maxStaleMs: 5 },
    { consistency: 'lease', maxStaleMs: 5 },
    { consistency: 'stale', maxStaleMs: -1 },
    { consistency: 'stale', maxStaleMs: 0.5 },
    { from: 0 },
  ] as const;
  for (const options of wrong)
    await expect(client.kv.get('a', options)).rejects.toMatchObject({ code: 'BAD_REQUEST' });
});

test('by default a read is linearizable and goes to the leader', () => {
  expect(resolveReadOptions({})).toEqual({
    consistency: 'linearizable',
    maxStaleMs: undefined,
    from: 'leader',
  });
  expect(resolveReadOptions({ consistency: 'stale' })).toMatchObject({ from: 'connected' });
  expect(resolveReadOptions({ consistency: 'stale', from: 'any' })).toMatchObject({ from: 'any' });
});
