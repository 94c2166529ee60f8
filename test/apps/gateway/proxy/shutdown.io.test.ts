import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { connect } from 'node:net';
import { expect, test } from 'vitest';
import { until } from '../../../support/until.ts';
import { PlainClient, startGateway, startInstance, TIMEOUT_MS } from './gateway-fixture.ts';

/** Waits until the gateway refuses new connections. */
async function untilRefusing(url: string): Promise<void> {
  await until('the end of new connections', () =>
    fetch(`${url}/livez`).then(
      () => undefined,
      () => true,
    ),
  );
}

test('during graceful shutdown, a gateway reports that it is not ready and completes in-flight requests', async () => {
  let slowResponse: ServerResponse | undefined;
  const url = await startInstance(({ url }, response) => {
    if (url === '/a/slow') slowResponse = response;
    else response.end();
  });
  // The notice period is long enough that clients on a busy host also see the readiness change.
  const limits = { noticeMs: 2_000, drainMs: 20_000 };
  const gateway = await startGateway({ services: { a: [url] } }, { limits });
  const isReady = async (): Promise<boolean> => (await fetch(`${gateway.url}/readyz`)).ok;
  // These clients behave like a load balancer: they stop sending once the gateway is not ready.
  const statuses = new Set<number>();
  const callers = Array.from({ length: 4 }, async () => {
    while (await isReady()) statuses.add((await fetch(`${gateway.url}/a`, { method: 'POST' })).status);
  });
  const slow = new PlainClient(gateway.url).send('GET /a/slow HTTP/1.1\r\nHost: a\r\n\r\n');
  const late = new PlainClient(gateway.url).send('GET /nowhere HTTP/1.1\r\n');
  await fetch(`${gateway.url}/a`);
  const closing = gateway.close();
  await Promise.all(callers);
  expect([...statuses]).toEqual([200]);
  await untilRefusing(gateway.url);
  expect(await late.send('Host: a\r\n\r\n').until('}\n')).toMatch(/^HTTP\/1\.1 404 [^]*Connection: close/i);
  slowResponse?.end('done');
  expect(await slow.untilClosed()).toMatch(/^HTTP\/1\.1 200 OK[^]*Connection: close[^]*done/i);
  await closing;
  await gateway.closed;
});

test('a request on a connection opened just before shutdown gets a response', async () => {
  const url = await startInstance((_, response) => response.end('in time'));
  const gateway = await startGateway({ services: { a: [url] } }, { limits: { lateRequestMs: TIMEOUT_MS } });
  const client = new PlainClient(gateway.url);
  await once(client.socket, 'connect');
  // The gateway accepts connections in order, so this response proves that it accepted the first connection.
  await new PlainClient(gateway.url).send('GET /a HTTP/1.0\r\n\r\n').untilClosed();
  const closing = gateway.close();
  await untilRefusing(gateway.url);
  client.send('GET /a HTTP/1.1\r\nHost: a\r\n\r\n');
  expect(await client.untilClosed()).toMatch(/^HTTP\/1\.1 200 OK[^]*Connection: close[^]*in time/i);
  await closing;
});

test('during shutdown, a gateway accepts the connections still in its listen backlog', async () => {
  const url = await startInstance((_, response) => response.end('in time'));
  const gateway = await startGateway({ services: { a: [url] } }, { limits: { lateRequestMs: TIMEOUT_MS } });
  const clients = Array.from({ length: 30 }, () =>
    new PlainClient(gateway.url).send('GET /a HTTP/1.1\r\nHost: a\r\n\r\n'),
  );
  const closing = gateway.close();
  // Blocks the event loop, as in a busy process, so that the notice period ends before the gateway accepts any connection.
  process.nextTick(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10));
  for (const client of clients) expect(await client.untilClosed()).toContain('in time');
  await closing;
});

test('during shutdown, a gateway responds to all pipelined requests', async () => {
  const waiting: ServerResponse[] = [];
  let isStopping = false;
  const url = await startInstance((_, response) => {
    if (isStopping) response.end('done');
    else waiting.push(response);
  });
  const gateway = await startGateway({ services: { a: [url] } }, { limits: { drainMs: 20_000 } });
  const client = new PlainClient(gateway.url).send('GET /a HTTP/1.1\r\nHost: a\r\n\r\n'.repeat(3));
  await until('a request', () => waiting.length > 0);
  const closing = gateway.close();
  await untilRefusing(gateway.url);
  isStopping = true;
  for (const response of waiting) response.end('done');
  expect((await client.untilClosed()).match(/done/g)).toHaveLength(3);
  await closing;
});

test('an endless stream does not block shutdown', async () => {
  const url = await startInstance((_, response) => {
    response.writeHead(200, { 'content-type': 'text/event-stream' }).write('data: 1\n\n');
  });
  const gateway = await startGateway({ services: { a: [url] } }, { limits: { drainMs: 50 } });
  const client = new PlainClient(gateway.url).send('GET /a HTTP/1.1\r\nHost: a\r\n\r\n');
  await client.until('data: 1');
  await gateway.close();
  expect(await client.untilClosed()).not.toContain('\r\n0\r\n');
});

test('during shutdown, a client that is still uploading gets its complete response', async () => {
  let serviceResponse: ServerResponse | undefined;
  const url = await startInstance((_, response) => {
    serviceResponse = response;
  });
  const gateway = await startGateway({ services: { a: [url] } }, { limits: { drainMs: 20_000 } });
  const { hostname: host, port } = new URL(gateway.url);
  const socket = connect({ host, port: Number(port), allowHalfOpen: true }).resume();
  const length = 8_000_000;
  socket.write(`POST /a HTTP/1.1\r\nHost: a\r\nContent-Length: ${length}\r\n\r\n`);
  await until('the request', () => serviceResponse);
  const closing = gateway.close();
  await untilRefusing(gateway.url);
  serviceResponse?.writeHead(413).end('too much');
  await once(socket, 'end');
  // `once` rejects on a socket error, so a connection reset fails the test.
  for (let sent = 0; sent < length; sent += 80_000)
    if (!socket.write('x'.repeat(80_000))) await once(socket, 'drain');
  socket.end();
  await once(socket, 'close');
  await closing;
});
