import { expect, test } from 'vitest';
import type { StickyCookies } from '../../../../src/apps/gateway/instances/sticky-cookies.ts';
import { startGateway, startInstance, type TestSettings } from './gateway-fixture.ts';

/** Unencrypted sticky cookies. */
const OPEN_COOKIES: StickyCookies = {
  read: (service, header) =>
    header
      .split('; ')
      .find((each) => each.startsWith(`${service}=`))
      ?.split('=')[1],
  write: (service, id, scope) => `${service}=${id}; ${JSON.stringify(scope)}`,
};

const GUARDS = { auth: [], roles: [], scopes: [], limits: [], origins: [] };
const SHARES = ['shop', 'next'].map((service) => ({ service, share: 0.5 }));

async function startShares(settings: Partial<TestSettings>): Promise<string> {
  const services: Record<string, readonly string[]> = {};
  for (const name of ['shop', 'next'])
    services[name] = [await startInstance((_, response) => response.end(name))];
  const all = { services, route: { targets: SHARES }, ...settings };
  return `${(await startGateway(all, { stickyCookies: OPEN_COOKIES })).url}/shop`;
}

test('if one service of a route is sticky, a client stays with the service that it got first', async () => {
  const url = await startShares({ service: { sticky: 'yes' } });
  const seen = new Set<string>();
  while (seen.size < 2) {
    const first = await fetch(url);
    const service = await first.text();
    seen.add(service);
    const cookies = first.headers.getSetCookie().map((each) => each.split(';', 1)[0]);
    expect(cookies).toHaveLength(2);
    for (let round = 0; round < 4; round++) {
      const later = await fetch(url, { headers: { cookie: cookies.join('; ') } });
      expect([await later.text(), later.headers.getSetCookie()]).toEqual([service, []]);
    }
  }
});

test('a client gets another service if its cookie names one that the route no longer has', async () => {
  const url = await startShares({ service: { sticky: 'yes' } });
  const response = await fetch(url, { headers: { cookie: 'next,shop=gone' } });
  expect(['shop', 'next']).toContain(await response.text());
  expect(response.headers.getSetCookie().some((each) => each.startsWith('next,shop='))).toBe(true);
});

/** Returns the scope of a sticky cookie, for a route that allows the given origins. */
async function scopeFor(
  origins: readonly string[],
  headers: Readonly<Record<string, string>>,
): Promise<unknown> {
  const url = await startShares({
    service: { sticky: 'yes' },
    route: { targets: SHARES.slice(0, 1), guards: { ...GUARDS, origins } },
    trustedProxies: ['127.0.0.1'],
  });
  const [cookie = ''] = (await fetch(url, { headers })).headers.getSetCookie();
  return JSON.parse(cookie.slice(cookie.indexOf('{')));
}

test('a sticky cookie works cross-site if other origins may call the route, and is Secure behind HTTPS', async () => {
  const https = { 'x-forwarded-proto': 'https' };
  expect(await scopeFor([], {})).toEqual({ isSecure: false, isForOtherSites: false });
  expect(await scopeFor(['*'], https)).toEqual({ isSecure: true, isForOtherSites: false });
  expect(await scopeFor(['https://a.example'], https)).toEqual({ isSecure: true, isForOtherSites: true });
  expect(await scopeFor([], { ...https, 'sec-fetch-site': 'cross-site' })).toEqual({
    isSecure: true,
    isForOtherSites: true,
  });
});

test('consecutive slashes are merged unless the route preserves them', async () => {
  const services = { a: [await startInstance(({ url }, response) => response.end(url))] };
  const ask = async (route: TestSettings['route'] = {}): Promise<string> => {
    const { url } = await startGateway({ services, route });
    return (await fetch(`${url}/a//b?c=//d`)).text();
  };
  expect(await ask()).toBe('/a/b?c=//d');
  expect(await ask({ keepsSlashes: true })).toBe('/a//b?c=//d');
  expect(await ask({ keepsSlashes: true, strip: '/a' })).toBe('//b?c=//d');
});
