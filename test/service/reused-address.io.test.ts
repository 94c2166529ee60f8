/** A server that has inherited another service's address refuses that service's requests, and callers retry them. */

import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { type IncomingMessage, request as sendRequest, type Server } from 'node:http';
import { createServer as createHttp2Server } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { promisify } from 'node:util';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { type Client, connect } from '../../src/client/client.ts';
import { MISDIRECTED_FIELD, TARGET_FIELD } from '../../src/http/target-field.ts';
import {
  join,
  type JoinedServer,
  type JoinOptions,
  RemoteService,
  type Service,
} from '../../src/service/join.ts';
import { AdvertisedAddress } from '../../src/service/registry/advertised-address.ts';
import { startGateway } from '../apps/gateway/proxy/gateway-fixture.ts';
import { InProcessCluster } from '../node/in-process-cluster.ts';
import { cases } from '../support/cases.ts';
import { listen, urlOf } from './fixture.ts';
import { clientOf, startEcho } from './grpc-fixture.ts';

const PACKAGE = new URL('../../dist/package/service.js', import.meta.url);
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
async function leaveRegistration(service: string, { name, place }: Service): Promise<void> {
  const [model] = [...(await client.registry.lookup(service)), ...(await client.registry.lookup(name))];
  const { meta } = model!;
  await client.registry.registerOnce({ service, ...place, meta, ttlMs: HOUR_MS });
}

