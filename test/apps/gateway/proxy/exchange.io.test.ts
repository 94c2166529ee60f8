import { createServer } from 'node:net';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { PlainClient, startGateway, startInstance } from './gateway-fixture.ts';

test('the gateway forwards a request to its service, and the response to the client', async () => {
  const url = await startInstance((request, response) => {
    void buffer(request).then((body) => {
      response.writeHead(201, 'Made', ['Set-Cookie', 'a=1', 'Set-Cookie', 'b=2']);
      response.end(`${request.method} ${request.url} ${body.toString()}`);
    });
  });
  const gateway = await startGateway({ services: { orders: [url] } });
  const response = await fetch(`${gateway.url}/orders/7?full=1`, { method: 'POST', body: 'hello' });
  expect(response.status).toBe(201);
  expect(response.statusText).toBe('Made');
  expect(response.headers.getSetCookie()).toEqual(['a=1', 'b=2']);
  expect(await response.text()).toBe('POST /orders/7?full=1 hello');
  const missing = await fetch(`${gateway.url}/nothing`);
  expect(missing.status).toBe(404);
  expect(await missing.json()).toMatchObject({ code: 'unknown-path' });
});

test('responses complete correctly without a body, and with a body of unknown length', async () => {
  const url = await startInstance(({ url, method }, response) => {
    if (url === '/a/204') response.writeHead(204).end();
    else if (url === '/a/304') response.writeHead(304, { etag: '"1"' }).end();
    else if (url === '/a/chunks') {
      response.write('one ');
      response.end('two');
    } else response.writeHead(200, { 'content-length': 5 }).end(method === 'HEAD' ? undefined : 'hello');
  });
  const gateway = await startGateway({ services: { a: [url] } });
  for (let round = 0; round < 3; round++) {
    expect((await fetch(`${gateway.url}/a/204`)).status).toBe(204);
    expect((await fetch(`${gateway.url}/a/304`)).status).toBe(304);
    expect(await (await fetch(`${gateway.url}/a/chunks`)).text()).toBe('one two');
    const head = await fetch(`${gateway.url}/a/x`, { method: 'HEAD' });
    expect(head.headers.get('content-length')).toBe('5');
    expect(await (await fetch(`${gateway.url}/a/x`)).text()).toBe('hello');
  }
});

/** Starts an instance that responds to each connection's first bytes with a fixed text. */
async function startPlain(rawResponse: string, { ends = true } = {}): Promise<string> {
  const server = createServer((socket) => {
    socket.on('error', () => undefined);
    socket.once('data', () => {
      socket.write(rawResponse, 'latin1');
      if (ends) socket.end();
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test('the TLS ClientHello never names an IP address as the server', async () => {
  let greet: (hello: Buffer) => void;
  const hello = new Promise<Buffer>((resolve) => (greet = resolve));
  const server = createServer((socket) => {
    socket.on('error', () => undefined);
    socket.once('data', (bytes: Buffer) => {
      greet(bytes);
      socket.destroy();
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  const gateway = await startGateway({ services: { a: [`https://127.0.0.1:${port}`] } });
  expect((await fetch(`${gateway.url}/a`)).status).toBe(502);
  expect((await hello).toString('latin1')).not.toContain('127.0.0.1');
});

test.each([
  ['nothing', ''],
  ['no HTTP', 'SSH-2.0-OpenSSH_9.2\r\n\r\n'],
  ['half a head', 'HTTP/1.1 200 OK\r\nA: b\r\n'],
  ['a header without a name', 'HTTP/1.1 200 OK\r\n: b\r\n\r\n'],
  ['a folded header', 'HTTP/1.1 200 OK\r\nA: b\r\n c\r\n\r\n'],
  ['two lengths', 'HTTP/1.1 200 OK\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\nab'],
  [
    'a length and chunks',
    'HTTP/1.1 200 OK\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n0\r\n\r\n',
  ],
  ['an unasked protocol', 'HTTP/1.1 101 Switching\r\nUpgrade: x\r\n\r\n'],
  ['an endless head', `HTTP/1.1 200 OK\r\nA: ${'b'.repeat(70_000)}`],
])('if an instance responds with %s, the client gets 502', async (_, rawResponse) => {
  const gateway = await startGateway({ services: { a: [await startPlain(rawResponse)] } });
  const got = await fetch(`${gateway.url}/a`, { method: 'POST' });
  expect(got.status).toBe(502);
  expect(await got.json()).toMatchObject({ code: 'no-answer', outcome: 'unknown' });
});

test.each([
  ['a short body', 'HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\nabc'],
  ['an unfinished chunk', 'HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nabc'],
  ['a malformed chunk', 'HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\nzz\r\n'],
])('the client notices that a response with %s is incomplete', async (_, rawResponse) => {
  const gateway = await startGateway({ services: { a: [await startPlain(rawResponse)] } });
  const client = new PlainClient(gateway.url).send('GET /a HTTP/1.1\r\nHost: a\r\n\r\n');
  const text = await client.untilClosed();
  expect(text).not.toContain('\r\n0\r\n');
});

test('extra bytes after a response never become part of the next response', async () => {
  const rawResponse =
    'HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nokHTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nevil';
  const gateway = await startGateway({ services: { a: [await startPlain(rawResponse, { ends: false })] } });
  for (let round = 0; round < 5; round++) expect(await (await fetch(`${gateway.url}/a`)).text()).toBe('ok');
});

test('a response whose body ends when the connection closes arrives intact', async () => {
  const gateway = await startGateway({
    services: { a: [await startPlain('HTTP/1.0 200 OK\r\n\r\nall of it')] },
  });
  expect(await (await fetch(`${gateway.url}/a`)).text()).toBe('all of it');
});
