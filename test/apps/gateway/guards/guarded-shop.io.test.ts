import { createHash } from 'node:crypto';
import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import { callerOf } from '../../../../src/service/join.ts';
import { setUp } from '../../../client/fixture.ts';
import { startService } from '../../../service/fixture.ts';
import { until } from '../../../support/until.ts';
import { PlainClient, startInstance } from '../proxy/gateway-fixture.ts';
import { bearer } from './guard-fixture.ts';
import { startShop } from './start-shop.ts';

const KEY = 'a-key-of-thirty-two-characters-or-more';
const OTHER_KEY = `${KEY}-2`;
const UPGRADE = 'Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n';

function hashOf(key: string): string {
  return `sha256:${createHash('sha256').update(key).digest('hex')}`;
}

test('a consumer with a known API key and the staff role acts as shop staff', async () => {
  const { client } = await setUp(1);
  const url = await startShop(client, {
    routes: [{ path: '/v1/products/*', to: 'products', use: 'programs' }],
    policies: { programs: { auth: ['key', 'session'], rateLimit: '100/h per key' } },
    consumers: { import: { key: hashOf(KEY), roles: ['staff'] }, reader: { key: hashOf(OTHER_KEY) } },
  });
  const product = { sku: 'mug', name: 'Mug', price: { amountMinor: 1, currency: 'EUR' }, stock: 1 };
  const add = (headers: Readonly<Record<string, string>>): Promise<Response> =>
    fetch(`${url}/v1/products`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', ...headers },
      body: JSON.stringify(product),
    });
  const added = await add(bearer(KEY));
  expect([added.status, added.headers.get('ratelimit')]).toEqual([201, '"100/h per key";r=99;t=36']);
  expect((await add({ 'x-api-key': OTHER_KEY })).status).toBe(403);
  expect((await add({})).status).toBe(401);
  const { users } = client.shop;
  await users.register({ name: 'ada', email: 'ada@example.org', password: 'p' });
  const { token = '' } = (await users.startSession({ name: 'ada', password: 'p' })) ?? {};
  expect((await add(bearer(token))).status).toBe(403);
  expect((await fetch(`${url}/v1/products`, { headers: bearer(token) })).status).toBe(200);
});

test("a client cannot become staff by sending the gateway's header", async () => {
  const { client } = await setUp(1);
  const url = await startShop(client, { shop: true });
  const forged = Buffer.from('{"kind":"consumer","id":"import","roles":["staff"],"endMs":9e15}');
  const headers = { 'x-kvorum-caller': `a.${forged.toString('base64url')}.AAAA` };
  expect((await fetch(`${url}/v1/users/1`, { headers })).status).toBe(401);
});

test('a service identifies the caller, however the path is escaped', async () => {
  const { client } = await setUp(1);
  await startService({ service: 'reports', store: client }, (request, response) => {
    void callerOf(request).then((caller) => response.end(`${request.url} ${caller?.id}`));
  });
  const url = await startShop(client, {
    routes: [{ path: '/numbers/*', to: 'reports', strip: true, use: 'programs' }],
    policies: { programs: { auth: 'key' } },
    consumers: { import: { key: hashOf(KEY) } },
  });
  const ask = async (path: string, method = 'GET'): Promise<string> =>
    (await fetch(`${url}${path}`, { method, headers: bearer(KEY) })).text();
  expect(await ask('/numbers')).toBe('/ import');
  expect(await ask('/numbers/a/./b/../%7Ec?d=%7E&e=/..', 'DELETE')).toMatch(/^\/a\/\S*c\?\S+ import$/);
  expect(await ask('/numbers/%C3%A9%20?', 'POST')).toMatch(/ import$/);
});

test('a page that cannot set headers sends its token in a cookie or the query', async () => {
  const { client } = await setUp(1);
  const seen: string[] = [];
  const service = await startInstance(({ url = '', headers, rawHeaders }, response) => {
    seen.push(`${url} ${rawHeaders.join(' ')}`);
    response.end(`${url} ${headers.cookie} ${headers['x-kvorum-caller'] === undefined}`);
  });
  const page = 'https://shop.example';
  const log = new PassThrough();
  const url = await startShop(
    client,
    {
      routes: [{ path: '/live/*', to: 'live', use: 'page' }],
      policies: { page: { auth: 'key', tokenIn: ['query:access_token', 'cookie:login'], cors: page } },
      consumers: { import: { key: hashOf(KEY) } },
      services: { live: { urls: [service] } },
    },
    log,
  );
  const ask = async (path: string, headers = {}): Promise<string> => {
    const response = await fetch(`${url}${path}`, { headers });
    return response.ok ? response.text() : String(response.status);
  };
  expect(await ask(`/live/a?b=1&access_token=${KEY}`)).toBe('/live/a?b=1 undefined false');
  expect(await ask('/live/a?access_token=wrong')).toBe('401');
  const cookie = `theme=dark; login=${KEY}`;
  expect(await ask('/live/a', { cookie, origin: page })).toBe('/live/a theme=dark false');
  expect(await ask('/live/a', { cookie, origin: 'https://other.example' })).toBe('401');
  const referer = `${page}/?access_token=${KEY}`;
  expect(await ask('/live/b', { ...bearer(KEY), referer })).toBe('/live/b undefined false');
  // Another page's WebSocket would act as the user, and CORS does not block it.
  const handshake = (origin: string): Promise<string> =>
    new PlainClient(url)
      .send(`GET /live/c HTTP/1.1\r\nHost: a\r\nOrigin: ${origin}\r\nCookie: ${cookie}\r\n${UPGRADE}\r\n`)
      .until('\r\n');
  expect([await handshake(page), await handshake('https://other.example')]).toEqual([
    expect.stringMatching(/^HTTP\/1\.1 200 /),
    expect.stringMatching(/^HTTP\/1\.1 401 /),
  ]);
  expect(seen.filter((each) => !each.includes('Bearer')).join('\n')).not.toContain(KEY);
  await until('the log', async () => log.readableLength > 0);
  expect(String(log.read())).not.toContain(KEY);
});

