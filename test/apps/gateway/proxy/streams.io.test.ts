import { randomBytes } from 'node:crypto';
import { request as sendRequest } from 'node:http';
import type { IncomingMessage, Server } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { until } from '../../../support/until.ts';
import {
  ChangingSettings,
  PlainClient,
  startGateway,
  startInstance,
  TIMEOUT_MS,
  untilIdle,
} from './gateway-fixture.ts';

/** Adds a WebSocket endpoint to the server that echoes every message. */
function addWebSocketEcho(server: Server): void {
  const sockets = new WebSocketServer({
    server,
    perMessageDeflate: true,
    handleProtocols: (offered) => [...offered].at(-1) ?? false,
  });
  sockets.on('connection', (socket) => {
    socket.on('message', (data, isBinary) => socket.send(data, { binary: isBinary }));
  });
  onTestFinished(() => {
    for (const socket of sockets.clients) socket.terminate();
  });
}

test('a WebSocket keeps its subprotocol and extensions, and survives configuration changes', async () => {
  const url = await startInstance(
    (_, response) => response.writeHead(426).end('use a WebSocket'),
    addWebSocketEcho,
  );
  const settings = new ChangingSettings({ services: { a: [url] } });
  const gateway = await startGateway(settings);
  const socket = new WebSocket(`${gateway.url}/a`.replace('http', 'ws'), ['one', 'two']);
  await new Promise((resolve, reject) => socket.once('open', resolve).once('error', reject));
  expect(socket.protocol).toBe('two');
  expect(socket.extensions).toContain('permessage-deflate');
  for (let revision = 2; revision <= 100; revision++) settings.change({ services: { b: [url] }, revision });
  const sent = randomBytes(1_000_000);
  const back = new Promise<Buffer>((resolve) => socket.once('message', (data) => resolve(data as Buffer)));
  socket.send(sent);
  expect((await back).equals(sent)).toBe(true);
  const closed = new Promise((resolve) => socket.once('close', resolve));
  socket.close(4_001, 'done');
  expect(await closed).toBe(4_001);
});

test('a WebSocket request may have a Content-Length of 0', async () => {
  const gateway = await startGateway({
    services: { a: [await startInstance(() => undefined, addWebSocketEcho)] },
  });
  const headers = { 'content-length': '0' };
  const socket = new WebSocket(`${gateway.url}/a`.replace('http', 'ws'), {
    headers,
    handshakeTimeout: 5_000,
  });
  await new Promise((resolve, reject) => socket.once('open', resolve).once('error', reject));
  const back = new Promise((resolve) =>
    socket.once('message', (data) => resolve((data as Buffer).toString())),
  );
  socket.send('hello');
  expect(await back).toBe('hello');
  socket.terminate();
});

test('a rejected WebSocket upgrade gets the response of the service or the gateway', async () => {
  const url = await startInstance(
    () => undefined,
    (server) => {
      server.on('upgrade', (_, socket) => socket.end('HTTP/1.1 403 No\r\nContent-Length: 4\r\n\r\nstop'));
    },
  );
  const gateway = await startGateway({ services: { a: [url] } });
  const ask = 'Host: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n\r\n';
  const refused = await new PlainClient(gateway.url).send(`GET /a HTTP/1.1\r\n${ask}`).untilClosed();
  expect(refused).toMatch(/^HTTP\/1\.1 403 No\r\n[^]*stop$/);
  const missing = await new PlainClient(gateway.url).send(`GET /b HTTP/1.1\r\n${ask}`).untilClosed();
  expect(missing).toMatch(/^HTTP\/1\.1 404 /);
});

test('a rejected WebSocket upgrade gets a large error page in full', async () => {
  const page = 'x'.repeat(500_000);
  // Without an `upgrade` listener, Node handles a WebSocket upgrade like any other request.
  const url = await startInstance((_, response) => {
    response.writeHead(404, { 'content-length': page.length }).end(page);
  });
  const gateway = await startGateway({ services: { a: [url] } });
  const ask = 'GET /a HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n';
  const refused = await new PlainClient(gateway.url).send(ask).untilClosed();
  expect(refused).toMatch(/^HTTP\/1\.1 404 /);
  expect(refused.slice(refused.indexOf('\r\n\r\n') + 4).length).toBe(page.length);
  const leaving = new PlainClient(gateway.url).send(ask);
  await leaving.until('x');
  leaving.socket.destroy();
  await untilIdle(gateway.url);
});

