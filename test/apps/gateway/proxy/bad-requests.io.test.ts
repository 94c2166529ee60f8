import type { ServerResponse } from 'node:http';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { PlainClient, startGateway, startInstance, startPlainServer, untilIdle } from './gateway-fixture.ts';

/** Starts a gateway in front of a service that records the requests that reach it. */
async function startRecording(): Promise<{ readonly url: string; readonly reached: string[] }> {
  const reached: string[] = [];
  const service = await startInstance((request, response) => {
    reached.push(`${request.method} ${request.url}`);
    request.resume().on('end', () => response.end('fine'));
  });
  const { url } = await startGateway({ services: { a: [service] }, route: { bodyBytesMax: 100 } });
  return { url, reached };
}

const HIDDEN = 'GET /a/hidden HTTP/1.1\r\nHost: a\r\n\r\n';

test.each([
  [
    'a length and chunks',
    `POST /a HTTP/1.1\r\nHost: a\r\nContent-Length: ${HIDDEN.length}\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n${HIDDEN}`,
  ],
  ['two lengths', `POST /a HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\nContent-Length: 44\r\n\r\n${HIDDEN}`],
  ['a length that is no number', `POST /a HTTP/1.1\r\nHost: a\r\nContent-Length: +3\r\n\r\nabc${HIDDEN}`],
  [
    'a space before the colon',
    `POST /a HTTP/1.1\r\nHost: a\r\nTransfer-Encoding : chunked\r\n\r\n0\r\n\r\n${HIDDEN}`,
  ],
  [
    'an unknown coding',
    `POST /a HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: xchunked\r\n\r\n0\r\n\r\n${HIDDEN}`,
  ],
  ['a compressed coding', `POST /a HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n`],
  [
    'chunks in HTTP/1.0',
    `POST /a HTTP/1.0\r\nHost: a\r\nConnection: keep-alive\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n${HIDDEN}`,
  ],
  ['no version', 'GET /a\r\nHost: a\r\n\r\n'],
  ['the version 0.9', 'GET /a HTTP/0.9\r\nHost: a\r\n\r\n'],
  ['the version 2.0', `GET /a HTTP/2.0\r\nHost: a\r\n\r\n${HIDDEN}`],
  ['the version 2.0 for the gateway', 'GET /livez HTTP/2.0\r\nHost: a\r\n\r\n'],
  [
    'the version 2.0 for a WebSocket',
    'GET /a HTTP/2.0\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n',
  ],
  ['no host', 'GET /a HTTP/1.1\r\n\r\n'],
  ['two hosts', 'GET /a HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n'],
  ['a host with a path', 'GET /a HTTP/1.1\r\nHost: a/b\r\n\r\n'],
  ['an escaped slash', 'GET /a%2fb HTTP/1.1\r\nHost: a\r\n\r\n'],
  ['a zero byte', 'GET /a/%00 HTTP/1.1\r\nHost: a\r\n\r\n'],
  ['a backslash', 'GET /a\\b HTTP/1.1\r\nHost: a\r\n\r\n'],
])('a request with %s gets 400, and does not reach a service', async (_, text) => {
  const { url, reached } = await startRecording();
  const response = await new PlainClient(url).send(text).until(/HTTP\/1\.1 \d{3}[^]*\}\n/);
  expect(response).toMatch(/^HTTP\/1\.1 4\d\d /);
  expect(reached).toEqual([]);
});

test('a request smuggled in the body of another does not reach a service', async () => {
  const { url, reached } = await startRecording();
  const length = `Content-Length: ${HIDDEN.length}`;
  const client = new PlainClient(url);
  client.send(`POST /a/one HTTP/1.1\r\nHost: a\r\nConnection: Content-Length\r\n${length}\r\n\r\n${HIDDEN}`);
  await client.until('fine');
  client.send(`GET /a/two HTTP/1.1\r\nHost: a\r\n${length}\r\n\r\n${HIDDEN}`);
  await client.until(/fine[^]*fine/);
  client.send('GET /a/three HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n');
  await client.untilClosed();
  expect(reached).toEqual(['POST /a/one', 'GET /a/two', 'GET /a/three']);
});

test.each(['/a', '/livez'])(
  'a request after a chunked HTTP/1.0 body does not reach a service: %s',
  async (path) => {
    const { url, reached } = await startRecording();
    const client = new PlainClient(url);
    const head = `GET ${path} HTTP/1.0\r\nHost: a\r\nConnection: keep-alive\r\nTransfer-Encoding: chunked\r\n\r\n`;
    client.send(`${head}0\r\n\r\n${HIDDEN}`);
    await client.until('\r\n\r\n');
    const ask = 'GET /a/hidden HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n';
    expect(await client.send(HIDDEN).send(ask).untilClosed()).toMatch(/^HTTP\/1\.1 [^]*Connection: close/i);
    await untilIdle(url);
    expect(reached).toEqual([]);
  },
);