function addressOf(server: Server): string {
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Starts a reverse proxy that passes on all headers, in both directions. */
function startProxy(to: Server, onRequest?: () => void): Promise<Server> {
  return listen((request, response) => {
    onRequest?.();
    const { method, headers } = request;
    const onward = sendRequest(`http://${addressOf(to)}`, { method, headers }, (reply) =>
      reply.pipe(response.writeHead(reply.statusCode!, reply.headers)),
    );
    request.pipe(onward);
  });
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
  const property = fc.property(names, fc.boolean(), async (drawn, isJoinedTwice) => {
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
  expect(response.resume()).toMatchObject({
    statusCode: 421,
    headers: { [MISDIRECTED_FIELD]: `gone/${url.host}` },
  });
});

test.for(['join', 'a plain registration'])(
  'a handler of %s that passes its headers to a service behind the same ingress runs once',
  async (kind) => {
    let runs = 0;
    const users = await listen((_, response) => response.end('users'));
    const web = await startProxy(users, () => runs++);
    const address = addressOf(await startProxy(web));
    const service = `web of ${kind}`;
    const { place } = await joinServer(users, { service: 'users', address });
    const meta = { keepAliveMs: '75000', tells: 'requests figures' };
    if (kind !== 'join') await client.registry.registerOnce({ service, ...place, meta, ttlMs: HOUR_MS });
    else await joinServer(web, { service, address });
    expect(await (await callerOf(service).fetch('/', POST)).text()).toBe('users');
    expect(runs).toBe(1);
  },
);

test.for(['http1', 'h2'] as const)(
  'no view of the %s headers shows a handler the target',
  async (protocol) => {
    const service = `hidden-${protocol}`;
    const server =
      protocol === 'http1'
        ? await listen(({ headers, rawHeaders, headersDistinct }, response) =>
            response.end(JSON.stringify([headers, rawHeaders, headersDistinct])),
          )
        : createHttp2Server(({ headers, rawHeaders }, response) =>
            response.end(JSON.stringify([headers, rawHeaders])),
          ).listen(0, '127.0.0.1');
    await joinServer(server, { service, protocol });
    const { url } = await startGateway({ services: { [service]: [] } }, { client });
    const response = await fetch(`${url}/${service}`);
    expect(response.status).toBe(200);
    expect(await response.text()).not.toContain(`${service}/127.0.0.1`);
  },
);

test('a refusal of another target that a handler relays is an ordinary response', async () => {
  let runs = 0;
  const server = await listen((_, response) => {
    runs++;
    response.writeHead(421, { [MISDIRECTED_FIELD]: 'other/127.0.0.1:1' }).end();
  });
  await joinServer(server, { service: 'relay' });
  const { url } = await startGateway({ services: { relay: [] } }, { client });
  // Unlike `fetch`, which repeats a request after any 421, this client sends it once.
  const request = sendRequest(`${url}/relay`, { method: 'POST', agent: false });
  const [response] = (await once(request.end('x'), 'response')) as [IncomingMessage];
  expect([response.resume().statusCode, runs]).toEqual([421, 1]);
  expect((await callerOf('relay').fetch('/', POST)).status).toBe(421);
});

test.for([true, false])(
  'a proxy whose address another service advertises, with sharesAddress: %s',
  async (sharesAddress) => {
    const warnings: string[] = [];
    const onWarning = ({ code, message }: NodeJS.ErrnoException): void => {
      if (code === 'KVORUM_MISDIRECTED') warnings.push(message);
    };
    process.on('warning', onWarning);
    onTestFinished(() => void process.off('warning', onWarning));
    const service = `api-${sharesAddress}`;
    const api = await listen((_, response) => response.end('api'));
    const edge = await startProxy(api);
    await joinServer(edge, { service: 'edge', ...(sharesAddress && { sharesAddress }) });
    await joinServer(api, { service, address: addressOf(edge) });
    const remote = callerOf(service);
    const results = await resultsOf(() => remote.fetch('/').catch(() => 'refused'));
    expect(results).toEqual([sharesAddress ? 'api' : 'refused']);
    expect(warnings).toEqual(sharesAddress ? [] : [expect.stringContaining('sharesAddress: true')]);
  },
);

test('a worker of node:cluster accepts only the services of its own primary', async () => {
  const script = `import { createServer } from 'node:http';
    import { join } from ${JSON.stringify(PACKAGE)};
    const server = createServer((_, response) => response.end()).listen(0, '127.0.0.1');
    const service = await join(server, { store: ${JSON.stringify(cluster.endpoints)}, service: 'worker', noticeMs: 1 });
    const [{ meta }] = await service.client.registry.lookup('worker');
    const host = '127.0.0.1:' + service.place.port;
    for (const name of ['cart/' + meta.primaryProcess, 'cart/0123', 'cart', 'worker/0123']) {
      const { status } = await fetch('http://' + host, { headers: { '${TARGET_FIELD}': name + '/' + host } });
      console.log(String(status));
    }
    await service.close();
    process.exit();`;
  const primary = `import cluster from 'node:cluster';
    cluster.setupPrimary({ exec: 'worker', execArgv: ['--input-type=module', '--eval', process.argv[1]] });
    cluster.fork();`;
  const exited = promisify(execFile)(process.execPath, ['--input-type=module', '--eval', primary, script]);
  onTestFinished(() => void exited.child.kill());
  expect((await exited).stdout).toBe('200\n421\n421\n200\n');
});

test('a server refuses another service while it looks up its own address', async () => {
  const server = await listen((_, response) => response.end());
  const host = addressOf(server);
  let resolve!: () => void;
  const found = new Promise<void>((done) => (resolve = done));
  const { refresh } = AdvertisedAddress.prototype;
  const slow = vi.spyOn(AdvertisedAddress.prototype, 'refresh').mockImplementationOnce(async function (
    this: AdvertisedAddress,
  ) {
    await found;
    return refresh.call(this);
  });
  onTestFinished(() => slow.mockRestore());
  const joining = joinServer(server, { service: 'slow' });
  const statusOf = async (name: string): Promise<number> =>
    (await fetch(`http://${host}`, { headers: { [TARGET_FIELD]: `${name}/${host}` } })).status;
  expect([await statusOf('crashed'), await statusOf('slow')]).toEqual([421, 200]);
  resolve();
  await joining;
});

test("an application's own 421 runs its handler once", async () => {
  let runs = 0;
  const server = await listen((_, response) => response.writeHead(421, { runs: ++runs }).end('own'));
  await joinServer(server, { service: 'own-421' });
  const response = await callerOf('own-421').fetch('/', POST);
  expect([response.status, response.headers.get('runs'), await response.text()]).toEqual([421, '1', 'own']);
});

test('only an idempotent call is repeated at the address of a worker that has died', async () => {
  const seen = new Set<string | undefined>();
  const server = await listen(({ url, socket }, response) =>
    seen.has(url) ? response.end() : seen.add(url) && socket.destroy(),
  );
  for (const id of ['one', 'two']) await joinServer(server, { service: 'workers', id });
  const workers = callerOf('workers');
  expect((await workers.fetch('/get')).status).toBe(200);
  await expect(workers.fetch('/post', POST)).rejects.toMatchObject({ code: 'UNREACHABLE' });
});
