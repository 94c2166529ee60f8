/**
 * How calls, reads from a chosen node and status probes reach a node. The client's only endpoint leads to node 1, and
 * it learns the address of node 2, which is the leader.
 */

import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { pipeline } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import type { Client } from '../../../src/client/client.ts';
import type { ErrorCode, StoreError } from '../../../src/lib/base/errors.ts';
import { MEMBER_HEADER, RELAY_HEADER } from '../../../src/wire/wire-limits.ts';
import { VanishingInstance } from '../../service/vanishing-instance.ts';
import { TIMEOUT_MS, until } from '../../support/until.ts';
import { clientOf, refusingEndpoint } from '../fixture.ts';
import { ScriptedCluster } from '../scripted-cluster.ts';

const CALLERS = ['call', 'read', 'status'] as const;
/** Longer than a test may take. */
const HOUR_MS = 3_600_000;
const SHORT_MS = 1_000;

type Caller = (typeof CALLERS)[number];
/** What happens to a connection. */
type Route = 'works' | 'is closed' | 'is denied';
/** Node 2 serves the request, or the request fails at once, or it is retried until its deadline. */
type Outcome = 'served' | ErrorCode | `${ErrorCode} at the deadline`;

interface Routes {
  /** The address of node 2. */
  readonly direct: Route | 'is refused' | 'is dropped' | 'leads to another cluster' | 'leads to node 1';
  /** A connection to node 2 through node 1. */
  readonly relay: Route;
  /** A connection to node 1 itself; by default it works. */
  readonly endpoint?: Route;
}

const SERVED = { call: 'served', read: 'served', status: 'served' } as const;
const LATE = 'UNREACHABLE at the deadline';

const CASES: readonly (Routes & Readonly<Record<Caller, Outcome>>)[] = [
  { direct: 'works', relay: 'is closed', ...SERVED },
  { direct: 'is refused', relay: 'works', ...SERVED },
  { direct: 'is closed', relay: 'works', ...SERVED },
  { direct: 'is dropped', relay: 'works', ...SERVED },
  { direct: 'is refused', relay: 'is closed', call: LATE, read: LATE, status: 'UNREACHABLE' },
  { direct: 'leads to another cluster', relay: 'works', ...SERVED },
  { direct: 'leads to another cluster', relay: 'is closed', call: LATE, read: LATE, status: 'UNREACHABLE' },
  // A client that node 1 accepts keeps its calls, since another node may be elected.
  { direct: 'is denied', relay: 'works', call: 'DENIED at the deadline', read: 'DENIED', status: 'DENIED' },
  // The denial may come from node 1, so a probe must not report it for node 2.
  { direct: 'is refused', relay: 'is denied', call: LATE, read: 'DENIED', status: 'UNREACHABLE' },
  {
    endpoint: 'is denied',
    direct: 'works',
    relay: 'works',
    call: 'DENIED',
    read: 'DENIED',
    status: 'DENIED',
  },
];

const ROWS = CASES.flatMap(({ call, read, status, ...routes }) =>
  CALLERS.map((caller) => ({
    caller,
    endpoint: 'works' as Route,
    ...routes,
    outcome: { call, read, status }[caller],
  })),
);

test.for(ROWS)(
  '$caller: the endpoint $endpoint, the address $direct, the relay $relay: $outcome',
  async ({ caller, outcome, ...routes }) => {
    const { request } = await setUp(routes);
    const [code, isLate] = [outcome.split(' ')[0], outcome.endsWith('deadline')];
    if (!isLate) return expect(await request(caller, HOUR_MS)).toBe(code);
    // The deadline's error names the cause only once the client has tried the address.
    await until(outcome, async () => (await request(caller, SHORT_MS)) === code);
  },
);

test('a read asks for a relay if another member responds at the address of its node', async () => {
  const { request } = await setUp({ direct: 'leads to node 1', relay: 'works' });
  expect(await request('read', HOUR_MS)).toBe('served');
});

