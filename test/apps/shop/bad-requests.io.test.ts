import { connect as openSocket, type Socket } from 'node:net';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { serveShop } from '../../../src/apps/shop/serve-shop.ts';
import { until } from '../../support/until.ts';
import { type Reply, TestShop } from './shop-fixture.ts';

let shop: TestShop;
const LIMITS = { bodyBytesMax: 4_096, headerBytesMax: 2_048, passwordsWaitingMax: 3 };
/** More clients than the server allows to be logging in or queued for login at once. */
const MANY = 12;
const WRONG = { name: 'nobody', password: 'wrong' };

beforeAll(async () => {
  shop = await TestShop.start({ limits: LIMITS });
});

afterAll(async () => {
  expect(shop.bugs).toEqual([]);
  await shop[Symbol.asyncDispose]();
});

/** Opens a raw connection, and returns it with everything that it receives until it closes. */
function open(
  text: string,
  { url } = shop.server,
): { readonly socket: Socket; readonly response: Promise<string> } {
  const socket = openSocket(Number(new URL(url).port), '127.0.0.1');
  let received = '';
  socket.on('data', (data) => (received += data.toString()));
  const response = new Promise<string>((resolve) => socket.on('close', () => resolve(received)));
  socket.on('error', () => undefined);
  socket.write(text);
  return { socket, response };
}

test('an unknown path gets 404, and a wrong method gets 405 with the allowed methods', async () => {
  expect(await shop.request('GET /v2/users')).toMatchObject({ status: 404, body: { code: 'unknown-path' } });
  const wrong = await shop.request('PUT /v1/products/1');
  expect(wrong).toMatchObject({ status: 405, body: { code: 'wrong-method', requestId: expect.any(String) } });
  expect(wrong.headers.get('allow')).toBe('GET, HEAD, PATCH, DELETE');
  for (const path of ['/%', '/v1/products/%ff', '//', `/v1/products/${'9'.repeat(700)}`])
    expect([400, 404]).toContain((await fetch(`${shop.server.url}${path}`)).status);
  expect(await shop.request('HEAD /v1/products')).toMatchObject({ status: 200, text: '' });
});

test('a request with an unsupported HTTP version is rejected', async () => {
  for (const version of ['', ' HTTP/0.9', ' HTTP/2.0'])
    expect(await open(`GET /v1/products${version}\r\nHost: a\r\n\r\n`).response).toMatch(
      /^HTTP\/1.1 400 [^]*malformed-request/,
    );
});

test('a body that is not a JSON object is rejected', async () => {
  for (const body of ['{', 'name=ada', '{"name":"ada",}', '\u0000'])
    expect(await shop.request('POST /v1/users', { body })).toMatchObject({
      status: 400,
      body: { code: 'malformed-json' },
    });
  for (const body of ['[]', '"x"', 'null', '12'])
    expect(await shop.request('POST /v1/users', { body })).toMatchObject({
      status: 400,
      body: { code: 'invalid' },
    });
  const { body: empty } = await shop.request('POST /v1/users');
  expect(empty.errors).toHaveLength(3);
  const half = {
    name: 'half',
    email: 'half@example.org',
    password: 'a long password',
    displayName: '\ud83d',
  };
  const text = JSON.stringify(half);
  expect(await shop.request('POST /v1/users', { body: text })).toMatchObject({
    body: { code: 'malformed-json' },
  });
  const deep = `{"name":${'['.repeat(2_000)}${']'.repeat(2_000)}}`;
  expect(await shop.request('POST /v1/users', { body: deep })).toMatchObject({
    status: 400,
    body: { code: 'invalid' },
  });
});

test("a body with another content type gets 415, but curl's default type is read as JSON", async () => {
  const body = '{"name":"curl","email":"curl@example.org","password":"a long password"}';
  const as = (type: string) => shop.request('POST /v1/users', { body, headers: { 'content-type': type } });
  expect(await as('text/xml')).toMatchObject({ status: 415, body: { code: 'wrong-content-type' } });
  expect(await as('multipart/form-data; boundary=x')).toMatchObject({ status: 415 });
  const zipped = { body, headers: { 'content-encoding': 'gzip' } };
  expect(await shop.request('POST /v1/users', zipped)).toMatchObject({ status: 415 });
  expect(await as('application/x-www-form-urlencoded')).toMatchObject({ status: 201 });
});

test('a body that is too large gets 413, and headers that are too large get 431', async () => {
  const body = { name: 'x'.repeat(100_000) };
  expect(await shop.request('POST /v1/users', { body })).toMatchObject({
    status: 413,
    body: { code: 'body-too-large' },
  });
  const { response } = open(`GET /v1/products HTTP/1.1\r\nhost: x\r\nx-long: ${'y'.repeat(5_000)}\r\n\r\n`);
  expect(await response).toMatch(/^HTTP\/1.1 431 [^]*"code":"headers-too-large"/);
});

