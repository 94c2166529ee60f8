/** One table of cases for both users of the forwarding core: the gateway and `service.connection()`. */

import { once } from 'node:events';
import {
  connect as openHttp2,
  constants,
  type OutgoingHttpHeaders,
  type ServerHttp2Stream,
} from 'node:http2';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { GatewayReport } from '../../src/apps/gateway/traffic/gateway-report.ts';
import { type Client, connect } from '../../src/client/client.ts';
import { readGrpcTimeout } from '../../src/http/grpc.ts';
import { type ConnectionLimits, RemoteService } from '../../src/service/calls/remote-service.ts';
import { startBySettings } from '../apps/gateway/filters/filters-fixture.ts';
import { metricsUrlOf } from '../apps/gateway/proxy/gateway-fixture.ts';
import { startHttp2 } from '../apps/gateway/proxy/http2-fixture.ts';
import { InProcessCluster } from '../node/in-process-cluster.ts';
import { until } from '../support/until.ts';

type Handler = Parameters<typeof startHttp2>[0];

interface Proxy {
  readonly url: string;
  /** Returns the status classes under which calls were recorded. */
  recorded(): Promise<readonly string[]>;
  /** Returns how many instances get calls. */
  used(): Promise<number>;
}

const GRPC = { 'content-type': 'application/grpc' };
const MESSAGE = Buffer.of(0, 0, 0, 0, 1, 120);
/** Results of `connection()` that are no status class. */
const CLASSES: Readonly<Record<string, string>> = { TIMEOUT: '5xx', UNREACHABLE: '5xx', ABORTED: '4xx' };

let cluster: InProcessCluster;
let client: Client;
let services = 0;

beforeAll(async () => {
  cluster = await InProcessCluster.start(1);
  client = connect(cluster.members.map(({ address }) => address));
  await client.ready();
});

afterAll(async () => {
  await client.close();
  await cluster[Symbol.asyncDispose]();
});