test('a body that is too large is rejected, with or without a Content-Length', async () => {
  const { url } = await startRecording();
  const known = await fetch(`${url}/a`, { method: 'POST', body: 'x'.repeat(101) });
  expect(known.status).toBe(413);
  const client = new PlainClient(url).send(
    'POST /a HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n',
  );
  client.send(`40\r\n${'x'.repeat(64)}\r\n`).send(`40\r\n${'x'.repeat(64)}\r\n`);
  expect(await client.until('413')).toContain('413');
});

test('headers of 60 KB are forwarded, and larger ones get 431 with the limit', async () => {
  const url = await startPlainServer((socket) => {
    let length = 0;
    socket.on('data', (bytes) => {
      length += bytes.length;
      if (bytes.toString().endsWith('\r\n\r\n'))
        socket.end(`HTTP/1.1 200 Fine\r\nContent-Length: 0\r\nGot: ${length}\r\n\r\n`);
    });
  });
  const gateway = await startGateway({ services: { a: [url] } });
  const ask = (bytes: number): Promise<string> =>
    new PlainClient(gateway.url)
      .send(`GET /a HTTP/1.1\r\nHost: a\r\nConnection: close\r\nA: ${'b'.repeat(bytes)}\r\n\r\n`)
      .untilClosed();
  expect(await ask(60_000)).toMatch(/^HTTP\/1\.1 200 [^]*Got: 60\d{3}/);
  expect(await ask(70_000)).toMatch(/^HTTP\/1\.1 431 [^]*headers must not exceed 65536 bytes/);
});

test("a request's body arrives even if Content-Length follows thousands of headers", async () => {
  const url = await startInstance(
    (request, response) => void request.pipe(response),
    (server) => (server.maxHeadersCount = 0),
  );
  const gateway = await startGateway({ services: { a: [url] } });
  // The gateway drops this header. So many others would get 431.
  const many = 'X-Real-IP:\r\n'.repeat(2_100);
  const client = new PlainClient(gateway.url).send(
    `POST /a HTTP/1.1\r\nHost: a\r\nConnection: close\r\n${many}Content-Length: 4\r\n\r\ntext`,
  );
  expect(await client.untilClosed()).toMatch(/^HTTP\/1\.1 200 OK[^]*text/);
});

test('a request smuggled in WebSocket data does not reach a service', async () => {
  const { url, reached } = await startRecording();
  const client = new PlainClient(url);
  client.send(
    `GET /a/one HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n` +
      `Content-Length: ${HIDDEN.length}\r\n\r\n${HIDDEN}`,
  );
  await client.until('fine');
  await (await fetch(`${url}/a/two`)).text();
  expect(reached).toEqual(['GET /a/one', 'GET /a/two']);
});

test('the error for a malformed request is not mixed into the previous response', async () => {
  let serviceResponse: ServerResponse | undefined;
  const url = await startInstance((_, response) => {
    serviceResponse = response;
    response.writeHead(200, { 'content-length': 10 }).write('begin');
  });
  const gateway = await startGateway({ services: { a: [url] } });
  const client = new PlainClient(gateway.url).send('GET /a HTTP/1.1\r\nHost: a\r\n\r\n');
  await client.until('begin');
  client.send('odd\r\n\r\n');
  serviceResponse?.end(' end ');
  expect(await client.untilClosed()).toMatch(/\r\n\r\nbegin end HTTP\/1\.1 400 /);
});

test('requests that cannot be parsed appear in the log and the metrics', async () => {
  const log = new PassThrough();
  const url = await startInstance((_, response) => response.writeHead(413).end('too much'));
  const gateway = await startGateway({ services: { a: [], b: [url] } }, { log });
  for (const request of ['odd\r\n\r\n', `GET /a HTTP/1.1\r\nHost: a\r\nA: ${'b'.repeat(70_000)}\r\n\r\n`])
    await new PlainClient(gateway.url).send(request).untilClosed();
  // This request was parsed, but its client disconnects before finishing it.
  const leaving = new PlainClient(gateway.url).send(
    'POST /a HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\nx',
  );
  leaving.socket.end();
  await leaving.untilClosed();
  // This request already has its response.
  const refused = new PlainClient(gateway.url).send(
    'POST /b HTTP/1.1\r\nHost: b\r\nContent-Length: 9\r\n\r\nx',
  );
  await refused.until('too much');
  refused.socket.end();
  await refused.untilClosed();
  await untilIdle(gateway.url);
  const metrics = await (await fetch(`${gateway.metricsUrl}/metrics`)).text();
  expect(metrics).toMatch(/_count\{route="none",service="none",status="4xx"\} 2\n/);
  await gateway.close();
  log.end();
  const lines = (await text(log)).trim().split('\n');
  expect(lines.map((line) => (JSON.parse(line) as { readonly status: number }).status)).toEqual([
    400, 431, 499, 413,
  ]);
});
