import type { IncomingMessage, RequestListener } from 'node:http';
import { text } from 'node:stream/consumers';
import { status } from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import type { Guard } from '../../../../src/apps/gateway/guard.ts';
import type { GatewaySettings } from '../../../../src/routing/gateway-settings.ts';
import { clientOf, startEcho } from '../../../service/grpc-fixture.ts';
import { until } from '../../../support/until.ts';
import { startBySettings } from '../filters/filters-fixture.ts';
import { PlainClient, startInstance, untilIdle } from '../proxy/gateway-fixture.ts';

interface Guarded {
  readonly url: string;
  /** The requests that the authentication service and the guarded service have got. */
  readonly authRequests: IncomingMessage[];
  readonly served: IncomingMessage[];
}

/** Starts a gateway whose service echoes the body. All paths but `/public` are guarded. */
async function start(decide: RequestListener, more: GatewaySettings = {}, timeout = '1m'): Promise<Guarded> {
  const [authRequests, served]: [IncomingMessage[], IncomingMessage[]] = [[], []];
  const auth = await startInstance((request, response) => {
    authRequests.push(request);
    decide(request, response);
  });
  const app = await startInstance((request, response) => {
    served.push(request);
    void text(request).then((body) => response.setHeader('set-cookie', 'app=1').end(body));
  });
  const headers = ['Remote-User', 'Remote-Groups', 'X-Forwarded-User', 'Authorization'];
  const requestHeaders = { set: { 'x-user': '{{header.remote-user}}' } };
  const settings = {
    routes: [
      { to: 'app', use: 'staff', timeout: '1m' },
      { path: '/api/*', to: 'app', use: 'staff', rewrite: '/v2/*', timeout: '1m' },
      { path: '/moved', redirect: '/secret', use: 'staff' },
      { path: '/public', to: 'app' },
    ],
    policies: { staff: { forwardAuth: { to: 'auth', path: '/check?group=a', headers, timeout } } },
    ...more,
    services: { auth: { urls: [auth] }, app: { urls: [app], requestHeaders }, ...more.services },
  };
  return {
    url: await startBySettings(settings, { limits: { authBodyBytesMax: 1_000 } }),
    authRequests,
    served,
  };
}

const FORGED = ['Remote-User', 'remote_user', 'REMOTE.USER', 'Remote-Groups', 'X-Forwarded-User']
  .map((name) => `${name}: forged\r\n`)
  .join('');

function post(url: string, target: string, headers: string): Promise<string> {
  const head = `POST ${target} HTTP/1.1\r\nHost: App.Example.:81\r\nConnection: close\r\n${headers}`;
  return new PlainClient(url)
    .send(`${head}Transfer-Encoding: chunked\r\n\r\n2\r\nhi\r\n0\r\n${FORGED}\r\n`)
    .untilClosed();
}

test('a derived header has all values of a repeated header', async () => {
  const { url, served } = await start((_, response) =>
    response.writeHead(200, { 'Remote-User': ['dev', 'ops'] }).end(),
  );
  await post(url, '/secret', '');
  expect(served[0]?.headers['x-user']).toBe('dev, ops');
});

test('a 2xx admits the request with the listed headers, which no client can forge or remove', async () => {
  const { url, served } = await start(
    (_, response) =>
      response
        .writeHead(202, { 'Remote-User': '{{host}}', 'X-Other': '1', 'Set-Cookie': ['a=1', 'b=2'] })
        .end('accepted'),
    { trustedProxies: ['127.0.0.1'] },
  );
  const response = await post(
    url,
    '/a',
    `${FORGED}Connection: Remote-User, x-user\r\nAuthorization: forged\r\n`,
  );
  expect(response.match(/^(?:set-cookie|cache-control): .*$/gim)).toEqual([
    'Set-Cookie: a=1',
    'Set-Cookie: b=2',
    'Cache-Control: private',
    'set-cookie: app=1',
  ]);
  expect(response).toMatch(/ 200 .*\r\n\r\nhi$/s);
  expect(served[0]?.headers).toMatchObject({ 'remote-user': '{{host}}', 'x-user': '{{host}}' });
  expect(served[0]?.headers).not.toHaveProperty('x-other');
  // The service trusts these headers on its public routes too.
  await post(url, '/public', `${FORGED}Authorization: mine\r\n`);
  expect(served[1]?.headers.authorization).toBe('mine');
  expect(served.flatMap(({ rawHeaders, rawTrailers }) => [...rawHeaders, ...rawTrailers])).not.toContain(
    'forged',
  );
});

