import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { type ClientHttp2Stream, connect, constants, type ServerHttp2Stream } from 'node:http2';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { VanishingInstance } from '../../../service/vanishing-instance.ts';
import { startGateway } from './gateway-fixture.ts';
import { startHttp2 } from './http2-fixture.ts';

test('an HTTP/2 service gets requests with their bodies, and its responses reach HTTP/1 callers', async () => {
  const { url } = await startHttp2((stream, headers) => {
    stream.respond({ ':status': 201, 'x-asked': JSON.stringify(headers) });
    stream.pipe(stream);
  });
  const gateway = await startGateway({ services: { a: [url] }, service: { protocol: 'h2' } });
  const body = 'hello'.repeat(500_000);
  const response = await fetch(`${gateway.url}/a?b=c`, { method: 'POST', body });
  expect(response.status).toBe(201);
  expect(JSON.parse(response.headers.get('x-asked') ?? '')).toMatchObject({
    ':method': 'POST',
    ':path': '/a?b=c',
    ':scheme': 'http',
    ':authority': new URL(gateway.url).host,
    'content-length': String(body.length),
    'x-forwarded-proto': 'http',
    te: 'trailers',
  });
  expect(await response.text()).toBe(body);
});

test('request and response trailers are forwarded', async () => {
  const { url } = await startHttp2((stream) => {
    stream.on('trailers', ({ sum, ...others }) => {
      expect(Object.keys(others)).toEqual([]);
      stream.respond({ ':status': 200 }, { waitForTrailers: true });
      stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0', 'x-sum': String(sum) }));
      stream.end('done');
    });
    stream.resume();
  });
  const gateway = await startGateway({ services: { a: [url] }, service: { protocol: 'grpc' } });
  const call = request(`${gateway.url}/a`, { method: 'POST', headers: { trailer: 'sum' } });
  call.write('x');
  call.addTrailers({ sum: '5', X_Forwarded_For: '1.2.3.4' });
  call.end();
  const [response] = (await once(call, 'response')) as [IncomingMessage];
  expect(await text(response)).toBe('done');
  expect(response.trailers).toEqual({ 'grpc-status': '0', 'x-sum': '5' });
});

test("calls share a connection, and another is opened when the service's stream limit is reached", async () => {
  const waiting: ServerHttp2Stream[] = [];
  const { url, sessions } = await startHttp2(
    (stream, { ':path': path }) => {
      if (path === '/a/wait') return void waiting.push(stream);
      stream.respond({ ':status': 204 });
      stream.end();
    },
    { maxConcurrentStreams: 10 },
  );
  const gateway = await startGateway({ services: { a: [url] }, service: { protocol: 'h2' } });
  for (let at = 0; at < 5; at++) expect((await fetch(`${gateway.url}/a`)).status).toBe(204);
  expect(sessions).toHaveLength(1);
  const responses = Array.from({ length: 25 }, () => fetch(`${gateway.url}/a/wait`));
  await expect.poll(() => waiting.length).toBe(25);
  expect(sessions).toHaveLength(3);
  for (const stream of waiting) stream.respond({ ':status': 204 }, { endStream: true });
  expect(new Set((await Promise.all(responses)).map(({ status }) => status))).toEqual(new Set([204]));
});

test('no call fails while a service closes its connections, not even a POST', async () => {
  let calls = 0;
  const { url, sessions } = await startHttp2((stream) => {
    calls++;
    stream.respond({ ':status': 200 });
    stream.end('ok');
    // Load balancers and nginx do this after a few thousand calls.
    if (calls % 10 === 0) stream.session?.close();
  });
  const gateway = await startGateway({ services: { a: [url] }, service: { protocol: 'h2' } });
  const statuses: number[] = [];
  const callers = Array.from({ length: 10 }, async () => {
    for (let at = 0; at < 20; at++)
      statuses.push((await fetch(`${gateway.url}/a`, { method: 'POST', body: 'x' })).status);
  });
  await Promise.all(callers);
  expect(new Set(statuses)).toEqual(new Set([200]));
  expect(calls).toBe(200);
  expect(sessions.length).toBeGreaterThan(5);
});

test('a call that an instance refuses is retried on another, and calls are balanced', async () => {
  let refused = 0;
  const full = await startHttp2((stream) => {
    refused++;
    stream.close(constants.NGHTTP2_REFUSED_STREAM);
  });
  const counts = [0, 0];
  const good = await Promise.all(
    counts.map((_, at) =>
      startHttp2((stream) => {
        counts[at] = (counts[at] ?? 0) + 1;
        stream.respond({ ':status': 204 }, { endStream: true });
      }),
    ),
  );
  const urls = [full, ...good].map(({ url }) => url);
  const service = { protocol: 'h2', balance: 'round-robin' } as const;
  const gateway = await startGateway({ services: { a: urls }, service });
  for (let at = 0; at < 30; at++)
    expect((await fetch(`${gateway.url}/a`, { method: 'POST', body: 'x' })).status).toBe(204);
  expect(refused).toBeGreaterThan(0);
  expect(Math.min(...counts)).toBeGreaterThan(5);
  expect(good.map(({ sessions }) => sessions.length)).toEqual([1, 1]);
});