test("no route forwards a consumer's API key to its service", async () => {
  const { client } = await setUp(1);
  const service = await startInstance(({ headers }, response) =>
    response.end(`${headers.authorization} ${String(headers['x-api-key'])}`),
  );
  const url = await startShop(client, {
    routes: [
      { path: '/a/*', to: 'a', use: 'program' },
      { path: '/b/*', to: 'a' },
    ],
    policies: { program: { auth: 'key' } },
    consumers: { import: { key: hashOf(KEY) } },
    services: { a: { urls: [service] } },
  });
  const ask = async (path: string, headers: Readonly<Record<string, string>>): Promise<string> =>
    (await fetch(`${url}${path}`, { headers })).text();
  expect(await ask('/b', bearer(KEY))).toBe('undefined undefined');
  expect(await ask('/b', { ...bearer('own'), 'x-api-key': 'other' })).toBe('Bearer own other');
  expect(await ask('/a', bearer(KEY))).toBe('undefined undefined');
  expect(await ask('/a', { authorization: 'Basic YTpi', 'x-api-key': KEY })).toBe('Basic YTpi undefined');
});

test('a sticky session keeps a client on its instance, and the cookie does not reveal which one', async () => {
  const { client } = await setUp(1);
  const ids = ['first-instance', 'second-instance', 'third-instance'];
  for (const id of ids)
    await startService({ service: 'reports', id, store: client }, (_, response) => response.end(id));
  const url = await startShop(client, {
    routes: [{ path: '/*', to: 'reports' }],
    services: { reports: { sticky: true, balance: 'round-robin' } },
  });
  const first = await fetch(url);
  const [cookie = ''] = first.headers.getSetCookie();
  expect(cookie).toMatch(/; Path=\/; HttpOnly; SameSite=Lax$/);
  const id = await first.text();
  const headers = { cookie: cookie.split(';', 1)[0] ?? '' };
  const later = await Promise.all(
    Array.from({ length: 9 }, async () => (await fetch(url, { headers })).text()),
  );
  expect([ids.includes(id), new Set(later)]).toEqual([true, new Set([id])]);
});

test('the gateway shows one API page, unless a route uses the same path', async () => {
  const { client } = await setUp(1);
  const url = await startShop(client, { shop: true });
  const api = (await (await fetch(`${url}/openapi.json`)).json()) as { readonly paths: object };
  expect(Object.keys(api.paths)).toContain('/v1/orders/{id}');
  expect((await fetch(`${url}/docs`)).headers.get('content-type')).toContain('text/html');
  expect((await fetch(`${url}/else`)).status).toBe(404);
  const other = await startShop(client, { routes: [{ path: '/*', to: 'products' }], shop: true });
  const title = async (path: string): Promise<string | undefined> =>
    /<title>(.*)<\/title>/.exec(await (await fetch(`${other}${path}`)).text())?.[1];
  expect([await title('/docs'), await title('/_kvorum/docs')]).toEqual([
    'Kvorum shop API',
    'Gateway API reference',
  ]);
});

test("the shop accepts a token of `tokenIn` only by the private key's signature, until its logout", async () => {
  const { client } = await setUp(1);
  const echo = await startInstance(({ headers }, response) => response.end(JSON.stringify(headers)));
  const url = await startShop(client, {
    routes: [
      { path: '/v1/events', to: 'orders', use: 'page' },
      { path: '/echo/*', to: 'echo', strip: true, use: 'page' },
    ],
    policies: { page: { auth: 'session', tokenIn: 'query:t' } },
    services: { echo: { urls: [echo] } },
  });
  const { users } = client.shop;
  await users.register({ name: 'ada', email: 'ada@example.org', password: 'p' });
  const { token, session } = (await users.startSession({ name: 'ada', password: 'p' }))!;
  const seen = JSON.parse(await (await fetch(`${url}/echo/v1/events?t=${token}`)).text());
  const shared = { 'x-kvorum-caller': seen['x-kvorum-caller'] };
  const signed = { ...shared, 'x-kvorum-caller-signature': seen['x-kvorum-caller-signature'] };
  const [shop] = await client.registry.lookup('orders');
  const direct = (headers: Record<string, string>) =>
    fetch(`http://127.0.0.1:${shop!.port}/v1/events`, { headers });
  const streams = [await fetch(`${url}/v1/events?t=${token}`), await direct(signed)];
  expect(streams.map(({ status }) => status)).toEqual([200, 200]);
  for (const headers of [shared, { ...shared, 'x-kvorum-caller-signature': '' }])
    expect((await direct(headers)).status).toBe(401);
  await users.endSession(session.userId, session.sessionId);
  await Promise.allSettled(streams.map((stream) => stream.text()));
  expect((await direct(signed)).status).toBe(401);
});
