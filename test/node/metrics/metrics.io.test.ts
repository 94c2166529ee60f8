import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { InProcessCluster } from '../in-process-cluster.ts';

async function readMetrics(address: string): Promise<ReadonlyMap<string, number>> {
  const response = await fetch(`http://${address}/metrics`);
  expect(response.headers.get('content-type')).toBe('text/plain; version=0.0.4; charset=utf-8');
  const lines = (await response.text()).split('\n').filter((line) => line !== '' && !line.startsWith('#'));
  return new Map(lines.map((line) => [line.slice(0, line.lastIndexOf(' ')), Number(line.split(' ').at(-1))]));
}

test("the leader counts its clients' requests, and reports its followers", async () => {
  await using cluster = await InProcessCluster.start(3);
  const leader = await cluster.leader();
  await using client = connect(
    cluster.members.map(({ address }) => address),
    { timeoutMs: 60_000 },
  );
  for (let put = 0; put < 3; put++) await client.kv.put('a', '1');
  await client.kv.get('a');
  await expect(client.machine('a "b"\nc').query({})).rejects.toThrow(StoreError);

  const metrics = await readMetrics(cluster.address(leader));
  const count = 'kvorum_request_duration_seconds_count';
  expect(metrics.get(`${count}{machine="kv",kind="command"}`)).toBe(3);
  expect(metrics.get(`${count}{machine="kv",kind="query"}`)).toBe(1);
  expect(
    metrics.get('kvorum_requests_failed_total{machine="unknown",kind="query",code="UNKNOWN_MACHINE"}'),
  ).toBe(1);
  expect(metrics.get('kvorum_is_leader')).toBe(1);
  expect(metrics.get('kvorum_ready')).toBe(1);
  const others = cluster.members.filter(({ id }) => id !== leader);
  expect(others.map(({ id }) => metrics.get(`kvorum_follower_active{follower="${id}"}`))).toEqual([1, 1]);
  expect(metrics.get('kvorum_stage_duration_seconds_count{stage="apply"}')).toBeGreaterThan(0);
  expect(metrics.get('process_resident_memory_bytes')).toBeGreaterThan(1e6);
});

test('leases are counted', async () => {
  await using cluster = await InProcessCluster.start(1);
  const address = cluster.address(1);
  await using client = connect(address, { timeoutMs: 60_000 });
  await client.leases.grant({ ttlMs: 60_000 });
  expect((await client.status(address)).counts).toMatchObject({ leases: 1 });
  expect((await readMetrics(address)).get('kvorum_leases')).toBe(1);
});

test('locks and messages are counted', async () => {
  await using cluster = await InProcessCluster.start(1);
  const address = cluster.address(1);
  await using client = connect(address, { timeoutMs: 60_000 });
  const held = await client.locks.mutex('a').lock();
  await client.locks.mutex('b').lock();
  const queue = client.queue('mails');
  for (const body of ['1', '2', '3']) await queue.send(body, { attempts: 1 });
  const [message] = await queue.receive();
  await message?.giveBack();
  await held.release();
  expect((await client.status(address)).counts).toMatchObject({ locks: 1, messages: 3, failedMessages: 1 });
  const metrics = await readMetrics(address);
  expect(metrics.get('kvorum_locks')).toBe(1);
  expect(metrics.get('kvorum_queue_messages')).toBe(3);
  expect(metrics.get('kvorum_queue_messages_failed')).toBe(1);
  expect(metrics.get('kvorum_queue_depth{queue="mails",state="ready"}')).toBe(2);
  expect(metrics.get('kvorum_queue_bytes{queue="mails"}')).toBeGreaterThan(600);
});

test('a node that waits for other nodes is not ready', async () => {
  await using cluster = await InProcessCluster.create(3);
  await cluster.startNode(1);
  const metrics = await readMetrics(cluster.address(1));
  expect(metrics.get('kvorum_ready')).toBe(0);
  expect(metrics.has('kvorum_term')).toBe(false);
});