test.for(['call', 'read'] as const)(
  'a %s asks for a relay again while its dial is dropped',
  async (caller) => {
    const { request, relay } = await setUp({ direct: 'is dropped', relay: 'is closed' });
    const outcome = request(caller, HOUR_MS);
    await until('a failed relay', () => relay.requests > 0);
    relay.route = 'works';
    expect(await outcome).toBe('served');
  },
);

async function setUp({ direct, relay: route, endpoint: plain = 'works' }: Routes) {
  const cluster = await startCluster('test');
  cluster.leader = 2;
  const relay = { route, requests: 0 };
  const endpoint = await listen((socket, head) => {
    const isRelayed = head.includes(RELAY_HEADER) || head.includes(MEMBER_HEADER);
    if (isRelayed) relay.requests++;
    follow(isRelayed ? relay.route : plain, socket, cluster.node(isRelayed ? 2 : 1).address);
  });
  const address = await addressThat(direct, cluster);
  cluster.advertised = [endpoint, address];
  // No handshake times out, so a dropped dial must not delay the relay.
  const client = clientOf([endpoint], { handshakeTimeoutMs: HOUR_MS, onConnection: () => undefined });
  const requests: Record<Caller, (timeoutMs: number) => Promise<unknown>> = {
    call: (timeoutMs) => client.kv.get('a', { timeoutMs }),
    read: (timeoutMs) => client.kv.get('a', { from: 2, timeoutMs }),
    status: (timeoutMs) => probeLearned(client, endpoint, address, timeoutMs),
  };
  const isServed = (): boolean =>
    cluster.seen.some(({ node, frame }) => node === 2 && ['query', 'status-request'].includes(frame.kind));
  const request = (caller: Caller, timeoutMs: number): Promise<string> =>
    requests[caller](timeoutMs).then(
      () => (isServed() ? 'served' : 'served by another node'),
      ({ code }: StoreError) => code,
    );
  return { request, relay };
}

async function probeLearned(
  client: Client,
  endpoint: string,
  address: string,
  timeoutMs: number,
): Promise<void> {
  await client.status(endpoint, { timeoutMs: TIMEOUT_MS });
  await client.status(address, { timeoutMs });
}

async function startCluster(clusterId: string): Promise<ScriptedCluster> {
  const cluster = await ScriptedCluster.start(2);
  onTestFinished(() => cluster.close());
  cluster.clusterId = clusterId;
  return cluster;
}

async function addressThat(direct: Routes['direct'], cluster: ScriptedCluster): Promise<string> {
  if (direct === 'is refused') return refusingEndpoint();
  if (direct === 'leads to another cluster') return (await startCluster('other')).node(2).address;
  if (direct === 'leads to node 1') return cluster.node(1).address;
  if (direct !== 'is dropped') return listen((socket) => follow(direct, socket, cluster.node(2).address));
  const host = new VanishingInstance();
  const port = await host.start();
  await host.vanish();
  return `127.0.0.1:${port}`;
}

/** Starts a server that hands over each connection once its request has arrived. Returns the server's address. */
async function listen(onRequest: (socket: Socket, head: Buffer) => void): Promise<string> {
  const server = createServer((socket) =>
    socket
      .on('error', () => undefined)
      .once('data', (head: Buffer) => {
        socket.pause().unshift(head);
        onRequest(socket, head);
      }),
  );
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

function follow(route: Route, socket: Socket, address: string): void {
  const denial = JSON.stringify({ error: { code: 'DENIED', message: 'the token is unknown' } });
  if (route === 'is closed') socket.destroy();
  else if (route === 'is denied')
    socket.resume().end(`HTTP/1.1 401 Unauthorized\r\ncontent-length: ${denial.length}\r\n\r\n${denial}`);
  else pipeline(socket, connect(Number(address.split(':')[1]), '127.0.0.1'), socket, () => undefined);
}
