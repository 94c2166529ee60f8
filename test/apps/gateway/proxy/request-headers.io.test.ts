import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { Tracer } from '../../../../src/service/tracing/tracer.ts';
import { PlainClient, startGateway, startInstance } from './gateway-fixture.ts';

/** Starts a service that responds with the URL and the headers that it received. */
async function startEcho(): Promise<string> {
  return startInstance(({ method, url, rawHeaders, headers }, response) =>
    response.end(JSON.stringify({ method, url, headers, names: rawHeaders.filter((_, at) => at % 2 === 0) })),
  );
}

interface Echo {
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly names: readonly string[];
}

test('forwarding headers from untrusted clients are ignored', async () => {
  const gateway = await startGateway({ services: { a: [await startEcho()] } });
  const forged = {
    'x-forwarded-for': '1.2.3.4',
    'x-forwarded-proto': 'https',
    'x-forwarded-host': 'evil.example',
    'x-forwarded-port': '1',
    x_forwarded_for: '1.2.3.4',
    forwarded: 'for=1.2.3.4',
    'x-real-ip': '1.2.3.4',
    'x-request-id': 'mine',
    'x-kvorum-caller': 'admin',
    'x-kvorum_caller': 'admin',
    x_real_ip: '1.2.3.4',
    x_request_id: 'mine',
    content_length: '1',
  };
  const response = await fetch(`${gateway.url}/a`, { headers: forged });
  const { headers, names } = (await response.json()) as Echo;
  expect(headers).toMatchObject({
    'x-forwarded-for': '127.0.0.1',
    'x-forwarded-proto': 'http',
    'x-forwarded-host': gateway.url.slice('http://'.length),
    'x-request-id': response.headers.get('x-request-id'),
  });
  const left = names.filter((name) => /real|kvorum|port|_|^forwarded/i.test(name));
  expect(left).toEqual(['X-Kvorum-Span']);
});

test('a trace continues through the gateway, and the log contains its id', async () => {
  const log = new PassThrough();
  const gateway = await startGateway({ services: { a: [await startEcho()] } }, { log });
  const trace = '0af7651916cd43dd8448eb211c80319c';
  const traceparent = `00-${trace}-b7ad6b7169203331-01`;
  const response = await fetch(`${gateway.url}/a`, { headers: { traceparent, tracestate: 'a=1' } });
  expect(((await response.json()) as Echo).headers).toMatchObject({ traceparent, tracestate: 'a=1' });
  await (await fetch(`${gateway.url}/a`, { headers: { traceparent: '"forged"' } })).text();
  await gateway.close();
  log.end();
  const lines = (await text(log)).trim().split('\n');
  expect(lines.map((line) => (JSON.parse(line) as { readonly trace?: string }).trace)).toEqual([
    trace,
    undefined,
  ]);
});

test("a trace that the gateway starts does not inherit another trace's state", async () => {
  const destination = { url: 'http://127.0.0.1:1', headers: {}, service: undefined, attributes: {} };
  const tracer = new Tracer(
    { ...destination, sampler: () => false, delayMs: 1, timeoutMs: 1 },
    () => undefined,
  );
  const gateway = await startGateway({ services: { a: [await startEcho()] } }, { tracer });
  const known = '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-00';
  for (const [traceparent, state] of [
    [known, 'a=1'],
    [`${known}-more`, undefined],
  ] as const) {
    const response = await fetch(`${gateway.url}/a`, { headers: { traceparent, tracestate: 'a=1' } });
    expect(((await response.json()) as Echo).headers['tracestate']).toBe(state);
  }
});

test("the client's address is the nearest one that is not a trusted proxy", async () => {
  const settings = { services: { a: [await startEcho()] }, trustedProxies: ['127.0.0.1', '10.0.0.0/8'] };
  const gateway = await startGateway(settings);
  const headers = {
    'x-forwarded-for': '1.1.1.1, 8.8.8.8, 10.1.2.3',
    'x-forwarded-proto': 'https',
    'x-request-id': 'from-the-front',
  };
  const response = await fetch(`${gateway.url}/a`, { headers });
  expect(response.headers.get('x-request-id')).toBe('from-the-front');
  expect(((await response.json()) as Echo).headers).toMatchObject({
    'x-forwarded-for': '1.1.1.1, 8.8.8.8, 10.1.2.3, 127.0.0.1',
    'x-forwarded-proto': 'https',
  });
});

