/** Tests the behavior of `node:http` that callers rely on, and what our own HTTP/1 parser does better. */

import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { until } from '../../../support/until.ts';
import { PlainClient, startGateway, startInstance, startPlainServer, untilIdle } from './gateway-fixture.ts';

const ASK = 'GET /a HTTP/1.1\r\nHost: a\r\n';
const POST = 'POST /a HTTP/1.1\r\nHost: a\r\n';

/** Starts a gateway in front of a service that responds to each request after reading all of it. */
async function startResponder(limits: object = {}): Promise<string> {
  const url = await startInstance((request, response) => {
    if (request.url === '/a/early') response.end('early');
    else request.resume().on('end', () => response.end('fine'));
  });
  return (await startGateway({ services: { a: [url] } }, { limits })).url;
}

/** Sends a text in small chunks, so that other senders interleave with it. */
async function sendInChunks(socket: Socket, text: string): Promise<void> {
  for (let at = 0; at < text.length; at += 7) {
    socket.write(text.slice(at, at + 7));
    await new Promise((resolve) => setImmediate(resolve));
  }
}

test('unescaped non-ASCII bytes in a query reach the service unchanged, also with KVORUM_FRAMING=node', async () => {
  vi.stubEnv('KVORUM_FRAMING', 'node');
  onTestFinished(() => void vi.unstubAllEnvs());
  let line = '';
  const service = await startPlainServer((socket) =>
    socket.on('data', (bytes) => {
      line = bytes.toString('latin1').split('\r\n', 1)[0] ?? '';
      socket.write('HTTP/1.1 204 None\r\n\r\n');
    }),
  );
  const { url } = await startGateway({ services: { a: [service] } });
  const every = Array.from({ length: 128 }, (_, at) => String.fromCharCode(128 + at)).join('');
  await new PlainClient(url).send(`GET /a?q=${every} HTTP/1.1\r\nHost: a\r\n\r\n`).until(' 204 ');
  expect(line).toBe(`GET /a?q=${every} HTTP/1.1`);
});

test.each([
  ['HTTP/1.1', `${ASK}\r\n`, 'Connection: keep-alive\r\nKeep-Alive: timeout=75\r\n'],
  ['HTTP/1.0', 'GET /a HTTP/1.0\r\nConnection: keep-alive\r\n\r\n', 'Connection: keep-alive\r\n'],
  ['HTTP/1.0 by default', 'GET /a HTTP/1.0\r\n\r\n', 'Connection: close\r\n'],
])('the response says whether the connection is kept alive: %s', async (_, ask, expected) => {
  const client = new PlainClient(await startResponder()).send(ask);
  expect(await client.until('fine')).toContain(expected);
  if (expected.includes('close')) await client.untilClosed();
  else await client.send(ask).until(/fine[^]*fine/);
});

test('a body that arrives after its response is not parsed as the next request', async () => {
  const client = new PlainClient(await startResponder());
  await client
    .send(`${POST.replace('/a', '/a/early')}Content-Length: ${ASK.length + 2}\r\n\r\n`)
    .until('early');
  await client.send(`${ASK}\r\n`).send(`${ASK}\r\n`).until('fine');
  client.send(`${ASK}Connection: close\r\n\r\n`);
  expect((await client.untilClosed()).match(/fine/g)).toHaveLength(2);
});

test('a caller that waits for 100 Continue keeps its connection only if it was asked for the body', async () => {
  const url = await startResponder();
  const expecting = `${POST}Expect: 100-continue\r\nContent-Length: 4\r\n\r\n`;
  const taken = new PlainClient(url).send(expecting);
  expect(await taken.until('Continue\r\n\r\n')).toBe('HTTP/1.1 100 Continue\r\n\r\n');
  expect(await taken.send('text').until('fine')).toContain('Connection: keep-alive');
  const refused = new PlainClient(url).send(expecting.replace('/a', '/nowhere'));
  expect(await refused.untilClosed()).toMatch(/^HTTP\/1\.1 404 [^]*Connection: close/);
});

test('a caller that half-closes mid-request gets a response, and one that half-closes while waiting gets none', async () => {
  const url = await startResponder();
  const early = new PlainClient(url).send(`${POST}Content-Length: 5\r\n\r\nhe`);
  early.socket.end();
  expect(await early.untilClosed()).toMatch(/^HTTP\/1\.1 400 [^]*the request is incomplete/);
  const silent = await startGateway({ services: { a: [await startInstance(() => undefined)] } });
  const waiting = new PlainClient(silent.url).send(`${ASK}\r\n`);
  waiting.socket.end();
  expect(await waiting.untilClosed()).toBe('');
  await untilIdle(silent.url);
});

test('a caller that sends too slowly gets 408', async () => {
  const url = await startResponder({ requestMs: 1_000 });
  const clients = [ASK, `${POST}Content-Length: 5\r\n\r\nhe`].map((text) => new PlainClient(url).send(text));
  for (const client of clients) expect(await client.untilClosed()).toMatch(/^HTTP\/1\.1 408 [^]*"too-slow"/);
});

test('a malformed request whose caller resets its connection affects no other request', async () => {
  const url = await startResponder();
  const { socket } = new PlainClient(url).send('odd\r\n\r\n');
  await once(socket, 'data');
  socket.resetAndDestroy();
  expect((await fetch(`${url}/a`)).status).toBe(200);
});

test('a WebSocket upgrade waits until the previous request has its response', async () => {
  let serviceResponse: ServerResponse | undefined;
  const url = await startInstance(
    (_, response) => void (serviceResponse = response),
    (server) =>
      server.on('upgrade', (_, socket) => socket.end('HTTP/1.1 403 No\r\nContent-Length: 0\r\n\r\n')),
  );
  const gateway = await startGateway({ services: { a: [url] } });
  const client = new PlainClient(gateway.url);
  client.send(`${ASK}\r\n${ASK}Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n`);
  await until('the first request', () => serviceResponse);
  serviceResponse?.end('fine');
  expect(await client.untilClosed()).toMatch(/ 200 OK[^]*fineHTTP\/1\.1 403 No/);
});

test('a download is complete however the socket accepts its writes', async () => {
  const bytes = 4 * 1_024 * 1_024;
  const url = await startInstance((_, response) => void response.end(Buffer.alloc(bytes, 'x')));
  const gateway = await startGateway({ services: { a: [url] } });
  const response = await fetch(`${gateway.url}/a`, { signal: AbortSignal.timeout(30_000) });
  expect((await response.text()).length).toBe(bytes);
});

test('concurrent messages that arrive in chunks are not mixed up', async () => {
  const service = await startPlainServer((socket) => {
    let received = '';
    socket.on('data', (bytes) => {
      received += bytes.toString();
      const [, name, body] = /\/a\/(\w)[^]*\r\n\r\n(\w{50})$/.exec(received) ?? [];
      if (name === undefined || body === undefined) return;
      received = '';
      void sendInChunks(socket, `HTTP/1.1 200 OK\r\nX-Name: ${name}\r\nContent-Length: 50\r\n\r\n${body}`);
    });
  });
  const { url } = await startGateway({ services: { a: [service] } });
  await Promise.all(
    Array.from('abcdefgh', async (name) => {
      const client = new PlainClient(url);
      const body = name.repeat(50);
      await sendInChunks(
        client.socket,
        `${POST.replace('/a', `/a/${name}`)}Content-Length: 50\r\n\r\n${body}`,
      );
      expect(await client.until(body)).toContain(`X-Name: ${name}\r\n`);
    }),
  );
});
