import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import {
  type ClientHttp2Session,
  connect,
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
} from 'node:http2';
import { buffer } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { until } from '../../../support/until.ts';
import { startGateway, startInstance, untilIdle } from './gateway-fixture.ts';

interface ReceivedResponse {
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

/** Opens a cleartext HTTP/2 connection, which is closed at the end of the test. */
function open(url: string): ClientHttp2Session {
  const session = connect(url);
  session.on('error', () => undefined);
  onTestFinished(() => session.destroy());
  return session;
}

/** Sends a request, and returns its complete response. */
async function ask(
  session: ClientHttp2Session,
  headers: OutgoingHttpHeaders,
  body?: Buffer,
): Promise<ReceivedResponse> {
  const stream = session.request(headers, { endStream: body === undefined });
  if (body !== undefined) stream.end(body);
  const head = new Promise<IncomingHttpHeaders>((resolve, reject) =>
    stream.once('response', resolve).once('error', reject),
  );
  return { headers: await head, body: await buffer(stream) };
}

test('HTTP/2 callers get the same responses as HTTP/1 callers', async () => {
  const url = await startInstance((request, response) => {
    response.writeHead(201, {
      'x-method': request.method,
      'x-cookie': request.headers.cookie ?? '',
      'set-cookie': ['a=1', 'b=2'],
    });
    request.pipe(response);
  });
  const gateway = await startGateway({ services: { a: [url] } });
  const session = open(gateway.url);
  const body = randomBytes(1_000_000);
  const headers = { ':method': 'POST', ':path': '/a/x?y=1', cookie: ['c=3', 'd=4'] };
  const response = await ask(session, headers, body);
  expect(response.headers).toMatchObject({
    ':status': 201,
    'x-method': 'POST',
    'x-cookie': 'c=3; d=4',
    'set-cookie': ['a=1', 'b=2'],
  });
  expect(response.headers).not.toHaveProperty('connection');
  expect(response.body.equals(body)).toBe(true);
  const head = await ask(session, { ':method': 'HEAD', ':path': '/a' });
  expect([head.headers[':status'], head.body.length]).toEqual([201, 0]);
  expect((await ask(session, { ':path': '/unknown' })).headers[':status']).toBe(404);
  expect((await ask(session, { ':path': '/livez' })).body.toString()).toBe('ok\n');
  await untilIdle(gateway.url);
});

test('many requests share a connection, and an unread response blocks no other', async () => {
  const url = await startInstance((request, response) =>
    response.end(request.url === '/a/big' ? Buffer.alloc(30_000_000) : request.url),
  );
  const gateway = await startGateway({ services: { a: [url] } });
  const session = open(gateway.url);
  const slow = session.request({ ':path': '/a/big' });
  await new Promise((resolve) => slow.once('response', resolve));
  const paths = Array.from({ length: 300 }, (_, at) => `/a/${at}`);
  const responses = await Promise.all(paths.map((path) => ask(session, { ':path': path })));
  expect(responses.map(({ body }) => body.toString())).toEqual(paths);
  expect((await buffer(slow)).length).toBe(30_000_000);
});

test('a request that its caller cancels is cancelled at the service too', async () => {
  let ended = 0;
  const url = await startInstance((_, response) => {
    response.write('begin');
    response.once('close', () => ended++);
  });
  const gateway = await startGateway({ services: { a: [url] } });
  const session = open(gateway.url);
  for (let times = 0; times < 3; times++) {
    const stream = session.request({ ':path': '/a' });
    await new Promise((resolve) => stream.once('data', resolve));
    stream.close();
  }
  await untilIdle(gateway.url);
  expect(ended).toBe(3);
});

test('a graceful shutdown loses no HTTP/2 request', async () => {
  const held: ServerResponse[] = [];
  const url = await startInstance((_, response) => void held.push(response));
  const gateway = await startGateway({ services: { a: [url] } }, { limits: { drainMs: 60_000 } });
  const session = open(gateway.url);
  await ask(session, { ':path': '/livez' });
  const responses = Promise.all(Array.from({ length: 20 }, () => ask(session, { ':path': '/a' })));
  await until('the requests', () => held.length === 20);
  const closing = gateway.close();
  await once(session, 'goaway');
  for (const response of held) response.end('late');
  await closing;
  expect((await responses).map(({ body }) => body.toString())).toEqual(Array(20).fill('late'));
  expect(session.closed).toBe(true);
});