test('the authentication service learns the request as it was routed, even behind a trusted proxy', async () => {
  const { url, authRequests, served } = await start((_, response) => response.end(), {
    trustedProxies: ['127.0.0.1'],
  });
  const names =
    'X-Forwarded-Uri X_Forwarded_Uri X.Forwarded.Method X-Forwarded-Host X-Original-URL X-Real-IP';
  const forged = [...names.split(' '), 'Forwarded', 'X-Forwarded-Prefix', 'If-None-Match', 'Content-Type']
    .map((name) => `${name}: forged\r\n`)
    .join('');
  const own = 'X-Forwarded-For: 10.0.0.1, 203.0.113.7\r\nCookie: s=1\r\nAuthorization: Basic YQ==\r\n';
  await post(url, '/public/../%61pi//a?b=c', `${FORGED}${forged}${own}Connection: X-Forwarded-Uri\r\n`);
  expect(authRequests).toMatchObject([{ method: 'GET', url: '/check?group=a' }]);
  expect(authRequests[0]?.rawHeaders).not.toContain('forged');
  expect(authRequests[0]?.headers).toMatchObject({
    'x-forwarded-method': 'POST',
    'x-forwarded-proto': 'http',
    'x-forwarded-host': 'app.example:81',
    'x-forwarded-uri': '/api/a?b=c',
    'x-forwarded-for': '203.0.113.7',
    'x-real-ip': '203.0.113.7',
    cookie: 's=1',
    authorization: 'Basic YQ==',
  });
  expect(served[0]?.url).toBe('/v2/a?b=c');
  await post(url, '/api/a', 'X-Forwarded-For: unknown\r\n');
  expect(authRequests[1]?.headers).toMatchObject({ 'x-forwarded-for': 'unknown', 'x-real-ip': 'unknown' });
});

test('a client can reach a guarded path neither by another spelling nor by a header', async () => {
  const routes = [{ to: 'app' }, { path: '/admin/*', to: 'app', use: 'staff' }];
  const { url, served } = await start((_, response) => response.writeHead(401).end(), { routes });
  for (const path of ['/ADMIN/a', '/admin;x/a'])
    expect(await post(url, path, '')).toMatch(/ 400 .*another spelling/s);
  const names = ['X-Original-URL', 'X_Rewrite_URL', 'X.Forwarded.For', 'X.Real.IP', 'X~Kvorum~User'];
  await post(url, '/Other;x/', names.map((name) => `${name}: forged\r\n`).join(''));
  expect(served).toMatchObject([{ url: '/Other;x/' }]);
  expect(served[0]?.rawHeaders).not.toContain('forged');
});

test('a redirect or denial reaches the client unchanged, for every kind of request', async () => {
  const { url, served } = await start(({ headers }, response) => {
    const fields = { location: '/login', 'set-cookie': ['a=1', 'b=2'], 'www-authenticate': 'Basic' };
    response.writeHead(Number(headers['x-status'] ?? 302), fields).end('log in');
  });
  for (const [path, code] of [['/a', 302] as const, ['/a', 401] as const, ['/moved', 403] as const]) {
    const response = await fetch(url + path, { redirect: 'manual', headers: { 'x-status': String(code) } });
    const { headers } = response;
    expect([response.status, await response.text(), headers.getSetCookie()]).toEqual([
      code,
      'log in',
      ['a=1', 'b=2'],
    ]);
    expect([headers.get('location'), headers.get('www-authenticate')]).toEqual(['/login', 'Basic']);
  }
  const upgrade = 'GET /ws HTTP/1.1\r\nHost: a\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n';
  expect(await new PlainClient(url).send(upgrade).until('log in')).toContain('HTTP/1.1 302 ');
  expect(await post(url, '/a', 'Expect: 100-continue\r\n')).toMatch(/^HTTP\/1\.1 302 /);
  await expect(clientOf(url).ask('say')('a')).rejects.toMatchObject({ code: status.UNAUTHENTICATED });
  expect(served).toEqual([]);
});