test("a pending response may take until the route's timeout, but an idle stream is closed", async () => {
  const url = await startInstance((request, response) => {
    if (request.url === '/a/stream') response.flushHeaders();
    else setTimeout(() => response.end('report'), 1_500);
  });
  const settings = { services: { a: [url] }, route: { timeoutMs: TIMEOUT_MS } };
  const gateway = await startGateway(settings, { limits: { silenceMs: 500 } });
  const client = new PlainClient(gateway.url).send('GET /a HTTP/1.1\r\nHost: a\r\n\r\n');
  expect(await client.until(/report|\}\n/)).toMatch(/^HTTP\/1\.1 200 [^]*report/);
  const stream = new PlainClient(gateway.url).send('GET /a/stream HTTP/1.1\r\nHost: a\r\n\r\n');
  expect(await stream.untilClosed()).toMatch(/^HTTP\/1\.1 200 /);
});

test('the first event of a stream arrives before the second one is sent', async () => {
  const url = await startInstance((_, response) => {
    response.writeHead(200, { 'content-type': 'text/event-stream' });
    response.flushHeaders();
    setTimeout(() => response.write('data: 1\n\n'), 20);
  });
  // The stream never ends, so it would outlast the route's timeout.
  const gateway = await startGateway({ services: { a: [url] }, route: { timeoutMs: 5_000 } });
  const client = new PlainClient(gateway.url).send('GET /a HTTP/1.1\r\nHost: a\r\n\r\n');
  expect(await client.until('\r\n\r\n')).toContain('text/event-stream');
  expect(await client.until('data: 1')).toContain('data: 1');
  const report = (await (await fetch(`${gateway.metricsUrl}/_kvorum/gateway`)).json()) as {
    readonly states: readonly { readonly inFlight: number }[];
  };
  expect(report.states).toMatchObject([{ inFlight: 0 }]);
});

const CHUNK = Buffer.alloc(64 * 1_024, 'x');
const CHUNKS = 2_000;

test('backpressure limits the memory used by a large response to a slow client', async () => {
  let written = 0;
  const url = await startInstance((_, response) => {
    const write = (): void => {
      while (written < CHUNKS) {
        written++;
        if (!response.write(CHUNK)) return void response.once('drain', write);
      }
      response.end();
    };
    write();
  });
  const gateway = await startGateway({ services: { a: [url] } });
  const response = await new Promise<IncomingMessage>((resolve) => {
    sendRequest(`${gateway.url}/a`, resolve).end();
  });
  await untilStable(() => written);
  expect(written).toBeLessThan(CHUNKS / 4);
  let bytes = 0;
  for await (const chunk of response) bytes += (chunk as Buffer).length;
  expect(bytes).toBe(CHUNKS * CHUNK.length);
});

test('backpressure limits the memory used by a large request body for a slow service', async () => {
  let read: (() => void) | undefined;
  let bytes = 0;
  const url = await startInstance((request, response) => {
    read = () => {
      request.on('data', (chunk: Buffer) => (bytes += chunk.length));
      request.on('end', () => response.end('got it'));
    };
  });
  const gateway = await startGateway({ services: { a: [url] } });
  let written = 0;
  const responded = new Promise<IncomingMessage>((resolve) => {
    const request = sendRequest(`${gateway.url}/a`, { method: 'POST' }, resolve);
    const write = (): void => {
      while (written < CHUNKS) {
        written++;
        if (!request.write(CHUNK)) return void request.once('drain', write);
      }
      request.end();
    };
    write();
  });
  await until('the request', async () => read);
  await untilStable(() => written);
  expect(written).toBeLessThan(CHUNKS / 4);
  read?.();
  expect((await responded).statusCode).toBe(200);
  expect(bytes).toBe(CHUNKS * CHUNK.length);
});

/** Waits until the value is non-zero and has not changed for 300 ms. */
async function untilStable(number: () => number): Promise<void> {
  for (let before = -1; before !== number() || before === 0;) {
    before = number();
    await sleep(300);
  }
}

test('idle HTTP/1.1 NDJSON streams do not count as pending requests', async () => {
  const instance = await startInstance(({ url }, response) => {
    if (url === '/a/other') response.end('other');
    else response.writeHead(200, { 'content-type': 'application/x-ndjson' }).write('{}\n');
  });
  const limits = { requestsInFlightMax: 2 };
  const { url } = await startGateway({ services: { a: [instance] }, service: { limits } });
  const clients = Array.from({ length: 20 }, () =>
    new PlainClient(url).send('GET /a HTTP/1.1\r\nHost: a\r\n\r\n'),
  );
  for (const client of clients) expect(await client.until('{}')).toContain('HTTP/1.1 200 ');
  expect(await (await fetch(`${url}/a/other`)).text()).toBe('other');
  expect(clients.filter(({ isClosed }) => isClosed)).toEqual([]);
});
