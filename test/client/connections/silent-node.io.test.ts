/** A client looks beyond a node that falls silent without closing its connections. */

import { expect, onTestFinished, test } from 'vitest';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { FaultNetwork } from '../../stress/faults/fault-network.ts';
import { freePorts } from '../../support/free-ports.ts';
import { StoppedClock } from '../../support/stopped-clock.ts';
import { until } from '../../support/until.ts';
import { clientOf, setUp, take } from '../fixture.ts';
import { runPrograms } from '../load/load-program.ts';
import { startProxiedCluster } from '../proxied-cluster.ts';
import type { ScriptedCluster } from '../scripted-cluster.ts';

const HOUR_MS = 3_600_000;
/** With these options, no timeout drops a link, and only a waiting call causes a ping. */
const PATIENT = { silenceMaxMs: HOUR_MS, pingIntervalMs: HOUR_MS, handshakeTimeoutMs: HOUR_MS };
const STALE = { consistency: 'stale' } as const;

/** Returns how many frames of a kind each node has received. */
function received({ nodes, seen }: ScriptedCluster, kind: string): readonly number[] {
  return nodes.map(({ id }) => seen.filter(({ node, frame }) => node === id && frame.kind === kind).length);
}

async function untilAllAreContacted(cluster: ScriptedCluster, clients = 1): Promise<void> {
  await until('a hello at every node', () => received(cluster, 'hello').every((count) => count >= clients));
}

/** Returns after another client has noticed that the leader is silent, so that earlier clients have had that time too. */
async function outlastDetection(): Promise<void> {
  const { cluster, client } = await setUp(2, PATIENT);
  for (const id of [1, 2]) {
    await client.ready();
    for (const node of cluster.nodes) node.silent = node.id === id;
    cluster.leader = 3 - id;
    await client.kv.get('a');
  }
}

test('calls, watches and lease renewals leave a paused leader, and each write applies once', async () => {
  const { cluster, endpoints, pause } = await startProxiedCluster();
  const [writer, holder] = [clientOf(endpoints, PATIENT), clientOf(endpoints, PATIENT)];
  const watcher = clientOf(endpoints, { ...PATIENT, pingIntervalMs: 750 });
  const watch = watcher.watch({ key: 'a', fromRevision: (await writer.kv.put('a', '1')).revision });
  await take(watch, 1);
  const lease = await holder.leases.grant({ ttlMs: HOUR_MS });
  const resume = pause(await cluster.leader());
  expect(await writer.kv.put('a', '2')).toMatchObject({ version: 2 });
  expect((await watch.next()).value?.text()).toBe('2');
  expect(await holder.leases.keepAlive(lease.id)).toBe(HOUR_MS);
  resume();
  expect(await writer.kv.put('a', '3')).toMatchObject({ version: 3 });
  expect((await watch.next()).value?.text()).toBe('3');
});

test.for([0, 5_000])(
  'automatic renewals leave a paused leader in time, if the other nodes refuse connections for %i ms',
  async (refusedUntilMs) => {
    const [result] = await runPrograms([
      {
        seed: 1,
        latencyMs: 1,
        options: PATIENT,
        parts: [{ shape: 'burst', count: 1, atMs: 30_000 }],
        pauses: [{ of: 'leader', atMs: 0, forMs: HOUR_MS }],
        refusedUntilMs,
      },
    ]);
    expect(result).toMatchObject({ lost: [], outcomes: [[{ code: 'ok' }]] });
  },
);

test.for([400, 800, 2_000])(
  'on the virtual clock, a silent leader delays a write by one election timeout of %i ms',
  async (electionMs) => {
    const results = await runPrograms(
      [1, 2, 3, 4].map((seed) => ({
        seed,
        latencyMs: 1,
        electionMs,
        options: PATIENT,
        parts: [{ shape: 'burst', count: 1, atMs: 1_001 }],
        pauses: [{ of: 'leader', atMs: 1_000, forMs: HOUR_MS }],
      })),
    );
    for (const { code, startMs, endMs } of results.flatMap(({ outcomes }) => outcomes.flat())) {
      expect(code).toBe('ok');
      expect(endMs - startMs).toBeLessThan(electionMs + 100);
    }
  },
);

test('a write that a silent leader has applied is not applied again by its successor', async () => {
  const { cluster, client } = await setUp(3, PATIENT);
  await client.kv.put('a', '1');
  cluster.node(1).silent = true;
  const put = client.kv.put('a', '2');
  await until('the write', () => cluster.version('a') === 2);
  cluster.leader = 2;
  expect(await put).toMatchObject({ version: 2 });
});

test('1,000 clients of a paused leader open one connection to each other node, and keep only one', async () => {
  const count = 1_000;
  const { cluster } = await setUp(3);
  const clients = [];
  while (clients.length < count) {
    const client = clientOf([cluster.node(1).address], PATIENT);
    await client.ready();
    clients.push(client);
  }
  cluster.node(1).silent = true;
  cluster.leader = undefined;
  const puts = clients.map(({ kv }) => kv.put('a', '1', { timeoutMs: HOUR_MS }));
  await untilAllAreContacted(cluster, count);
  await outlastDetection();
  expect(cluster.node(1).connections).toBe(count);
  // However long the new leader takes for them all, it must not look silent too.
  using _clock = StoppedClock.ofClients();
  cluster.leader = 3;
  await Promise.all(puts);
  expect(cluster.version('a')).toBe(count);
  expect(received(cluster, 'hello')).toEqual([count, count, count]);
  await until(
    'the other links to close',
    () => cluster.node(1).connections + cluster.node(2).connections === 0,
  );
});