test('a trusted proxy may set forwarding headers, but not the caller', async () => {
  const settings = { services: { a: [await startEcho()] }, trustedProxies: ['127.0.0.1'] };
  const gateway = await startGateway(settings);
  const forwarded = { 'x-forwarded-port': '8443', 'x-forwarded-prefix': '/shop' };
  const forged = { x_forwarded_port: '1', 'x-kvorum-caller': 'admin' };
  const response = await fetch(`${gateway.url}/a`, { headers: { ...forwarded, ...forged } });
  const { headers } = (await response.json()) as Echo;
  expect(headers).toMatchObject(forwarded);
  for (const name of Object.keys(forged)) expect(headers).not.toHaveProperty(name);
});

// Traefik writes `wss` for a WebSocket. Chained proxies may write a list.
test.each(['https, http', 'HTTPS', 'wss'])('%s in X-Forwarded-Proto means https', async (proto) => {
  const settings = { services: { a: [await startEcho()] }, trustedProxies: ['127.0.0.1'] };
  const gateway = await startGateway(settings);
  const response = await fetch(`${gateway.url}/a`, { headers: { 'x-forwarded-proto': proto } });
  expect(((await response.json()) as Echo).headers).toMatchObject({ 'x-forwarded-proto': 'https' });
});

test('hop-by-hop headers are not forwarded, and Connection cannot remove essential headers', async () => {
  const gateway = await startGateway({ services: { a: [await startEcho()] } });
  const client = new PlainClient(gateway.url).send(
    'POST /a HTTP/1.1\r\nHost: a\r\nConnection: close, X-One, X-Forwarded-For, Content-Length, Host\r\n' +
      'X-One: 1\r\nX-Two: 2\r\nTE: trailers\r\nKeep-Alive: timeout=1\r\nProxy-Authorization: x\r\n' +
      'Upgrade: h2c\r\nContent-Length: 2\r\n\r\nhi',
  );
  const text = await client.untilClosed();
  const { headers } = JSON.parse(/\{.*\}/.exec(text)?.[0] ?? '{}') as Echo;
  expect(headers).toMatchObject({
    host: 'a',
    'x-two': '2',
    'x-forwarded-for': '127.0.0.1',
    'content-length': '2',
  });
  for (const name of ['x-one', 'te', 'keep-alive', 'proxy-authorization', 'upgrade'])
    expect(headers).not.toHaveProperty(name);
});

test('a request that offers an HTTP/2 upgrade is served over HTTP/1.1, and keeps its body', async () => {
  const url = await startInstance((request, response) => {
    request.pipe(response.writeHead(200, { 'x-upgrade': String(request.headers.upgrade) }));
  });
  const gateway = await startGateway({ services: { a: [url] } });
  const client = new PlainClient(gateway.url).send(
    'POST /a HTTP/1.1\r\nHost: a\r\nConnection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AA\r\n' +
      'Content-Length: 5\r\n\r\nhello',
  );
  const text = await client.until('hello');
  expect(text).toContain('200 OK');
  expect(text).toContain('x-upgrade: undefined');
});

test('the host in the request line replaces the Host header', async () => {
  const gateway = await startGateway({ services: { a: [await startEcho()] } });
  const client = new PlainClient(gateway.url);
  const text = await client
    .send('GET http://one/a HTTP/1.1\r\nHost: two\r\nConnection: close\r\n\r\n')
    .untilClosed();
  expect(text).toContain('"host":"one"');
  expect(text).toContain('"x-forwarded-host":"one"');
  const bare = new PlainClient(gateway.url).send('GET /a HTTP/1.1\r\nHost: one:\r\n\r\n');
  expect(await bare.until(/\}/)).toContain('"host":"one:"');
  const wrong = new PlainClient(gateway.url).send('GET http://one@two/a HTTP/1.1\r\nHost: a\r\n\r\n');
  expect(await wrong.until('unclear-host')).toContain(' 400 ');
});
