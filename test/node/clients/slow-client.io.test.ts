import { expect, test } from 'vitest';
import { until } from '../../support/until.ts';
import { get, InProcessCluster, TestSession } from '../in-process-cluster.ts';
import { RawClient } from '../raw-client.ts';

const VALUE = 'v'.repeat(100_000);

test('watches with a slow reader pause without affecting others, and get every event later', async () => {
  await using cluster = await InProcessCluster.start(1, {
    bufferedBytesLow: 200_000,
    bufferedBytesMax: 50_000_000,
  });
  await cluster.leader();
  const slow = await cluster.client(1);
  const fast = await cluster.client(1);
  const selection = { machine: 'kv', key: '', prefix: true, fromRevision: undefined } as const;
  for (const request of [1, 2]) slow.send({ kind: 'watch', request, ...selection });
  for (const request of [7, 8]) fast.send({ kind: 'watch', request, ...selection });
  for (const client of [slow, slow, fast, fast]) await client.next('watch-started');
  slow.socket.pause();
  const writer = await cluster.client(1);
  const session = await TestSession.open(writer);
  const count = 150;
  for (let at = 0; at < count; at++) expect((await session.put(`k${at}`, VALUE)).kind).toBe('result');
  const all = Array.from({ length: count }, (_, at) => at + 2);
  for (const request of [7, 8]) await expectRevisions(fast, request, all);
  slow.socket.resume();
  for (const request of [1, 2]) await expectRevisions(slow, request, all);
  // Both watches of a client get their events in one frame again.
  await session.put('last', 'v');
  for (const client of [slow, fast])
    await until('both see the last', () => isDeliveredTogether(client, 2, 'last') || undefined);
});

/** Waits until a watch has received these revisions, each once and in order. */
async function expectRevisions(
  client: RawClient,
  request: number,
  revisions: readonly number[],
): Promise<void> {
  const received = (): readonly number[] =>
    client.frames.flatMap((frame) =>
      frame.kind === 'watch-events' && frame.requests.includes(request)
        ? frame.events.map(({ revision }) => revision)
        : [],
    );
  await until('every event came', () => received().length >= revisions.length || undefined);
  expect(received()).toEqual(revisions);
}

function isDeliveredTogether({ frames }: RawClient, count: number, key: string): boolean {
  return frames.some(
    (frame) =>
      frame.kind === 'watch-events' &&
      frame.requests.length === count &&
      frame.events.some((event) => event.key === key),
  );
}

test('a client that requests much but reads nothing is disconnected', async () => {
  await using cluster = await InProcessCluster.start(1, {
    bufferedBytesLow: 1_000_000,
    bufferedBytesMax: 2_000_000,
  });
  await cluster.leader();
  const client = await cluster.client(1);
  const session = await TestSession.open(client);
  await session.put('big', VALUE);
  const greedy = await RawClient.open(cluster.address(1));
  greedy.socket.pause();
  for (let at = 0; at < 2_000 && greedy.socket.readyState === greedy.socket.OPEN; at++) {
    greedy.send({
      kind: 'query',
      request: at,
      machine: 'kv',
      consistency: 'stale',
      body: { kind: 'get', key: 'big' },
    });
  }
  await until('the node has cut it', () => cluster.logged('client refused').length > 0 || undefined);
  expect(cluster.logged('client refused')[0]).toMatchObject({ code: 'TOO_BUSY' });
  expect(await get(client, 'big')).toMatchObject({ kind: 'result' });
  greedy.close();
});

test('an idle client gets heartbeats, and is disconnected if it sends nothing', async () => {
  await using cluster = await InProcessCluster.start(1, { receiptMs: 50, clientPingMs: 100, idleMs: 1_000 });
  const [alive, dead] = [await cluster.client(1), await cluster.client(1)];
  let signs = 0;
  alive.socket.on('pong', () => signs++);
  dead.socket.pause();
  await until('the dead one is closed', () => cluster.logged('client refused').length > 0 || undefined);
  expect(cluster.logged('client refused')).toMatchObject([{ code: 'TIMEOUT' }]);
  await until('signs of life', () => signs > 10 || undefined);
  expect(alive.closed).toBeUndefined();
  alive.send({ kind: 'ping' });
  await alive.next('pong');
});

test('stalled clients are disconnected when they use too much memory together', async () => {
  await using cluster = await InProcessCluster.start(1, {
    receiptMs: 50,
    stallMs: 500,
    bufferedBytesTotalLow: 1_000_000,
  });
  await cluster.leader();
  const writer = await cluster.client(1);
  const session = await TestSession.open(writer);
  await session.put('big', 'v'.repeat(1_000_000));
  const hung = await Promise.all(Array.from({ length: 4 }, () => RawClient.open(cluster.address(1))));
  const body = { kind: 'get', key: 'big' };
  for (const client of hung) {
    client.socket.pause();
    for (let request = 0; request < 16; request++)
      client.send({ kind: 'query', request, machine: 'kv', consistency: 'stale', body });
  }
  await until('one gives way', () => cluster.logged('client refused').length > 0 || undefined);
  expect(cluster.logged('client refused')[0]).toMatchObject({ code: 'TOO_BUSY' });
  expect(await get(writer, 'big')).toMatchObject({ kind: 'result' });
  for (const client of hung) client.close();
});
