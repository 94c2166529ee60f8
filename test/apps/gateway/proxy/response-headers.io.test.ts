import { expect, test } from 'vitest';
import { addHeadersWithCors } from '../../../../src/apps/gateway/proxy/response-headers.ts';
import { startBySettings } from '../filters/filters-fixture.ts';
import { startGateway, startInstance } from './gateway-fixture.ts';

const PAGE = 'https://shop.example.com';

test('only the configuration decides which origins may read a response', () => {
  const service = {
    'Access-Control-Allow-Origin': 'https://other.example',
    'access-control-allow-credentials': 'true',
    'Access-Control-Allow-Headers': '*',
    'Access-Control-Allow-Private-Network': 'true',
    'Access-Control-Expose-Headers': 'X-Total',
    Vary: 'Accept',
  };
  const serviceHeaders = Object.entries(service).flat();
  expect(addHeadersWithCors(serviceHeaders, { vary: 'Origin' })).toEqual([
    'Vary',
    'Accept',
    'vary',
    'Origin',
  ]);
  const allowed = { 'access-control-allow-origin': PAGE, 'access-control-expose-headers': 'etag' };
  const all = { Vary: 'Accept', ...allowed, 'access-control-expose-headers': 'etag, X-Total' };
  expect(addHeadersWithCors(serviceHeaders, allowed)).toEqual(Object.entries(all).flat());
});

test('if a route lists no origins, the service decides which origins may read its responses', async () => {
  const url = await startInstance((_, response) =>
    response.setHeader('access-control-allow-origin', '*').end(),
  );
  const allowedOriginOf = async (origins: readonly string[]): Promise<string | null> => {
    const guards = { auth: [], roles: [], scopes: [], limits: [], origins };
    const gateway = await startGateway({ services: { a: [url] }, route: { guards } });
    return (await fetch(`${gateway.url}/a`)).headers.get('access-control-allow-origin');
  };
  expect([await allowedOriginOf([]), await allowedOriginOf([PAGE])]).toEqual(['*', null]);
});

test("a response's Vary header names the cookie or header that selected its route", async () => {
  const [now, next] = [
    await startInstance((_, response) => response.end('now')),
    await startInstance((_, response) => response.writeHead(200, { vary: 'Accept' }).end('next')),
  ];
  const url = await startBySettings({
    routes: [
      { path: '/search/*', to: 'now' },
      { path: '/search/*', cookies: { beta: 'yes' }, to: 'next' },
      { path: '/search/*', headers: { 'x-beta': 'yes' }, to: 'next' },
      { path: '/other/*', to: 'now' },
      { path: '/new/*', cookies: { beta: 'yes' }, to: 'next' },
    ],
    services: { now: { urls: [now] }, next: { urls: [next] } },
  });
  const ask = async (path: string, headers = {}): Promise<readonly unknown[]> => {
    const response = await fetch(`${url}${path}`, { headers });
    return [response.status, (await response.text()).slice(0, 4), response.headers.get('vary')];
  };
  const cookie = 'beta=yes';
  expect(await ask('/search/a')).toEqual([200, 'now', 'x-beta, cookie']);
  expect(await ask('/search/a', { cookie })).toEqual([200, 'next', 'Accept, x-beta, cookie']);
  expect(await ask('/search/a', { 'x-beta': 'yes' })).toEqual([200, 'next', 'Accept, x-beta']);
  expect(await ask('/other/a', { cookie })).toEqual([200, 'now', null]);
  expect((await ask('/new/a'))[2]).toBe('cookie');
});

test('a service with a static address can get that address as its Host header', async () => {
  const url = await startInstance(({ headers }, response) => response.end(headers.host));
  const named = url.replace('127.0.0.1', 'localhost');
  const hostOf = async (hasOwnHost: boolean): Promise<string> => {
    const gateway = await startGateway({ services: { a: [named] }, service: { hasOwnHost } });
    return (await fetch(`${gateway.url}/a`)).text();
  };
  expect(await hostOf(true)).toBe(new URL(named).host);
  expect(await hostOf(false)).toMatch(/^127\.0\.0\.1:/);
});

test("a service's redirect to its own address is rewritten to go through the gateway", async () => {
  const url = await startInstance(({ headers: { host, 'x-to': to } }, response) =>
    response.writeHead(302, { location: String(to).replace('HOST', host ?? '') }).end(),
  );
  const gateway = await startGateway({
    services: { a: [url] },
    service: { hasOwnHost: true },
    route: { strip: '/a' },
  });
  const locationFor = async (to: string): Promise<string | null> => {
    const response = await fetch(`${gateway.url}/a/b`, { headers: { 'x-to': to }, redirect: 'manual' });
    return response.headers.get('location');
  };
  expect(await locationFor('http://HOST/login?next=/b')).toBe('/a/login?next=/b');
  expect(await locationFor('http://HOST')).toBe('/a/');
  expect(await locationFor('http://HOST.example/c')).toMatch(/^http:\/\/127\.0\.0\.1:\d+\.example\/c$/);
  expect(await locationFor('/c')).toBe('/c');
});

test('a service gets the stripped path prefix in X-Forwarded-Prefix', async () => {
  const url = await startInstance(({ headers }, response) =>
    response.end(String(headers['x-forwarded-prefix'])),
  );
  const prefixOf = async (strip: string, trustedProxies: readonly string[] = []): Promise<string> => {
    const gateway = await startGateway({ services: { a: [url] }, route: { strip }, trustedProxies });
    const headers = { 'x-forwarded-prefix': '/outer/' };
    return (await fetch(`${gateway.url}/a/b`, { headers })).text();
  };
  expect([await prefixOf(''), await prefixOf('/a')]).toEqual(['undefined', '/a']);
  const proxies = ['127.0.0.1'];
  expect([await prefixOf('', proxies), await prefixOf('/a', proxies)]).toEqual(['/outer/', '/outer/a']);
});