test('a client keeps a silent leader that the others still follow, and asks them only once', async () => {
  const { cluster } = await setUp(3);
  const client = clientOf([cluster.node(1).address], PATIENT);
  await client.ready();
  for (let pauses = 0; pauses < 2; pauses++) {
    cluster.node(1).silent = true;
    client.kv.get('a').catch(() => undefined);
    await Promise.all([untilAllAreContacted(cluster), outlastDetection()]);
    cluster.node(1).silent = false;
    await client.kv.put('a', '1');
  }
  expect(received(cluster, 'hello')).toEqual([1, 1, 1]);
  expect(received(cluster, 'query')).toEqual([2, 0, 0]);
});

test('a round trip that is longer than the election timeout is no silence', async () => {
  const { cluster } = await setUp(3);
  cluster.electionMs = 200;
  const network = new FaultNetwork(new SeededRandom(1));
  onTestFinished(() => network.close());
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  await network.add({ id: 1, address, listen: cluster.node(1).address });
  network.inject([['client', 1]], { delayMs: 150 });
  cluster.advertised = [address, ...cluster.endpoints.slice(1)];
  const client = clientOf([address], PATIENT);
  await client.ready();
  await client.kv.put('a', '1');
  expect(received(cluster, 'hello')).toEqual([1, 0, 0]);
});

test('an idle client sends nothing', async () => {
  const { cluster } = await setUp(3);
  await clientOf([cluster.node(1).address], PATIENT).kv.put('a', '1');
  cluster.seen.length = 0;
  await outlastDetection();
  expect(cluster.seen).toEqual([]);
});

test('a slow request starts no search while its node responds to pings, but does afterwards', async () => {
  const { cluster } = await setUp(3);
  cluster.fault = ({ kind }, node) => (kind === 'query' && node === 1 ? 'ignore' : undefined);
  const get = clientOf([cluster.node(1).address], PATIENT).kv.get('a');
  await until('four pings', () => received(cluster, 'ping')[0]! >= 4);
  expect(received(cluster, 'hello')).toEqual([1, 0, 0]);
  cluster.node(1).silent = true;
  cluster.leader = 2;
  expect(await get).toBeUndefined();
});

test('after a crash a client connects to all other nodes at once, and needs no backoff or new connection', async () => {
  const { cluster } = await setUp(5);
  const client = clientOf([cluster.node(1).address], { ...PATIENT, backoffMinMs: HOUR_MS });
  await client.kv.put('a', '1');
  cluster.leader = undefined;
  await cluster.node(1).stop();
  const put = client.kv.put('a', '2');
  await untilAllAreContacted(cluster);
  cluster.leader = 5;
  await put;
  expect(received(cluster, 'hello')).toEqual([1, 1, 1, 1, 1]);
});

test('behind mapped ports, a client leaves a silent leader through its configured endpoints', async () => {
  const { cluster, client } = await setUp(3, { ...PATIENT, resolve: () => Promise.resolve([]) });
  cluster.advertised = cluster.nodes.map(({ id }) => `node-${id}.invalid:7401`);
  await client.ready();
  cluster.node(1).silent = true;
  cluster.leader = 3;
  expect(await client.kv.put('a', '1')).toMatchObject({ version: 1 });
});

test('reads from any node leave each silent follower, in the end for the leader', async () => {
  const { cluster, client } = await setUp(3, PATIENT);
  await client.ready();
  const served = [];
  while (served.at(-1) !== 1) {
    await client.kv.get('a', { ...STALE, from: 'any' });
    const { node } = cluster.seen.findLast(({ frame }) => frame.kind === 'query')!;
    served.push(node);
    cluster.node(node).silent = true;
  }
  expect(served[0]).not.toBe(1);
});

test('a read from a given node never moves', async () => {
  const { cluster } = await setUp(3);
  const client = clientOf([cluster.node(1).address], PATIENT);
  await client.kv.get('a', { ...STALE, from: 2 });
  const hellos = received(cluster, 'hello');
  cluster.node(2).silent = true;
  client.kv.get('a', { ...STALE, from: 2 }).catch(() => undefined);
  await outlastDetection();
  expect(received(cluster, 'hello')).toEqual(hellos);
  expect(received(cluster, 'query')).toEqual([0, 2, 0]);
});

test.for(['any', 'nearest'] as const)(
  'a query from %s that stalls its node moves only once',
  async (from) => {
    const { cluster, client } = await setUp(3, PATIENT);
    await client.ready();
    let queries = 0;
    cluster.fault = ({ kind }, node) => {
      if (kind !== 'query') return undefined;
      queries++;
      for (const other of cluster.nodes) other.silent = other.id === node;
      return 'ignore';
    };
    client.kv.get('a', { ...STALE, from }).catch(() => undefined);
    await until('the second attempt', () => queries >= 2);
    await outlastDetection();
    expect(queries).toBe(2);
  },
);

test('a client does not move to a silent follower for the leader that it once reported', async () => {
  const { cluster } = await setUp(3);
  const connected: string[] = [];
  const client = clientOf([cluster.node(1).address], {
    ...PATIENT,
    pingIntervalMs: 50,
    onConnection: ({ kind, endpoint }) => {
      if (kind === 'connected') connected.push(endpoint);
    },
  });
  await client.ready();
  cluster.node(1).silent = true;
  await untilAllAreContacted(cluster);
  cluster.node(2).silent = true;
  cluster.leader = undefined;
  await outlastDetection();
  await cluster.node(1).stop();
  await until('another node', () => connected.length > 1);
  expect(connected.slice(1)).toEqual([cluster.node(3).address]);
});
