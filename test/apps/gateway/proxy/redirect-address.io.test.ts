import { expect, test } from 'vitest';
import { redirectAddress } from '../../../../src/apps/gateway/proxy/redirect-address.ts';
import type { RouteSettings } from '../../../../src/routing/gateway-settings.ts';
import { readTarget } from '../../../../src/routing/request-target.ts';
import { compileSettings } from '../../../../src/routing/routes/compile-settings.ts';
import { startBySettings } from '../filters/filters-fixture.ts';

/** Returns the location to which a route redirects a URL. */
function locationFor(url: string, route: RouteSettings): string {
  const table = compileSettings({ routes: [route], shop: false }, { revision: 1 });
  const [compiled] = table.routes;
  const target = readTarget(url);
  if (compiled === undefined || target.kind === 'bad') throw new Error(`no route for ${url}`);
  return redirectAddress(compiled, target);
}

test.each([
  ['https://example.com', 'https://example.com/old/a?b=1'],
  ['https://example.com?from=old', 'https://example.com/old/a?from=old'],
  ['https://example.com/', 'https://example.com/?b=1'],
  ['/new', '/new?b=1'],
  ['/new#part', '/new?b=1#part'],
  ['/new?c=2', '/new?c=2'],
  ['/new/*', '/new/a?b=1'],
  ['https://example.com/*', 'https://example.com/a?b=1'],
])('a redirect to %s preserves what it does not replace', (redirect, location) => {
  expect(locationFor('/old/a?b=1', { path: '/old/*', redirect })).toBe(location);
});

test('a redirect never leads to a host that its caller has chosen', () => {
  const route = { path: '/old/*', redirect: '/*' };
  expect(locationFor('/old', route)).toBe('/');
  const [compiled] = compileSettings({ routes: [route] }, { revision: 1 }).routes;
  const target = { path: '/old//evil.example/a', search: '' };
  expect(compiled && redirectAddress(compiled, target)).toBe('/evil.example/a');
});

test('a redirect that removes a parameter does not lead to itself', () => {
  const route = { path: '/page', query: { preview: '1' }, redirect: '/page' };
  expect(locationFor('/page?preview=1', route)).toBe('/page');
});

test('the configuration sets the status of a redirect', async () => {
  const url = await startBySettings({
    routes: [
      { path: '/a', redirect: '/b' },
      { path: '/b', redirect: 'https://example.com', status: 301 },
      { path: '/c', redirect: '/a', status: 308 },
    ],
  });
  const responses = ['/a', '/b', '/c'].map(async (path) => {
    const { status, headers } = await fetch(`${url}${path}`, { redirect: 'manual' });
    return [status, headers.get('location')];
  });
  expect(await Promise.all(responses)).toEqual([
    [307, '/b'],
    [301, 'https://example.com/b'],
    [308, '/a'],
  ]);
});
