import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { explainAddress } from '../../../../src/apps/gateway/plan/explain-address.ts';
import { checkSettings, findSettingsErrors } from '../../../../src/routing/checking/check-settings.ts';
import type { RouteSettings } from '../../../../src/routing/gateway-settings.ts';
import { readTarget } from '../../../../src/routing/request-target.ts';
import { compileSettings } from '../../../../src/routing/routes/compile-settings.ts';
import { clientPathsOf } from '../../../../src/routing/routes/path-rewrite.ts';

const rule = (from: string, to: string): RouteSettings => ({ rewrite: [{ from, to }] });
const V2: RouteSettings = { path: '/api/*', rewrite: '/v2/*' };
const FILE = rule('/files/{name}.json', '/data/{name}/meta');
const ITEM = rule('/items/{id}', '/item.php?id={id}');

function rewritten(route: RouteSettings, address: string): string | undefined {
  const settings = checkSettings({ routes: [{ ...route, to: 'a' }], shop: false }, 'test');
  const found = explainAddress(settings, { method: 'GET', address });
  return found.kind === 'route' ? found.rewritten : found.kind;
}

function isValid(service: object): boolean {
  return findSettingsErrors({ services: { a: service } }).length === 0;
}

test.each<readonly [RouteSettings, string, string]>([
  [V2, '/api/a/b?x=%2F&&y', '/v2/a/b?x=%2F&&y'],
  [V2, '/api', '/v2'],
  [V2, '/api/', '/v2/'],
  [V2, '/apiary', 'unknown'],
  [V2, '/%61pi/a%20b%3F%2520', '/v2/a%20b%3F%2520'],
  [V2, '/api//a/../b', '/v2/b'],
  [V2, '/api/%2e%2e/admin', 'unknown'],
  [V2, '/api/a%2Fb', 'refused'],
  [{ ...V2, allowEncodedSlashes: true }, '/api/a%2fb', '/v2/a%2fb'],
  [{ ...V2, allowEncodedSlashes: true }, '/api/..%2Fadmin', 'refused'],
  [{ ...V2, keepSlashes: true }, '/api/a//b', '/v2/a//b'],
  [{ path: '/api/*', rewrite: '/*' }, '/api?x', '/?x'],
  [{ rewrite: '/base/*' }, '/', '/base/'],
  [{ path: '/café/*', rewrite: '/thé/*' }, '/caf%c3%a9/a', '/th%C3%A9/a'],
  [{ path: '/health', rewrite: '/' }, '/health?full', '/?full'],
  [{ path: '/a/*', rewrite: '/b/*?v=2' }, '/a/c?x=1', '/b/c?v=2&x=1'],
  [rule('/u/{user}/p/{post}/*', '/posts/{post}-{user}/*'), '/u/ann/p/7/a/', '/posts/7-ann/a/'],
  [rule('/u/{user}/*', '/{user}/*'), '/u/', '/u/'],
  [rule('/u/{a}', '/{a}'), '/u/$&$1', '/$&$1'],
  [rule('/{a}0', '/{a}F'), '/%20', '/%20'],
  [FILE, '/files/a.b.json', '/data/a.b/meta'],
  [FILE, '/files/a.json/b', '/files/a.json/b'],
  [FILE, '/files/.json', '/files/.json'],
  [FILE, '/files/...json', 'refused'],
  [FILE, '/files/%2e.json', 'refused'],
  [rule('/x{name}', '/data/{name}'), '/x..;a', 'refused'],
  [ITEM, '/items/1&admin=1+;%26', '/item.php?id=1%26admin%3D1%2B%3B%26'],
  [ITEM, '/items/1?%69d=2&page=3&id', '/item.php?id=1&page=3'],
  [ITEM, '/items/1?id[]=2&id%5Ba%5D=3&[id]=4&a=1;id=5&ids[]=6', '/item.php?id=1&ids[]=6'],
])('%j rewrites %s to %s', (route, address, expected) => {
  expect(rewritten(route, address)).toBe(expected);
});

test('the first matching rule applies, and only once', () => {
  const rewrite = [
    { from: '/a/new', to: '/b/create' },
    { from: '/a/{id}', to: '/b/{id}' },
    { from: '/b/*', to: '/c/*' },
  ];
  expect(['/a/new', '/a/1'].map((path) => rewritten({ rewrite }, path))).toEqual(['/b/create', '/b/1']);
});

