import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { join } from '../../src/service/join.ts';
import { BuiltInRoutes } from '../../src/service/server/built-in-routes.ts';
import { HttpInterceptor } from '../../src/service/server/http-interceptor.ts';
import { PlainClient } from '../apps/gateway/proxy/gateway-fixture.ts';
import { setUp } from '../client/fixture.ts';
import { until } from '../support/until.ts';
import { listen, startService, urlOf } from './fixture.ts';

test('handlers can be added after join, and health checks do not reach them', async () => {
  const { client: store } = await setUp(1);
  const server = await listen(() => undefined);
  await using service = await join(server, { store, service: 'late', signals: false, noticeMs: 0 });
  const seen: unknown[] = [];
  server.on('request', ({ url }, response) => {
    seen.push(url);
    response.end();
  });
  for (const path of ['/livez', '/readyz?verbose', '/metrics', '/livez/more'])
    expect((await fetch(`${urlOf(service)}${path}`)).status).toBe(200);
  expect(seen).toEqual(['/livez/more']);
});

test('a server whose join failed works as before, and can join under another name', async () => {
  const { client: store } = await setUp(1);
  const server = await listen((_, response) => response.end('own'));
  const options = { store, signals: false, noticeMs: 0 };
  await expect(join(server, { ...options, service: 'a/b' })).rejects.toMatchObject({ code: 'BAD_REQUEST' });
  const { port } = server.address() as { readonly port: number };
  const response = await fetch(`http://127.0.0.1:${port}/livez`);
  expect([await response.text(), response.headers.get('connection')]).toEqual(['own', 'keep-alive']);
  await using service = await join(server, { ...options, service: 'a-b' });
  expect(await (await service.call('a-b').fetch('/livez')).text()).toBe('ok\n');
});

test('a stopping service can close its WebSockets gracefully, and does not wait for unresponsive ones', async () => {
  const { client: store } = await setUp(1);
  const server = await listen((_, response) => response.end());
  const sockets = new WebSocketServer({ server });
  const service = await join(server, { store, service: 'talk', signals: false, noticeMs: 0 });
  service.onDrain(() => {
    for (const socket of sockets.clients) socket.close(1001, 'goodbye');
  });
  const socket = new WebSocket(urlOf(service).replace('http', 'ws'));
  await once(socket, 'open');
  // This client never responds and never disconnects.
  const unresponsive = new WebSocket(urlOf(service).replace('http', 'ws'));
  await once(unresponsive, 'open');
  unresponsive.pause();
  const closed = once(socket, 'close');
  await service.close();
  const [code, reason] = await closed;
  expect([code, String(reason)]).toEqual([1001, 'goodbye']);
  expect(server.listening).toBe(false);
  unresponsive.terminate();
});

test('a stopping service first completes its in-flight responses', async () => {
  const { client: store } = await setUp(1);
  const open: ServerResponse[] = [];
  const service = await startService({ store, service: 'stream' }, (_, response) => {
    response.write('first ');
    open.push(response);
  });
  const response = await fetch(urlOf(service));
  const closing = service.close();
  await until('the end of readiness', async () => {
    const { status } = await fetch(`${urlOf(service)}/readyz`);
    return status === 503;
  });
  // Callers may not know yet that the service is stopping. The response asks them to close the connection.
  const late = await fetch(urlOf(service));
  expect(late.headers.get('connection')).toBe('close');
  for (const each of open) each.end('last');
  expect([await response.text(), await late.text()]).toEqual(['first last', 'first last']);
  await closing;
});

test('a service does not wait for the pipelined requests of a disconnected client', async () => {
  let reached = 0;
  const server = await listen(() => reached++);
  const shared = { isReady: () => true, metrics: undefined, refusalOf: () => undefined };
  const routes = new BuiltInRoutes({ ...shared, isLost: () => false });
  const interceptor = new HttpInterceptor(server, { ...shared, routes, noticeMs: 0 });
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const client = new PlainClient(url).send('GET / HTTP/1.1\r\nHost: a\r\n\r\n'.repeat(5));
  await until('the requests', () => reached === 5);
  client.socket.destroy();
  // The handler never responds, and the interceptor has no timeout of its own.
  await interceptor.finish();
  expect(server.listening).toBe(false);
  await interceptor.end();
});

test('a service suspended during shutdown still serves the requests that arrived meanwhile', async () => {
  const server = await listen((_, response) => response.end('in time'));
  let isStopping = false;
  const isReady = (): boolean => !isStopping;
  const shared = { isReady, metrics: undefined, refusalOf: () => undefined };
  const routes = new BuiltInRoutes({ ...shared, isLost: () => false });
  const interceptor = new HttpInterceptor(server, { ...shared, routes, noticeMs: 20 });
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const request = 'POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n\r\n';
  const known = new PlainClient(url).send(request);
  await known.until('in time');
  known.text = '';
  isStopping = true;
  const finished = interceptor.finish();
  known.send(request);
  const clients = [known, ...Array.from({ length: 30 }, () => new PlainClient(url).send(request))];
  // Blocks the thread, so that the grace period ends before the service can read any request.
  process.nextTick(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 40));
  for (const client of clients) expect(await client.untilClosed()).toContain('in time');
  await finished;
  await interceptor.end();
});
