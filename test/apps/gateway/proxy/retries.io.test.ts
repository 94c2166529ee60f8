import { EventEmitter, once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { createServer } from 'node:net';
import type { AddressInfo, Server, Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { refusingPorts } from '../../../support/refusing-ports.ts';
import { ChangingSettings, PlainClient, startGateway, startInstance } from './gateway-fixture.ts';

/**
 * Starts an instance that reads each request and then closes the connection. Records each request's method in `requests`.
 */
async function startClosingInstance(requests: string[]): Promise<string> {
  const server = createServer((socket) => {
    socket.on('error', () => undefined);
    socket.once('data', (bytes) => {
      requests.push(bytes.toString('latin1').split(' ', 1)[0] ?? '');
      socket.destroy();
    });
  });
  return listen(server);
}

async function listen(server: Server): Promise<string> {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Returns a URL that refuses connections until the test ends. */
async function unreachableUrl(): Promise<string> {
  const { ports, release } = await refusingPorts(1);
  onTestFinished(release);
  return `http://127.0.0.1:${ports[0]}`;
}

test('a POST without an idempotency key is not retried if an instance may have received it', async () => {
  const requests: string[] = [];
  const urls = [await startClosingInstance(requests), await startClosingInstance(requests)];
  const gateway = await startGateway({ services: { a: urls } });
  const response = await fetch(`${gateway.url}/a`, { method: 'POST', body: 'pay' });
  expect(response.status).toBe(502);
  expect(await response.json()).toMatchObject({ outcome: 'unknown', retryable: false });
  expect(requests).toEqual(['POST']);
  // The idempotency key makes the retry safe.
  await fetch(`${gateway.url}/a`, { method: 'POST', body: 'pay', headers: { 'idempotency-key': '1' } });
  expect(requests).toHaveLength(3);
});

test('a failed GET is retried once, on another instance', async () => {
  const requests: string[] = [];
  const urls = [await startClosingInstance(requests), await startClosingInstance(requests)];
  const gateway = await startGateway({ services: { a: urls } });
  expect((await fetch(`${gateway.url}/a`)).status).toBe(502);
  expect(requests).toEqual(['GET', 'GET']);
});

test('a POST reaches the only reachable instance out of four', async () => {
  const good = await startInstance((_, response) => response.end('fine'));
  const urls = [await unreachableUrl(), await unreachableUrl(), await unreachableUrl(), good];
  const gateway = await startGateway({ services: { a: urls } });
  for (let times = 0; times < 5; times++)
    expect((await fetch(`${gateway.url}/a`, { method: 'POST', body: 'x' })).status).toBe(200);
});

test('a GET is retried on an instance from the latest configuration if its instance was replaced', async () => {
  const held = new EventEmitter();
  const former = await startInstance(({ socket }) => void held.emit('request', socket));
  const next = await startInstance((_, response) => response.end('next'));
  const settings = new ChangingSettings({ services: { a: [former] } });
  const gateway = await startGateway(settings);
  const response = fetch(`${gateway.url}/a`);
  const [socket] = (await once(held, 'request')) as [Socket];
  settings.change({ services: { a: [next] }, revision: 2 });
  socket.destroy();
  expect(await (await response).text()).toBe('next');
});

test('a GET succeeds even if the only instance has closed its idle connection', async () => {
  const server = createServer((socket) => {
    socket.on('error', () => undefined);
    socket.once('data', () => {
      socket.write('HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nfine');
      socket.once('data', () => socket.destroy());
    });
  });
  const gateway = await startGateway({ services: { a: [await listen(server)] } });
  // The first round leaves several idle connections in the pool for the later requests.
  for (const count of [3, 1, 1, 1]) {
    const responses = await Promise.all(Array.from({ length: count }, () => fetch(`${gateway.url}/a`)));
    expect(responses.map(({ status }) => status)).toEqual(responses.map(() => 200));
  }
});

test('an unreachable instance fails no request, and the circuit breaker soon ejects it', async () => {
  const bodies: string[] = [];
  const alive = await startInstance((request, response) => {
    let body = '';
    request
      .on('data', (bytes: Buffer) => (body += bytes.toString()))
      .on('end', () => {
        bodies.push(body);
        response.end();
      });
  });
  const gateway = await startGateway({ services: { a: [await unreachableUrl(), alive] } });
  for (let at = 0; at < 30; at++) {
    const response = await fetch(`${gateway.url}/a`, { method: 'POST', body: `order ${at}` });
    expect(response.status).toBe(200);
  }
  expect(bodies).toEqual(Array.from({ length: 30 }, (_, at) => `order ${at}`));
  const metrics = await (await fetch(`${gateway.metricsUrl}/metrics`)).text();
  expect(Number(/retries_total\{service="a"\} (\d+)/.exec(metrics)?.[1] ?? 0)).toBeLessThanOrEqual(5);
});

test('a request that gets 503 is retried on another instance with the same body', async () => {
  const busy = await startInstance((request, response) => {
    request.resume().on('end', () => response.writeHead(503).end('busy'));
  });
  const alive = await startInstance((request, response) => void request.pipe(response));
  const gateway = await startGateway({ services: { a: [busy, alive] } });
  for (let at = 0; at < 10; at++) {
    const response = await fetch(`${gateway.url}/a`, { method: 'PUT', body: `text ${at}` });
    expect(await response.text()).toBe(`text ${at}`);
  }
});

test('the gateway responds with 503 if a service has no instances, and with 504 if it hangs', async () => {
  const silent = await startInstance(() => undefined);
  const gateway = await startGateway({ services: { a: [silent] }, route: { timeoutMs: 100 } });
  const late = await fetch(`${gateway.url}/a`);
  expect(late.status).toBe(504);
  expect(await late.json()).toMatchObject({ code: 'too-late', retryable: true });
  const none = await startGateway({ services: { a: [] } });
  const response = await fetch(`${none.url}/a`);
  expect(response.status).toBe(503);
  expect(response.headers.get('retry-after')).toBe('1');
});

test('a client disconnect aborts the upstream request and does not count as a failure of the instance', async () => {
  const arrived = new EventEmitter();
  const url = await startInstance((_, response) => arrived.emit('request', response));
  const gateway = await startGateway({ services: { a: [url] } });
  const request = once(arrived, 'request') as Promise<[ServerResponse]>;
  const client = new PlainClient(gateway.url).send('GET /a HTTP/1.1\r\nHost: a\r\n\r\n');
  const [response] = await request;
  const left = once(response, 'close');
  client.socket.destroy();
  await left;
  const report = (await (await fetch(`${gateway.metricsUrl}/_kvorum/gateway`)).json()) as {
    readonly states: readonly { readonly inFlight: number }[];
    readonly routes: readonly { readonly labels: { readonly status: string } }[];
  };
  expect(report.states).toMatchObject([{ inFlight: 0, isUsed: true }]);
  expect(report.routes.map(({ labels }) => labels.status)).toEqual(['4xx']);
});

test("the gateway's error responses include CORS headers", async () => {
  const headers = { 'access-control-allow-origin': 'https://shop.example.com' };
  const closed = await startInstance((request) => request.socket.destroy());
  const gateway = await startGateway(
    { services: { closed: [closed], gone: [] }, route: { bodyBytesMax: 10 } },
    { guard: { admit: () => ({ kind: 'admitted', headers }) } },
  );
  const ask = async (path: string, body?: string): Promise<unknown> => {
    const response = await fetch(`${gateway.url}/${path}`, {
      method: 'POST',
      ...(body !== undefined && { body }),
    });
    return [response.status, response.headers.get('access-control-allow-origin')];
  };
  const origin = headers['access-control-allow-origin'];
  expect(await ask('closed')).toEqual([502, origin]);
  expect(await ask('gone')).toEqual([503, origin]);
  expect(await ask('closed', 'more than 10 bytes')).toEqual([413, origin]);
});
