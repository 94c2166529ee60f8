import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect,
  constants,
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
} from 'node:http2';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { startGateway, startInstance, startPlainServer, startFixedResponder } from './gateway-fixture.ts';
import { startHttp2 } from './http2-fixture.ts';

/** Opens an HTTP/2 connection to a gateway in front of a service. */
async function openTo(service: string, protocol?: 'h2' | 'grpc'): Promise<ClientHttp2Session> {
  const gateway = await startGateway({
    services: { a: [service] },
    ...(protocol !== undefined && { service: { protocol } }),
  });
  const session = connect(gateway.url, { maxSendHeaderBlockLength: 200_000 });
  session.on('error', () => undefined);
  onTestFinished(() => session.destroy());
  return session;
}

async function headOf(stream: ClientHttp2Stream): Promise<IncomingHttpHeaders> {
  return (await once(stream, 'response'))[0] as IncomingHttpHeaders;
}

async function ask(
  session: ClientHttp2Session,
  headers: OutgoingHttpHeaders = {},
): Promise<[IncomingHttpHeaders, string]> {
  const stream = session.request({ ':path': '/a', ...headers });
  return [await headOf(stream), await text(stream)];
}

test("a service's hop-by-hop headers do not reach HTTP/2 callers", async () => {
  // Apache advertises HTTP/2 like this, and Safari rejects such a response.
  const fields = 'Upgrade: h2,h2c\r\nConnection: Upgrade, X-Hop, close\r\nKeep-Alive: timeout=5\r\nX-Hop: 1';
  const session = await openTo(
    await startFixedResponder(`HTTP/1.1 200 OK\r\n${fields}\r\nX-Own:  a \r\nContent-Length: 2\r\n\r\nok`),
  );
  const [head, body] = await ask(session);
  expect(body).toBe('ok');
  expect(Object.keys(head).toSorted()).toEqual([
    ':status',
    'content-length',
    'date',
    'x-own',
    'x-request-id',
  ]);
  expect(head['x-own']).toBe('a');
});

test.each([
  ['204 with a length', 'GET', 'HTTP/1.1 204 No Content\r\nContent-Length: 0\r\n\r\n'],
  [
    '304 with the length of the page',
    'GET',
    'HTTP/1.1 304 Not Modified\r\nContent-Length: 5\r\nETag: "a"\r\n\r\n',
  ],
  ['an answer to HEAD', 'HEAD', 'HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\n'],
  ['an answer to HEAD in chunks', 'HEAD', 'HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n'],
  ['an empty answer in chunks', 'GET', 'HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n'],
])('%s completes cleanly for HTTP/2 callers', async (_, method, rawResponse) => {
  const session = await openTo(await startFixedResponder(rawResponse));
  for (let times = 0; times < 3; times++) {
    const stream = session.request({ ':method': method, ':path': '/a' });
    expect((await headOf(stream))[':status']).toBe(Number(rawResponse.slice(9, 12)));
    expect(await text(stream)).toBe('');
    expect(stream.rstCode).toBe(constants.NGHTTP2_NO_ERROR);
  }
});

test('requests without a body are forwarded without one', async () => {
  const url = await startInstance(({ headers, method }, response) =>
    response.end(JSON.stringify([method, headers['content-length'], headers['transfer-encoding']])),
  );
  const session = await openTo(url);
  expect((await ask(session))[1]).toBe('["GET",null,null]');
  expect((await ask(session, { ':method': 'DELETE' }))[1]).toMatch(/^\["DELETE",(null|"0"),null\]$/);
  expect((await ask(session, { ':method': 'POST', 'content-length': '0' }))[1]).toBe('["POST","0",null]');
});

test('an HTTP/2 caller may wait for 100 Continue before it sends the body', async () => {
  const url = await startInstance((request, response) => void request.pipe(response));
  const session = await openTo(url);
  const stream = session.request(
    { ':method': 'POST', ':path': '/a', expect: '100-continue' },
    { endStream: false },
  );
  await once(stream, 'continue');
  stream.end('hello');
  expect((await headOf(stream))[':status']).toBe(200);
  expect(await text(stream)).toBe('hello');
});

test('early hints reach HTTP/2 callers', async () => {
  const url = await startInstance((_, response) =>
    response.writeEarlyHints({ link: '</a.css>; rel=preload' }, () => response.end('ok')),
  );
  const stream = (await openTo(url)).request({ ':path': '/a' });
  const [hints] = (await once(stream, 'headers')) as [IncomingHttpHeaders];
  expect(hints).toMatchObject({ ':status': 103, link: '</a.css>; rel=preload' });
  expect(await text(stream)).toBe('ok');
});

test('headers with 50 KB of cookies are accepted, and larger ones get 431', async () => {
  const session = await openTo(await startFixedResponder('HTTP/1.1 204 No Content\r\n\r\n'));
  const statusWith = async (cookies: number): Promise<unknown> => {
    const cookie = Array.from({ length: cookies }, (_, at) => `c${at}=${'x'.repeat(990)}`);
    return (await ask(session, { cookie }))[0][':status'];
  };
  expect([await statusWith(50), await statusWith(80), await statusWith(0)]).toEqual([204, 431, 204]);
});

test('response headers do not wait for the body', async () => {
  const held: { end(text: string): unknown }[] = [];
  const http1 = await startInstance((_, response) => {
    response.flushHeaders();
    held.push(response);
  });
  const http2 = await startHttp2((stream) => {
    stream.respond({ ':status': 200 });
    held.push(stream);
  });
  for (const session of [await openTo(http1), await openTo(http2.url, 'h2')]) {
    const stream = session.request({ ':path': '/a' });
    expect((await headOf(stream))[':status']).toBe(200);
    held.pop()?.end('late');
    expect(await text(stream)).toBe('late');
  }
});