test('no request leaves the prefix to which it is rewritten', async () => {
  const parts = fc.constantFrom('.', '..', '%2e', '%2F', '%5c', '\\', '/', ';', '%3B', 'a', '%', '%25');
  const text = fc.array(parts, { maxLength: 5 }).map((each) => each.join(''));
  const route = { ...rule('/x{a}x/*', '/safe/{a}/*'), allowEncodedSlashes: true };
  await fc.assert(
    fc.property(text, text, (name, rest) => {
      const path = rewritten(route, `/x${name}x/${rest}`) ?? '';
      if (!path.startsWith('/safe')) return;
      expect(readTarget(path)).toSatisfy(
        (read: ReturnType<typeof readTarget>) => read.kind === 'good' && (read.spelled ?? read.path) === path,
      );
      expect(new URL(path.replaceAll(/%2F|%5C/gi, '/'), 'http://a').pathname).toMatch(/^\/safe\//);
    }),
  );
});

test.each<readonly [RouteSettings, string]>([
  [{ rewrite: 'v2' }, 'must be a path such as'],
  [{ rewrite: '/a/../b' }, 'must be a path such as'],
  [{ rewrite: '/a/%2e%2e/*' }, 'must be a path such as'],
  [{ rewrite: '//a' }, 'must be a path such as'],
  [{ rewrite: '/a?b c' }, 'must be a path such as'],
  [{ rewrite: '/a/$1' }, 'must name its captures'],
  [{ rewrite: '/{id}' }, '`{id}` is not captured'],
  [{ path: '/a', rewrite: '/b/*' }, 'does not end with `/*`'],
  [{ ...V2, strip: true }, 'cannot be combined with `strip`'],
  [rule('^/a/(.*)$', '/b'), 'no regular expression'],
  [rule('/a/(.+)', '/b'), 'no regular expression'],
  [rule('/{a}-{b}', '/b'), 'one placeholder per segment'],
  [rule('/{a}/{a}', '/b'), 'twice'],
  [{ path: '/api/*', ...rule('/users/{id}', '/b') }, 'never matches'],
  [{ hostHeader: 'a\r\nb: c' }, 'must be a host'],
  [{ hostHeader: 'address' }, "belongs in the service's `host`"],
  [{ requestHeaders: { set: { Host: 'a' } } }, '`hostHeader`'],
  [{ forwardAuth: { to: 'http://auth' } }, 'the name of a service'],
  [{ forwardAuth: { to: 'auth', path: '/a b' } }, 'must be a path'],
  [{ forwardAuth: { to: 'auth', headers: 'X-Kvorum-Caller' } }, 'is set by the gateway itself'],
])('%j is refused: %s', (route, detail) => {
  expect(findSettingsErrors({ routes: [{ ...route, to: 'a' }] })).toMatchObject([
    { detail: expect.stringContaining(detail) },
  ]);
});

test("a service's URL may have a plain path, and its host a name", () => {
  const urls = ['http://a/b', 'http://a/b/', 'http://a/b?c', 'http://a/b/..', 'http://a//b', 'http://a/*'];
  expect(urls.filter((url) => isValid({ urls: [url] }))).toEqual(['http://a/b', 'http://a/b/']);
  const hosts = ['client', 'a.example:8443', '[::1]:80', 'adress', '*.example', 'a/b', ''];
  expect(hosts.filter((host) => isValid({ host }))).toEqual(['client', 'a.example:8443', '[::1]:80']);
});

test("the API documentation finds the clients' paths for a service's path", () => {
  const routes = [V2, { path: '/u/*', ...rule('/u/{user}/cart', '/carts/{user}') }];
  const table = compileSettings({ routes, shop: false }, { revision: 0 });
  const pathsOf = (path: string): readonly string[] =>
    table.routes.flatMap((each) => clientPathsOf(each, path));
  expect(pathsOf('/v2/orders/{id}')).toContain('/api/orders/{id}');
  expect(pathsOf('/carts/{id}')).toContain('/u/{id}/cart');
  expect(clientPathsOf(table.routes[0]!, '/api/orders')).toEqual([]);
});