async function startGateway(urls: readonly string[], limits: ConnectionLimits = {}): Promise<Proxy> {
  const url = await startBySettings({
    routes: [{ to: 'a' }],
    services: { a: { urls, protocol: 'grpc', ...limits } },
  });
  const read = async (path: string): Promise<string> =>
    (await fetch(`${await metricsUrlOf(url)}${path}`)).text();
  return {
    url,
    recorded: async () => [...new Set((await read('/metrics')).match(/(?<=service="a",status=")\dxx/g))],
    used: async () =>
      (JSON.parse(await read('/_kvorum/gateway')) as GatewayReport).states.filter(({ isUsed }) => isUsed)
        .length,
  };
}

async function startConnection(urls: readonly string[], limits: ConnectionLimits = {}): Promise<Proxy> {
  const service = `service-${services++}`;
  for (const { port } of urls.map((url) => new URL(url)))
    await client.registry.register({ service, id: port, address: '127.0.0.1', port: Number(port) });
  const remote = new RemoteService(service, client.registry);
  onTestFinished(() => remote.close());
  const results = (): string[] => remote.durations.map(({ labels }) => String(labels?.['result']));
  return {
    url: (await remote.connection(limits)).url,
    recorded: async () => [...new Set(results().map((result) => CLASSES[result] ?? result))],
    used: async () => remote.instances.filter(({ isUsed }) => isUsed).length,
  };
}

/** Makes one call on a new connection. Returns its headers and trailers together, its body and its reset code. */
async function call({ url }: Proxy, headers: OutgoingHttpHeaders = GRPC): Promise<Record<string, unknown>> {
  const session = openHttp2(url);
  const stream = session.request({ ':method': 'POST', ':path': '/a.A/B', ...headers }).end(MESSAGE);
  const seen: Record<string, unknown> = {};
  let body = '';
  for (const event of ['response', 'trailers'])
    stream.on(event, (fields: object) => Object.assign(seen, fields));
  stream.on('data', (bytes: Buffer) => (body += bytes.toString('latin1'))).on('error', () => undefined);
  await new Promise((resolve) => stream.on('close', resolve));
  session.close();
  return { ...seen, body, reset: stream.rstCode };
}

function inHeaders(code: number): Handler {
  return (stream) => stream.respond({ ...GRPC, 'grpc-status': code }, { endStream: true });
}

function inTrailers(code: number): Handler {
  return (stream) => {
    stream.respond(GRPC, { waitForTrailers: true });
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': code })).end(MESSAGE);
  };
}

function inLastMessage(flags: number, text: string): Handler {
  return (stream, { 'content-type': type }) => {
    stream.respond({ 'content-type': String(type) });
    stream.end(Buffer.concat([MESSAGE, Buffer.of(flags, 0, 0, 0, text.length), Buffer.from(text)]));
  };
}

function dieAfterHead(stream: ServerHttp2Stream): void {
  stream.respond(GRPC);
  stream.write(MESSAGE, () => stream.session?.ping(() => stream.session?.destroy()));
}

const unresponsive: Handler = () => undefined;
const die: Handler = (stream) => stream.session?.destroy();
const WEB = { 'content-type': 'application/grpc-web+proto' };
const CONNECT = { 'content-type': 'application/json', 'connect-protocol-version': '1' };
const CONNECT_STREAM = { 'content-type': 'application/connect+proto' };
const containing = (text: string): unknown => expect.stringContaining(text);

/** Name, instance, request headers, what the caller sees, and the recorded status class. */
const CASES: readonly (readonly [string, Handler, OutgoingHttpHeaders, object, string])[] = [
  ['OK', inTrailers(0), GRPC, { 'grpc-status': '0' }, '2xx'],
  ['NOT_FOUND', inHeaders(5), GRPC, { 'grpc-status': '5' }, '4xx'],
  ['UNAVAILABLE in the headers', inHeaders(14), GRPC, { 'grpc-status': '14' }, '5xx'],
  ['INTERNAL in the trailers', inTrailers(13), GRPC, { 'grpc-status': '13' }, '5xx'],
  ['a gRPC-Web error', inLastMessage(0x80, 'grpc-status: 14\r\n'), WEB, { ':status': 200 }, '5xx'],
  ['a Connect stream', inLastMessage(2, '{}'), CONNECT_STREAM, { ':status': 200 }, '2xx'],
  ['a Connect stream error', inLastMessage(2, '{"error":{"code":"not_found"}}'), CONNECT_STREAM, {}, '4xx'],
  ['death before the response', die, GRPC, { 'grpc-status': '2' }, '5xx'],
  ['death in a gRPC stream', dieAfterHead, GRPC, { 'grpc-status': '14' }, '5xx'],
  ['death in a plain body', dieAfterHead, {}, { reset: constants.NGHTTP2_INTERNAL_ERROR }, '5xx'],
  ['a gRPC deadline', unresponsive, { ...GRPC, 'grpc-timeout': '50m' }, { 'grpc-status': '4' }, '5xx'],
  [
    'a gRPC deadline in a stream',
    (stream) => stream.respond(GRPC),
    { ...GRPC, 'grpc-timeout': '200m' },
    { 'grpc-status': '4' },
    '5xx',
  ],
  [
    'a gRPC-Web deadline',
    unresponsive,
    { ...WEB, 'grpc-timeout': '50m' },
    { ...WEB, 'grpc-status': '4' },
    '5xx',
  ],
  [
    'a Connect deadline',
    unresponsive,
    { ...CONNECT, 'connect-timeout-ms': '50' },
    { ':status': 504, body: containing('"deadline_exceeded"') },
    '5xx',
  ],
];

describe.each([
  ['the gateway', startGateway],
  ['connection()', startConnection],
])('%s', (_, startProxy) => {
  const start = async (...handlers: readonly Handler[]): Promise<Proxy> =>
    startProxy((await Promise.all(handlers.map((handler) => startHttp2(handler)))).map(({ url }) => url));

  test.each(CASES)(
    'passes on and records %s, without a retry',
    async (__, handler, headers, seen, recorded) => {
      let calls = 0;
      const counted: Handler = (...request) => {
        calls++;
        handler(...request);
      };
      const proxy = await start(counted, counted);
      expect(await call(proxy, headers)).toMatchObject(seen);
      expect(await until('the record', async () => (await proxy.recorded())[0])).toBe(recorded);
      expect(calls).toBeLessThanOrEqual(1);
    },
  );

  test.each([inHeaders(14), inTrailers(14)])(
    'ejects an instance that is unavailable: %#',
    async (failing) => {
      const proxy = await start(failing, failing);
      for (let count = 0; count < 10; count++) await call(proxy);
      expect(await proxy.used()).toBe(1);
    },
  );

  test("does not count a caller's own deadline against an instance", async () => {
    const proxy = await start(unresponsive, unresponsive);
    await Promise.all(Array.from({ length: 12 }, () => call(proxy, { ...GRPC, 'grpc-timeout': '100m' })));
    expect(await proxy.used()).toBe(2);
  });

  test('passes on the time that is left after a retry', async () => {
    const left: number[] = [];
    const handler: Handler = (stream, headers) => {
      const count = left.push(readGrpcTimeout(String(headers['grpc-timeout'])) ?? 0);
      inHeaders(count === 1 ? 14 : 0)(stream, headers);
    };
    const headers = { ...GRPC, 'grpc-timeout': '100S', 'idempotency-key': 'a' };
    expect(await call(await start(handler, handler), headers)).toMatchObject({ 'grpc-status': '0' });
    expect(left[1]).toBeLessThan(left[0] ?? 0);
    expect(left[1]).toBeGreaterThan(15_000);
  });

  test('applies the configured limits of streams and of pending requests', async () => {
    const held: ServerHttp2Stream[] = [];
    const { url } = await startHttp2((stream) => void held.push(stream));
    const proxy = await startProxy([url], { maxStreams: 1, maxRequests: 1 });
    const stream = call(proxy);
    await until('the stream', () => held.length === 1);
    expect(await call(proxy)).toMatchObject({
      'grpc-status': '14',
      'grpc-message': containing('maxStreams'),
    });
    const request = call(proxy, {});
    await until('the request', () => held.length === 2);
    // This one is queued until its deadline expires.
    expect(await call(proxy, { 'x-request-deadline-ms': '100' })).toMatchObject({ ':status': 504 });
    expect(held).toHaveLength(2);
    for (const each of held) inHeaders(0)(each, {});
    expect(await Promise.all([stream, request])).toMatchObject([{ ':status': 200 }, { ':status': 200 }]);
  });

  test.each([GRPC, {}])('holds more idle streams than it allows pending requests: %j', async (headers) => {
    let open = 0;
    const proxy = await start((stream, { ':path': path, 'content-type': type }) => {
      if (path !== '/follow') return inHeaders(0)(stream, {});
      open++;
      if (type === undefined) stream.respond({ 'content-type': 'application/x-ndjson' });
    });
    for (const total of [550, 1_100]) {
      const session = openHttp2(proxy.url);
      onTestFinished(() => session.destroy());
      await once(session, 'remoteSettings');
      for (let count = 0; count < 550; count++)
        session.request({ ':method': 'POST', ':path': '/follow', ...headers }).on('error', () => undefined);
      await until('the streams', () => open === total);
    }
    expect(await call(proxy, { ...GRPC, 'grpc-timeout': '15S' })).toMatchObject({ 'grpc-status': '0' });
  });
});

test('connection() refuses a limit that is not a positive integer', () => {
  const remote = new RemoteService('unused', client.registry);
  onTestFinished(() => remote.close());
  for (const maxStreams of [0, 1.5, Number.NaN])
    expect(() => remote.connection({ maxStreams })).toThrow('maxStreams must be a positive integer');
});