test("a caller's hop-by-hop headers do not reach an HTTP/2 service", async () => {
  const { url } = await startHttp2((stream, headers) => {
    stream.respond({ ':status': 200 });
    stream.end(JSON.stringify(headers));
  });
  const gateway = await startGateway({ services: { a: [url] }, service: { protocol: 'h2' } });
  const headers = { connection: 'keep-alive, x-hop', 'x-hop': '1', 'keep-alive': 'timeout=5', 'x-own': '1' };
  const call = request(`${gateway.url}/a`, { headers }).end();
  const [response] = (await once(call, 'response')) as [IncomingMessage];
  const got = JSON.parse(await text(response)) as object;
  expect(got).toHaveProperty('x-own', '1');
  for (const name of ['connection', 'keep-alive', 'x-hop', 'host']) expect(got).not.toHaveProperty(name);
});

test('a call that fails immediately reports its error, even though the caller is still sending', async () => {
  const { url } = await startHttp2((stream) => {
    const trailers = { 'grpc-status': '7', 'grpc-message': 'no' };
    // Node then resets the unread stream with NO_ERROR. `close()` would do so before the headers are sent.
    stream.respond({ ':status': 200, 'content-type': 'application/grpc', ...trailers }, { endStream: true });
  });
  const session = await openTo(url, 'grpc');
  for (let times = 0; times < 5; times++) {
    const stream = session.request({ ':method': 'POST', ':path': '/a', 'content-type': 'application/grpc' });
    stream.on('error', () => undefined);
    stream.write(Buffer.alloc(200_000));
    expect(await headOf(stream)).toMatchObject({ ':status': 200, 'grpc-status': '7', 'grpc-message': 'no' });
    stream.resume().end();
    await once(stream, 'close');
    expect(stream.rstCode).toBe(constants.NGHTTP2_NO_ERROR);
  }
});

test.each([2, 16_384, 200_000])(
  'trailers follow a response of %d bytes that has a Content-Length',
  async (length) => {
    const { url } = await startHttp2((stream) => {
      stream.respond({ ':status': 200, 'content-length': length }, { waitForTrailers: true });
      stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
      stream.end(Buffer.alloc(length));
    });
    const gateway = await startGateway({ services: { a: [url] }, service: { protocol: 'grpc' } });
    const session = connect(gateway.url);
    onTestFinished(() => session.destroy());
    const stream = session.request({ ':path': '/a' });
    const trailers = once(stream, 'trailers');
    expect(await text(stream)).toHaveLength(length);
    expect((await trailers)[0]).toMatchObject({ 'grpc-status': '0' });
  },
);

test.each([
  { te: 'trailers', announced: {}, passes: true },
  { te: '', announced: { trailer: 'x-sum' }, passes: true },
  { te: '', announced: {}, passes: false },
])('trailers reach an HTTP/1.1 caller if either side expects them: %o', async ({ te, announced, passes }) => {
  const { url } = await startHttp2((stream) => {
    stream.respond({ ':status': 200, 'content-length': 5, ...announced }, { waitForTrailers: true });
    stream.on('wantTrailers', () => stream.sendTrailers({ 'x-sum': '1' }));
    stream.end('hello');
  });
  const gateway = await startGateway({ services: { a: [url] }, service: { protocol: 'h2' } });
  const call = request(`${gateway.url}/a`, { headers: te === '' ? {} : { te } }).end();
  const [response] = (await once(call, 'response')) as [IncomingMessage];
  expect(await text(response)).toBe('hello');
  expect(response.trailers).toEqual(passes ? { 'x-sum': '1' } : {});
  expect(response.headers['content-length']).toBe(passes ? undefined : '5');
  const inHttp2 = (await openTo(url, 'h2')).request({ ':path': '/a', te: 'trailers' });
  expect(await headOf(inHttp2)).toHaveProperty('content-length', '5');
});

test('a slow caller gets the whole response, even though the service has already closed the stream', async () => {
  const { url } = await startHttp2((stream) => {
    stream.respond({ ':status': 200 }, { waitForTrailers: true });
    stream.on('wantTrailers', () => {
      stream.sendTrailers({ 'grpc-status': '0' });
      // Servers do this if the caller has not finished its request. Node drops trailers that have not been sent yet.
      setImmediate(() => stream.close(constants.NGHTTP2_NO_ERROR));
    });
    stream.end(Buffer.alloc(500_000));
  });
  const stream = (await openTo(url, 'grpc')).request({ ':method': 'POST', ':path': '/a' });
  stream.write('x');
  const trailers = once(stream, 'trailers');
  await headOf(stream);
  await new Promise((resolve) => setTimeout(resolve, 50));
  expect(await text(stream)).toHaveLength(500_000);
  expect((await trailers)[0]).toMatchObject({ 'grpc-status': '0' });
});

test('an HTTP/2 caller learns why its upload was rejected, even though the service closes the connection', async () => {
  const url = await startPlainServer((socket) =>
    socket.once('data', () => socket.end('HTTP/1.1 401 Unauthorized\r\nContent-Length: 2\r\n\r\nno')),
  );
  const session = await openTo(url);
  for (let times = 0; times < 5; times++) {
    const stream = session.request({ ':method': 'POST', ':path': '/a' });
    stream.end(Buffer.alloc(3_000_000));
    expect((await headOf(stream))[':status']).toBe(401);
    expect(await text(stream)).toBe('no');
  }
});