test('a call that its instance resets gets 502', async () => {
  const { url } = await startHttp2((stream) => stream.close(constants.NGHTTP2_INTERNAL_ERROR));
  const gateway = await startGateway({ services: { a: [url] }, service: { protocol: 'h2' } });
  const response = await fetch(`${gateway.url}/a`, { method: 'POST', body: 'x' });
  expect(response.status).toBe(502);
  expect(await response.json()).toMatchObject({ code: 'no-answer' });
});

test.each([
  ['h2', '/healthz', 'status 500'],
  ['grpc', '/shop.Orders', 'it is not serving'],
] as const)(
  'instances that use %s are health-checked with that protocol',
  async (protocol, health, fault) => {
    const requests: string[] = [];
    const instances = await Promise.all(
      [true, false].map((isWell) =>
        startHttp2((stream, { ':path': path }) => {
          if (path === '/a') return stream.respond({ ':status': isWell ? 204 : 404 }, { endStream: true });
          const chunks: Buffer[] = [];
          stream.on('data', (chunk: Buffer) => chunks.push(chunk));
          stream.on('end', () => {
            requests.push(`${String(path)} ${Buffer.concat(chunks).toString('latin1', 7)}`);
            stream.respond(
              { ':status': isWell || protocol === 'grpc' ? 200 : 500 },
              { waitForTrailers: true },
            );
            stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
            stream.end(Buffer.from([0, 0, 0, 0, 2, 8, isWell ? 1 : 2]));
          });
        }),
      ),
    );
    const gateway = await startGateway(
      { services: { a: instances.map(({ url }) => url) }, service: { protocol, health } },
      { limits: { healthCheckMs: 50 } },
    );
    const report = async (): Promise<string> => (await fetch(`${gateway.metricsUrl}/_kvorum/gateway`)).text();
    await expect.poll(report).toContain(fault);
    for (let at = 0; at < 10; at++) expect((await fetch(`${gateway.url}/a`)).status).toBe(204);
    expect(requests).toContain(
      protocol === 'grpc' ? '/grpc.health.v1.Health/Check shop.Orders' : '/healthz ',
    );
  },
);

test('a gRPC call is proxied over HTTP/2 end to end, with streaming, trailers and errors', async () => {
  const ended: number[] = [];
  const { url } = await startHttp2((stream, { ':path': path }) => {
    stream.on('close', () => ended.push(stream.rstCode));
    if (path === '/a/fail')
      return stream.respond({ ':status': 200, 'grpc-status': '5' }, { endStream: true });
    stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true });
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
    stream.pipe(stream);
  });
  const gateway = await startGateway({ services: { a: [url] }, service: { protocol: 'grpc' } });
  const client = connect(gateway.url);
  onTestFinished(() => client.destroy());
  const call = (path: string): ClientHttp2Stream =>
    client.request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers' });

  const failed = call('/a/fail');
  expect((await once(failed, 'response'))[0]).toMatchObject({ ':status': 200, 'grpc-status': '5' });

  const talk = call('/a/talk');
  const trailers = once(talk, 'trailers');
  for (const word of ['one', 'two', 'three']) {
    talk.write(word);
    expect(String((await once(talk, 'data'))[0])).toBe(word);
  }
  talk.end();
  expect((await trailers)[0]).toMatchObject({ 'grpc-status': '0' });

  const left = call('/a/leave');
  left.write('x');
  await once(left, 'response');
  left.close(constants.NGHTTP2_CANCEL);
  await expect.poll(() => ended).toContain(constants.NGHTTP2_CANCEL);
});

test('calls to a dead host are soon retried on another instance', async () => {
  const instance = new VanishingInstance('node:http2');
  const alive = await startHttp2((stream) => stream.respond({ ':status': 204 }, { endStream: true }));
  const gateway = await startGateway({
    services: { a: [`http://127.0.0.1:${await instance.start()}`, alive.url] },
    service: { protocol: 'h2' },
  });
  const requestArrived = instance.nextOutput();
  const statuses: Promise<number>[] = [];
  do statuses.push(fetch(`${gateway.url}/a`).then(({ status }) => status));
  while ((await Promise.race([requestArrived, sleep(5, 'silent')])) === 'silent');
  await instance.vanish();
  expect(new Set(await Promise.all(statuses))).toEqual(new Set([204]));
});
