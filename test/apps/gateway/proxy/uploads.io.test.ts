import { once } from 'node:events';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { PROXY_LIMITS } from '../../../../src/apps/gateway/proxy-limits.ts';
import { StoppedClock } from '../../../support/stopped-clock.ts';
import { until } from '../../../support/until.ts';
import { PlainClient, startGateway, startInstance } from './gateway-fixture.ts';

const POST = 'POST /a HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n';

test("a slow upload may take longer than the service's timeout", async () => {
  const timeoutMs = 20;
  let received = 0;
  const url = await startInstance((request, response) => {
    request.on('data', ({ length }: Buffer) => (received += length)).on('end', () => response.end('stored'));
  });
  const gateway = await startGateway({ services: { a: [url] }, route: { timeoutMs } });
  using clock = StoppedClock.ofServers();
  const client = new PlainClient(gateway.url).send(POST);
  for (let sent = 1; sent <= 3; sent++) {
    client.send('1\r\nx\r\n');
    await until('the chunk', () => received === sent);
    clock.advance(2 * timeoutMs);
    // Lets the gateway's timer fire.
    await sleep(2 * timeoutMs);
  }
  client.send('0\r\n\r\n');
  expect(await client.until(/stored|\}\n/)).toMatch(/^HTTP\/1\.1 200 /);
});

test('a request times out if the service does not read its large body', async () => {
  const url = await startInstance((request) => void request.pause());
  const gateway = await startGateway({ services: { a: [url] }, route: { timeoutMs: 500 } });
  const client = new PlainClient(gateway.url).send(POST);
  const chunk = `10000\r\n${'x'.repeat(65_536)}\r\n`;
  const write = (): void => {
    while (client.socket.writable && client.socket.write(chunk));
  };
  client.socket.on('drain', write);
  write();
  expect(await client.until('}\n')).toMatch(/^HTTP\/1\.1 504 /);
});

test('a request times out if the service hangs after the upload', async () => {
  const url = await startInstance((request) => void request.resume());
  const gateway = await startGateway({ services: { a: [url] }, route: { timeoutMs: 50 } });
  const client = new PlainClient(gateway.url).send(POST);
  await sleep(100);
  client.send('1\r\nx\r\n0\r\n\r\n');
  expect(await client.until('}\n')).toMatch(/^HTTP\/1\.1 504 /);
});

test('the request timeout allows 1 GB at 5 Mbit/s, but aborts an upload that never completes', async () => {
  expect(PROXY_LIMITS.requestMs).toBeGreaterThan((8e9 / 5e6) * 1_000);
  const url = await startInstance((request) => void request.resume());
  const gateway = await startGateway({ services: { a: [url] } }, { limits: { requestMs: 500 } });
  const client = new PlainClient(gateway.url).send(`${POST}1\r\nx\r\n`);
  expect(await client.untilClosed()).toMatch(/^HTTP\/1\.1 408 /);
});

test('a service may reject an upload early and close the connection', async () => {
  const url = await startInstance(({ url }, response) => {
    // Simple servers send neither Content-Length nor Transfer-Encoding.
    if (url === '/a/plain') response.removeHeader('transfer-encoding');
    else response.setHeader('content-length', 8);
    response.writeHead(413, { connection: 'close' }).end('too much');
  });
  const gateway = await startGateway({ services: { a: [url] } });
  const body = 'x'.repeat(4_000_000);
  for (let at = 0; at < 30; at++) {
    const [path, end] = at % 2 === 0 ? ['/a', 'too much'] : ['/a/plain', '\r\ntoo much\r\n0\r\n\r\n'];
    const client = new PlainClient(gateway.url);
    client.send(`POST ${path} HTTP/1.1\r\nHost: a\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
    const response = await client.until(end);
    expect(response).toMatch(/^HTTP\/1\.1 413 /);
    expect(response).toContain(end);
  }
});

test('a client that is still uploading gets its response without a connection reset', async () => {
  const url = await startInstance((_, response) => response.writeHead(413).end('too much'));
  const gateway = await startGateway({ services: { a: [url] } });
  const { hostname: host, port } = new URL(gateway.url);
  const socket = connect({ host, port: Number(port), allowHalfOpen: true }).resume();
  const length = 8_000_000;
  socket.write(`POST /a HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Length: ${length}\r\n\r\n`);
  await once(socket, 'end');
  // `once` rejects on a socket error, so a connection reset fails the test.
  for (let sent = 0; sent < length; sent += 80_000)
    if (!socket.write('x'.repeat(80_000))) await once(socket, 'drain');
  socket.end();
  await once(socket, 'close');
  expect(socket.bytesWritten).toBeGreaterThan(length);
});