test('a slow request gets 408, and bytes that are not HTTP get 400', async () => {
  const limits = { headersMs: 1_000, requestMs: 1_000 };
  // This test has its own server, because on a busy host the requests of other tests could exceed the timeout too.
  const impatient = await serveShop({
    client: shop.client,
    services: ['users'],
    signals: false,
    noticeMs: 1,
    limits,
  });
  try {
    const head = 'POST /v1/users HTTP/1.1\r\nhost: x\r\ncontent-length: 100\r\n';
    const [slowHead, slowBody] = [open(head, impatient), open(`${head}\r\n{"name`, impatient)];
    expect(await slowHead.response).toMatch(/^HTTP\/1.1 408 [^]*"code":"too-slow"/);
    expect(await slowBody.response).toMatch(/^HTTP\/1.1 408 [^]*"code":"too-slow"/);
  } finally {
    await impatient.close();
  }
  expect(await open('hello\r\n\r\n').response).toMatch(/^HTTP\/1.1 400 [^]*"code":"malformed-request"/);
});

test('clients that disconnect during a login do not block the next login', async () => {
  const body = JSON.stringify(WRONG);
  const login = `POST /v1/sessions HTTP/1.1\r\nhost: x\r\ncontent-length: ${body.length}\r\n\r\n${body}`;
  const sockets = Array.from({ length: MANY }, () => open(login).socket);
  const half = open('POST /v1/sessions HTTP/1.1\r\nhost: x\r\ncontent-length: 100\r\n\r\n{').socket;
  await until('all requests to be sent', () =>
    sockets.every(({ bytesWritten }) => bytesWritten === login.length),
  );
  for (const socket of [...sockets, half]) socket.destroy();
  // The server may read the next login before it notices that the other clients have disconnected.
  await until(
    'a place in the line',
    async () => (await shop.request('POST /v1/sessions', { body: WRONG })).status === 401,
  );
});

test('logins beyond the limit are rejected, and orders do not wait for pending logins', async () => {
  const { token } = await shop.user('buyer');
  await shop.product('storm', 100);
  const replies: Reply[] = [];
  const end = new AbortController();
  const logIn = async (): Promise<void> => {
    while (!end.signal.aborted) replies.push(await shop.request('POST /v1/sessions', { body: WRONG }));
  };
  const storm = Promise.all(Array.from({ length: MANY }, logIn));
  try {
    const refused = await until('a refused login', () => replies.find(({ status }) => status === 503));
    expect(refused.body).toMatchObject({ code: 'too-many-logins', retryable: true });
    expect(Number(refused.headers.get('retry-after'))).toBeGreaterThan(0);
    const order = { token, body: { lines: [{ sku: 'storm', quantity: 1 }] } };
    for (let count = 0; count < 5; count++)
      expect(await shop.request('POST /v1/orders?checkout=true', order)).toMatchObject({ status: 201 });
  } finally {
    end.abort();
    await storm;
  }
  expect(new Set(replies.map(({ status }) => status))).toEqual(new Set([401, 503]));
});

test('the server does not start with a service key that is easy to guess', async () => {
  const { client } = shop;
  for (const serviceKey of ['secret', 'a long text that has spaces in it, so it cannot be sent'])
    await expect(serveShop({ client, serviceKey })).rejects.toMatchObject({ code: 'CONFIG_INVALID' });
});

test('a shop at its connection limit serves health checks, and responds to other requests with 503', async () => {
  const server = await serveShop({
    client: shop.client,
    services: ['users'],
    signals: false,
    noticeMs: 1,
    limits: { connectionsMax: 10 },
  });
  const sockets: Socket[] = [];
  try {
    const send = (path: string): Promise<string> => {
      const socket = openSocket(Number(new URL(server.url).port), '127.0.0.1');
      sockets.push(socket);
      socket.write(`GET ${path} HTTP/1.1\r\nHost: a\r\n\r\n`);
      return new Promise((resolve) => socket.once('data', (bytes) => resolve(bytes.toString())));
    };
    for (let count = 0; count < 10; count++) expect(await send('/livez')).toContain(' 200 ');
    expect(await send('/v1/orders')).toMatch(/^HTTP\/1\.1 503 [^]*connection: close[^]*"too-busy"/i);
    expect(await send('/livez')).toContain(' 200 ');
  } finally {
    for (const socket of sockets) socket.destroy();
    await server.close();
  }
});
