import { connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import * as fc from 'fast-check';
import { expect, test, onTestFinished } from 'vitest';
import type { StoreError } from '../../../src/lib/base/errors.ts';
import { PROTOCOL_VERSION, PROTOCOL_VERSION_MIN } from '../../../src/lib/base/version.ts';
import { CALLER_ADDRESS_HEADER } from '../../../src/wire/wire-limits.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { proxiedCluster } from '../../node/proxied-cluster.ts';
import { cases } from '../../support/cases.ts';
import { freePorts } from '../../support/free-ports.ts';
import { until } from '../../support/until.ts';
import { clientOf, setUp } from '../fixture.ts';
import { IDS, startProxiedCluster } from '../proxied-cluster.ts';

const HOUR_MS = 3_600_000;
const QUIET = { onConnection: () => undefined };

test('after a wipe under the same name, watches end and mirrors reload', async () => {
  const { cluster, network, listen, start } = await proxiedCluster(1);
  await start(1);
  const client = clientOf([cluster.address(1)], QUIET);
  const mirror = client.mirror('', { decode: (entry) => entry.text() });
  const ended = client
    .watch({ key: 'later' })
    .next()
    .catch((error: unknown) => error);
  for (const key of ['kept', 'removed']) await client.kv.put(key, 'old');
  await until('the keys', () => mirror.size === 2 && client.clusterNumber !== undefined);
  const heal = network.inject([['client', 1]], { cut: true });
  await cluster.stop(1);
  cluster.directories.clear();
  await start(1);
  const { kv } = clientOf(listen);
  for (const key of ['kept', 'later', 'later', 'later', 'later']) await kv.put(key, 'new');
  heal();
  expect(await ended).toMatchObject({ code: 'REVISION_FUTURE' });
  await until('the reload', () => mirror.has('later'));
  expect(Object.fromEntries(mirror)).toEqual({ kept: 'new', later: 'new' });
});

test("a client learns its cluster's number after the handshake, and neither a version switch nor a restart is a wipe", async () => {
  await using cluster = await InProcessCluster.create(3);
  for (const id of IDS) await cluster.startNode(id, { protocol: PROTOCOL_VERSION_MIN });
  await cluster.leader();
  const client = clientOf([cluster.address(1)], QUIET);
  await until(
    'the older version',
    () => cluster.nodes.get(1)?.status().clusterVersion === PROTOCOL_VERSION_MIN,
  );
  const next = client.watch({ key: 'a' }).next();
  await client.kv.put('b', '1');
  const clusterNumber = await until('the number', () => client.clusterNumber);
  for (const id of IDS) {
    await cluster.stop(id);
    await cluster.startNode(id);
  }
  await until('the switch', () =>
    IDS.every((id) => cluster.nodes.get(id)?.status().clusterVersion === PROTOCOL_VERSION),
  );
  expect(client.clusterNumber).toBe(clusterNumber);
  expect(await client.status(cluster.address(await cluster.leader()))).toMatchObject({
    clusterVersion: PROTOCOL_VERSION,
    counts: { clusterNumber: client.clusterNumber },
  });
  for (const id of IDS) await cluster.stop(id);
  for (const id of IDS) await cluster.startNode(id);
  await client.kv.put('a', '1');
  expect((await next).value?.text()).toBe('1');
});

test('with failFastAfterMs, new calls fail without effect in an outage, and earlier ones complete afterwards', async () => {
  const { cluster, client } = await setUp(1, {
    ...QUIET,
    failFastAfterMs: 1,
    timeoutMs: HOUR_MS,
    backoffMaxMs: 20,
  });
  await client.ready();
  let round = 0;
  const property = fc.property(
    fc.constantFrom('NO_LEADER', 'UNREACHABLE'),
    fc.nat(5),
    async (code, count) => {
      const key = `key${round++}`;
      cluster.leader = undefined;
      const early = Array.from({ length: count + 1 }, () => client.kv.put(key, 'early'));
      if (code === 'UNREACHABLE') await cluster.node(1).stop();
      await until('the outage', () =>
        client.kv.get(key, { timeoutMs: 20 }).then(
          () => false,
          (error: StoreError) => error.code === code && error.message.includes('failFastAfterMs'),
        ),
      );
      await expect(client.kv.put(key, 'late')).rejects.toMatchObject({ code, outcome: 'not-applied' });
      const patient = client.kv.get(key, { timeoutMs: Infinity });
      if (code === 'UNREACHABLE') await cluster.node(1).restart();
      else await client.kv.get(key, { consistency: 'stale' });
      cluster.leader = 1;
      await Promise.all([...early, patient]);
      expect((await client.kv.get(key))?.version).toBe(early.length);
    },
  );
  await fc.assert(property, { numRuns: cases(18) });
});

test('failFastAfterMs also fails puts at a node without a leader that has offered batches', async () => {
  await using cluster = await InProcessCluster.start(3);
  const leader = await cluster.leader();
  const client = clientOf([cluster.address(leader)], { ...QUIET, failFastAfterMs: 1, timeoutMs: 5_000 });
  await client.kv.put('a', '');
  for (const id of [1, 2, 3]) if (id !== leader) await cluster.stop(id);
  await until('the outage', () => failsFast(client.kv.get('a', { timeoutMs: 20 })));
  await client.kv.get('a', { consistency: 'stale' });
  expect(await Promise.all(['a', 'b'].map((key) => failsFast(client.kv.put(key, ''))))).toEqual([true, true]);
});

function failsFast(call: Promise<unknown>): Promise<boolean> {
  return call.then(
    () => false,
    (error: StoreError) => error.message.includes('failFastAfterMs'),
  );
}

/** Proxies an address to a port. Clients that no node relays get no byte until the returned function is called. */
function holdDirectClients(address: string, port: number): () => void {
  const resumed = new AbortController();
  const proxy = createServer((near) =>
    near
      .on('error', () => undefined)
      .once('data', (head) => {
        near.pause().unshift(head);
        const forward = (): void => {
          if (!near.destroyed) pipeline(near, connect(port, '127.0.0.1'), near, () => undefined);
        };
        const isDirect = head.includes('GET /client') && !head.includes(CALLER_ADDRESS_HEADER);
        if (isDirect && !resumed.signal.aborted) resumed.signal.addEventListener('abort', forward);
        else forward();
      }),
  ).listen(Number(address.split(':')[1]), '127.0.0.1');
  onTestFinished(() => void proxy.close());
  return () => resumed.abort();
}

test('a slow handshake with the new leader causes no relay, but a silent one does', async () => {
  await using cluster = await InProcessCluster.create(2);
  const [port = 0] = await freePorts(1);
  const resume = holdDirectClients(cluster.address(2), port);
  await Promise.all([
    cluster.startNode(1, { tickMs: 50 }),
    cluster.startNode(2, { tickMs: 50, listen: `127.0.0.1:${port}` }),
  ]);
  const { leader } = clientOf([cluster.address(1), `127.0.0.1:${port}`]);
  await leader.transfer(1);
  const routes = { patient: '', hasty: '' };
  const open = (name: keyof typeof routes, handshakeTimeoutMs: number) =>
    clientOf([cluster.address(1)], {
      handshakeTimeoutMs,
      onConnection: (event) => {
        if (event.kind === 'connected' && event.leader) routes[name] = event.endpoint;
      },
    });
  const [patient, hasty] = [open('patient', HOUR_MS), open('hasty', 1_500)];
  await Promise.all([patient.ready(), hasty.ready()]);
  await leader.transfer(2);
  const written = patient.kv.put('a', '1');
  await hasty.kv.put('a', '2');
  resume();
  await written;
  expect(routes).toEqual({ patient: cluster.address(2), hasty: cluster.address(1) });
});

test('after an outage, a client does not hedge a slow handshake', async () => {
  const { cluster, network, endpoints } = await startProxiedCluster();
  let failures = 0;
  const client = clientOf(endpoints, {
    handshakeTimeoutMs: HOUR_MS,
    onConnection: ({ kind }) => {
      if (kind === 'unreachable') failures++;
    },
  });
  const links = IDS.map((id) => ['client', id] as const);
  await cluster.leader();
  const heal = network.inject(links, { cut: true });
  const ready = client.ready();
  await until('a failed round', () => failures > 2 * IDS.length);
  const resume = network.inject(links, { stalled: true });
  heal();
  await until('a dial', () => network.counts.stalls > 0);
  // This call outlasts the hedging delay several times.
  await expect(client.kv.get('a', { timeoutMs: 1_000 })).rejects.toMatchObject({ code: 'UNREACHABLE' });
  expect(network.counts.stalls).toBe(1);
  resume();
  await ready;
});
