/** A server that has inherited another service's address refuses that service's requests, and callers retry them. */

import { once } from 'node:events';
import { type IncomingMessage, request as sendRequest } from 'node:http';
import { createServer as createHttp2Server } from 'node:http2';
import fc from 'fast-check';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { type Client, connect } from '../../src/client/client.ts';
import { MISDIRECTED_FIELD, TARGET_FIELD } from '../../src/http/target-field.ts';
import {
  join,
  type JoinedServer,
  type JoinOptions,
  RemoteService,
  type Service,
} from '../../src/service/join.ts';
import { startGateway } from '../apps/gateway/proxy/gateway-fixture.ts';
import { InProcessCluster } from '../node/in-process-cluster.ts';
import { cases } from '../support/cases.ts';
import { listen, urlOf } from './fixture.ts';
import { clientOf, startEcho } from './grpc-fixture.ts';

const POST = { method: 'POST', body: 'x' };
const HOUR_MS = 3_600_000;

let cluster: InProcessCluster;
let client: Client;

beforeAll(async () => {
  cluster = await InProcessCluster.start(1);
  client = connect(cluster.endpoints);
  await client.ready();
});

afterAll(async () => {
  await client.close();
  await cluster[Symbol.asyncDispose]();
});

async function joinServer(server: JoinedServer, options: JoinOptions): Promise<Service> {
  const service = await join(server, { store: client, signals: false, noticeMs: 1, ...options });
  onTestFinished(() => service.close());
  return service;
}

/** Starts an instance that responds with its service's name. */
async function startNamed(service: string, protocol: 'http1' | 'h2' = 'http1'): Promise<Service> {
  if (protocol === 'http1')
    return joinServer(await listen((_, response) => response.end(service)), { service });
  const server = createHttp2Server().listen(0, '127.0.0.1');
  server.on('session', (session) =>
    session.on('stream', (stream) => {
      stream.respond();
      stream.resume().end(service);
    }),
  );
  return joinServer(server, { service, protocol });
}

async function startGrpc(service: string): Promise<Service> {
  return joinServer((await startEcho(service)).server, { service, protocol: 'grpc' });
}

/** Registers what a crashed instance of a service would have left at a successor's address. */
async function leaveRegistration(service: string, { place }: Service): Promise<void> {
  const meta = (await client.registry.lookup(service))[0]?.meta ?? { keepAliveMs: '75000' };
  await client.registry.registerOnce({ service, ...place, meta, ttlMs: HOUR_MS });
}

function callerOf(service: string): RemoteService {
  const remote = new RemoteService(service, client.registry);
  onTestFinished(() => remote.close());
  return remote;
}

/** Returns the distinct results of enough requests to reach every instance. */
async function resultsOf(send: () => Promise<Response | string>): Promise<readonly string[]> {
  const results = new Set<string>();
  for (let count = 0; count < 12; count++) {
    const result = await send();
    results.add(typeof result === 'string' ? result : await result.text());
  }
  return [...results];
}

test.for([
  ['http1', 'http1'],
  ['http1', 'h2'],
  ['h2', 'h2'],
] as const)('POSTs for a crashed %s instance pass its %s successor', async ([before, after]) => {
  const service = `orders-${before}-${after}`;
  await startNamed(service, before);
  await leaveRegistration(service, await startNamed('billing', after));
  const { url } = await startGateway(
    { services: { [service]: [] }, service: { balance: 'round-robin' } },
    { client },
  );
  expect(await resultsOf(() => fetch(`${url}/${service}`, POST))).toEqual([service]);
  const remote = callerOf(service);
  if (before === 'http1') expect(await resultsOf(() => remote.fetch('/', POST))).toEqual([service]);
});

test('gRPC calls pass the successor, through the gateway and through connection()', async () => {
  await startGrpc('echo.Echo');
  await leaveRegistration('echo.Echo', await startGrpc('other'));
  const gateway = await startGateway(
    { services: { 'echo.Echo': [] }, service: { balance: 'round-robin' } },
    { client },
  );
  for (const { url } of [gateway, await callerOf('echo.Echo').connection()]) {
    const say = clientOf(url).ask('say');
    expect(await resultsOf(() => say('x'))).toEqual(['echo.Echo x ']);
  }
});

test('a server handles exactly the calls for its own services and for aliases', async () => {
  const names = fc.uniqueArray(fc.stringMatching(/^[!-.0-~]([ -.0-~]{0,4})$/), {
    minLength: 4,
    maxLength: 4,
  });
  let round = 0;
  const property = fc.asyncProperty(names, fc.boolean(), async (drawn, isJoinedTwice) => {
    round++;
    const [first = '', second = '', alias = '', crashed = ''] = drawn.map((name) => `${round}-${name}`);
    const server = await listen((_, response) => response.end('handled'));
    const joined = await joinServer(server, { service: isJoinedTwice ? first : [first, second] });
    if (isJoinedTwice) await joinServer(server, { service: second });
    await client.registry.registerOnce({ service: alias, ...joined.place, ttlMs: HOUR_MS });
    await leaveRegistration(crashed, joined);
    // An application may pass on the headers of a request that it has received.
    const headers = { [TARGET_FIELD]: `${crashed}/${new URL(urlOf(joined)).host}` };
    for (const name of [first, second, alias])
      expect(await (await callerOf(name).fetch('/', { ...POST, headers })).text()).toBe('handled');
    await expect(callerOf(crashed).fetch('/', POST)).rejects.toMatchObject({
      code: 'UNREACHABLE',
      message: expect.stringContaining('another service has taken over its address'),
    });
  });
  await fc.assert(property, { numRuns: cases(6) });
});

test("a target with another address is accepted, and an application's own 421 reaches the caller", async () => {
  const server = await listen((_, response) => response.writeHead(421).end('own'));
  const joined = await joinServer(server, { service: 'picky' });
  const { url } = await startGateway({ services: { picky: [] } }, { client });
  const responses = [
    await fetch(urlOf(joined), { headers: { [TARGET_FIELD]: 'front/127.0.0.1:1' } }),
    await fetch(`${url}/picky`, { headers: { [TARGET_FIELD]: `front/${new URL(urlOf(joined)).host}` } }),
    await callerOf('picky').fetch('/'),
  ];
  for (const response of responses) expect([response.status, await response.text()]).toEqual([421, 'own']);
});

test.for([
  ['upgrade', { connection: 'upgrade', upgrade: 'websocket' }],
  ['checkContinue', { expect: '100-continue' }],
] as const)('a misdirected request does not reach a listener of %s', async ([event, more]) => {
  const server = await listen(() => expect.unreachable());
  server.on(event, () => expect.unreachable());
  const url = new URL(urlOf(await joinServer(server, { service: event })));
  const request = sendRequest(url, {
    agent: false,
    headers: { ...more, [TARGET_FIELD]: `gone/${url.host}` },
  });
  const [response] = (await once(request.end(), 'response')) as [IncomingMessage];
  expect(response.resume()).toMatchObject({ statusCode: 421, headers: { [MISDIRECTED_FIELD]: '1' } });
});