test.each<readonly [string, RequestListener]>([
  ['it responded with status 500', (_, response) => response.writeHead(500).end('stack trace')],
  ['connection', ({ socket }) => socket.destroy()],
  ['connection', ({ socket }) => socket.end('HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\ncut')],
  ['HTTP', ({ socket }) => socket.end('nonsense\r\n\r\n')],
  ['exceeds 1000 bytes', (_, response) => response.end('x'.repeat(1_001))],
  ['in time', () => undefined],
  ['in time', (_, response) => response.write('never ends')],
])('the route fails closed: %s', async (detail, decide) => {
  const { url, served } = await start(decide, {}, detail === 'in time' ? '100ms' : '1m');
  const response = await fetch(`${url}/a`);
  expect(await response.json()).toMatchObject({
    status: 503,
    code: 'auth-unavailable',
    detail: expect.stringContaining(detail),
  });
  expect(served).toEqual([]);
  await untilIdle(url);
});

test('the route fails closed if the authentication service has no instance', async () => {
  const { url, served } = await start(() => undefined, { services: { auth: {} } }, '100ms');
  expect(await (await fetch(`${url}/a`)).json()).toMatchObject({ code: 'auth-unavailable' });
  expect(served).toEqual([]);
});

test('a client that leaves cancels its authentication request', async () => {
  const { url, authRequests, served } = await start(() => undefined);
  const client = new PlainClient(url).send('GET /a HTTP/1.1\r\nHost: a\r\n\r\n');
  const { socket } = await until('the authentication request', () => authRequests[0]);
  client.socket.resetAndDestroy();
  await until('its cancellation', () => socket.destroyed);
  await untilIdle(url);
  expect(served).toEqual([]);
});

test('an admitted gRPC call or upgrade is forwarded, and the tokens that a route hides stay hidden', async () => {
  const authHeaders: string[] = [];
  const auth = await startInstance(({ rawHeaders }, response) => {
    authHeaders.push(...rawHeaders);
    response.setHeader('x-who', 'ann').end();
  });
  const switched = 'HTTP/1.1 101 OK\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n';
  const sockets = await startInstance(
    () => undefined,
    (server) =>
      server.on('upgrade', ({ headers }, socket) =>
        socket.end(`${switched}I am ${String(headers['x-who'])}.`),
      ),
  );
  const guard: Guard = { admit: () => ({ kind: 'admitted', headers: {}, hidden: ['x-api-key'] }) };
  const settings = {
    routes: [
      { to: 'echo', use: 'both' },
      { path: '/ws', to: 'sockets', use: 'both' },
    ],
    policies: {
      both: { auth: 'key', tokenIn: ['query:t', 'cookie:t'], forwardAuth: { to: 'auth', headers: 'x-who' } },
    },
    services: {
      auth: { urls: [auth] },
      sockets: { urls: [sockets] },
      echo: { urls: [(await startEcho('one')).url], protocol: 'grpc' as const },
    },
  };
  const url = await startBySettings(settings, { guard });
  expect(await clientOf(url).ask('say')('hello')).toBe('one hello ann');
  const secrets = 'Cookie: t=secret\r\nX-Api-Key: secret\r\n';
  const upgrade = `GET /ws?t=secret HTTP/1.1\r\nHost: a\r\n${secrets}Connection: upgrade\r\nUpgrade: websocket\r\n\r\n`;
  expect(await new PlainClient(url).send(upgrade).until(/I am \w+\./)).toMatch(/ 101 .*I am ann\.$/s);
  expect(authHeaders.join()).not.toContain('secret');
});
