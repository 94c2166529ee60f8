import { expect, test } from 'vitest';
import { planSettings } from '../../../../src/apps/gateway/plan/plan-settings.ts';
import type { RoutedRequest } from '../../../../src/routing/gateway-route.ts';
import type { GatewaySettings, RouteSettings } from '../../../../src/routing/gateway-settings.ts';
import { compileSettings, compileSteps } from '../../../../src/routing/routes/compile-settings.ts';
import { atOnce } from '../../../../src/routing/routes/slices.ts';

function table(settings: GatewaySettings): ReturnType<typeof compileSettings> {
  return compileSettings(settings, { revision: 7 });
}

/** Builds a request from text such as `GET shop.example.com/orders?a=1`. */
function request(text: string, headers: RoutedRequest['headers'] = {}): RoutedRequest {
  const [method = '', address = ''] = text.split(' ');
  const { hostname, pathname, searchParams } = new URL(`http://${address}`);
  return { method, host: hostname, path: pathname, query: searchParams, headers };
}

function matchedRouteName(
  routes: readonly RouteSettings[],
  text: string,
  headers?: RoutedRequest['headers'],
): string {
  const named = routes.map((route, position) => ({ name: String(position), to: 'any', ...route }));
  return table({ routes: named, shop: false }).find(request(text, headers))?.name ?? 'nothing';
}

test('the most specific matching route wins', () => {
  const routes: readonly RouteSettings[] = [
    {},
    { path: '/orders/*' },
    { path: '/orders/new/*' },
    { path: '/orders/new' },
    { path: '/orders/*', method: 'post' },
    { path: '/orders/*', headers: { 'X-Beta': 'yes' } },
    { path: '/orders/*', query: { page: '2' } },
    { path: '/orders/*', headers: { 'X-Beta': 'yes' }, query: { page: '2' } },
    { host: '*.example.com' },
    { host: '*.eu.example.com' },
    { host: ['Shop.eu.example.com', 'x'], path: '/orders/*' },
  ];
  expect(
    [
      'GET any/',
      'GET any/orderss',
      'GET any/orders',
      'GET any/orders/',
      'GET any/orders/new/7',
      'GET any/orders/new',
      'POST any/orders/7',
      'GET any/orders?page=2',
      'GET example.com/a',
      'GET a.b.example.com/orders/new',
      'GET a.eu.example.com/orders/new',
      'GET shop.eu.example.com/orders/new',
      'GET shop.eu.example.com/else',
    ].map((text) => matchedRouteName(routes, text)),
  ).toEqual(['0', '0', '1', '1', '2', '3', '4', '6', '0', '8', '9', '10', '9']);
  expect(matchedRouteName(routes, 'GET any/orders?page=2', { 'x-beta': 'yes' })).toBe('7');
  expect(matchedRouteName(routes, 'POST any/orders?page=2', { 'x-beta': 'yes' })).toBe('4');
  expect(matchedRouteName(routes, 'GET any/orders', { 'x-beta': ['no', 'yes'] })).toBe('5');
});

test('a cookie can select a route, for a canary release', () => {
  const routes: readonly RouteSettings[] = [
    { path: '/a/*' },
    { path: '/a/*', cookies: { beta: 'yes' } },
    { path: '/a/*', cookies: { beta: 'yes', group: 'b' } },
    { path: '/a/*', headers: { 'x-beta': 'yes' } },
    { path: '/a/*', query: { page: '2' } },
  ];
  const sent = ['beta=yes', 'a=1; beta="yes";group=b', 'beta=no', 'Beta=yes', 'xbeta=yes', 'beta', ''];
  expect(sent.map((cookie) => matchedRouteName(routes, 'GET any/a/1', { cookie }))).toEqual([
    '1',
    '2',
    '0',
    '0',
    '0',
    '0',
    '0',
  ]);
  expect(matchedRouteName(routes, 'GET any/a/1?page=2', { cookie: 'beta=yes' })).toBe('1');
  expect(matchedRouteName(routes, 'GET any/a/1', { cookie: 'beta=yes', 'x-beta': 'yes' })).toBe('3');
  const canary = { path: '/v1/orders/*', to: 'next', cookies: { beta: 'yes' } };
  expect(table({ routes: [canary], shop: true }).find(request('GET any/v1/orders/1'))?.name).toBe(
    '/v1/orders/* (2)',
  );
  expect(planSettings({}, { routes: [canary], shop: true }, []).shadowed).toEqual([]);
});

test('HEAD matches the GET route, and a preflight request matches the route of the requested method', () => {
  const routes = [{ method: 'GET' }, { method: ['PUT', 'DELETE'] }];
  expect(matchedRouteName(routes, 'HEAD any/')).toBe('0');
  expect(matchedRouteName(routes, 'OPTIONS any/')).toBe('nothing');
  expect(matchedRouteName(routes, 'OPTIONS any/', { 'access-control-request-method': 'PUT' })).toBe('1');
});

test('an explicit HEAD or OPTIONS route takes precedence, regardless of route order', () => {
  const routes = [{ method: 'GET' }, { method: 'HEAD' }, { method: 'OPTIONS' }];
  const preflightHeaders = { 'access-control-request-method': 'GET' };
  for (const [at, ordered] of [routes, routes.toReversed()].entries()) {
    const routeNames = ['GET any/', 'HEAD any/', 'OPTIONS any/'].map((text) =>
      matchedRouteName(ordered, text, preflightHeaders),
    );
    expect(routeNames).toEqual(at === 0 ? ['0', '1', '2'] : ['2', '1', '0']);
  }
});

test('a preflight request for HEAD matches the GET route', () => {
  expect(
    matchedRouteName([{ method: 'GET' }], 'OPTIONS any/', { 'access-control-request-method': 'HEAD' }),
  ).toBe('0');
});

test('a preflight request matches a header-based route if it announces that header', () => {
  const [page, other] = ['https://a.example', 'https://b.example'];
  const policies = { a: { cors: page }, b: { cors: other }, any: { cors: '*' } };
  const ask = (routes: readonly RouteSettings[], names: string): string | undefined => {
    const named = routes.map((route, position) => ({
      name: String(position),
      to: 'any',
      path: '/a',
      ...route,
    }));
    const headers = {
      origin: page,
      'access-control-request-method': 'GET',
      'access-control-request-headers': names,
    };
    return table({ routes: named, policies, shop: false }).find(request('OPTIONS any/a', headers))?.name;
  };
  const second = { headers: { 'X-Version': '2' } };
  expect(ask([second], 'content-type,x-version')).toBe('0');
  expect(ask([second], 'content-type')).toBeUndefined();
  expect(ask([{ headers: { 'Accept-Language': 'de' } }], '')).toBe('0');
  // Only the CORS policy of the correct route allows the page's origin.
  const third = { headers: { 'X-Version': '3' } };
  expect(ask([{ ...second, use: 'b' }, { ...third, use: 'a' }, {}], 'x-version')).toBe('1');
  expect(
    ask(
      [
        { ...second, use: 'any' },
        { ...third, use: 'a' },
      ],
      'x-version',
    ),
  ).toBe('1');
  expect(ask([{ ...second, use: 'b' }, {}], 'x-version')).toBe('1');
  // The actual request may also match a route without that header, whose CORS policy must not be bypassed.
  expect(ask([{ ...second, use: 'a' }, { use: 'b' }], 'x-version')).toBe('1');
  const versions = [{ version: '1' }, { version: '2', use: 'a' }];
  expect(ask(versions, 'api-version')).toBe('1');
  expect(ask(versions, '')).toBe('0');
});

test('the version header selects a version of a path, and the first version is the default', () => {
  const routes = [
    { path: '/reports/*', version: '1' },
    { path: '/reports/*', version: '2' },
    { path: '/v3/reports/*', version: '3' },
  ];
  expect(matchedRouteName(routes, 'GET any/reports')).toBe('0');
  expect(matchedRouteName(routes, 'GET any/reports', { 'api-version': '2' })).toBe('1');
  expect(matchedRouteName(routes, 'GET any/reports', { 'api-version': '4' })).toBe('nothing');
  expect(matchedRouteName(routes, 'GET any/v3/reports', { 'api-version': '1' })).toBe('2');
});

test('an unversioned route keeps its requests when a new version is added', () => {
  const old = { path: '/reports/*' };
  const next = { path: '/reports/*', version: '2' };
  for (const routes of [
    [old, next],
    [next, old],
  ]) {
    const ask = (headers?: RoutedRequest['headers']): unknown =>
      routes[Number(matchedRouteName(routes, 'GET any/reports', headers))];
    expect(ask()).toBe(old);
    expect(ask({ 'api-version': '2' })).toBe(next);
    expect(ask({ 'api-version': '3' })).toBe(old);
  }
  const written = [
    { ...old, method: 'POST' },
    { ...next, method: 'GET' },
  ];
  expect(matchedRouteName(written, 'POST any/reports', { 'api-version': '2' })).toBe('0');
});

test('requests without the version header get the first version, whichever methods other versions list', () => {
  const routes = [
    { method: 'GET', version: '1' },
    { method: ['GET', 'HEAD'], version: '2' },
  ];
  expect(['GET any/', 'HEAD any/'].map((text) => matchedRouteName(routes, text))).toEqual(['0', '0']);
  expect(matchedRouteName(routes, 'HEAD any/', { 'api-version': '2' })).toBe('1');
});

test('the version header cannot bypass a more specific route', () => {
  const all = { path: '/reports/*' };
  const guarded = { ...all, method: 'POST' };
  for (const routes of [
    [{ ...guarded, version: '1' }, all],
    [guarded, { ...all, version: '2' }],
  ])
    for (const headers of [{}, { 'api-version': '1' }, { 'api-version': '2' }])
      expect(matchedRouteName(routes, 'POST any/reports', headers)).toBe('0');
});

test('route paths are normalized like request paths', () => {
  const routes = [{ path: '/café/*' }, { path: '/%61b' }, { path: '/a%2fb' }, { path: '/a b' }];
  expect(['GET x/café/7', 'GET x/ab', 'GET x/a%2Fb'].map((text) => matchedRouteName(routes, text))).toEqual([
    '0',
    '1',
    '2',
  ]);
});

test("`shop` adds the shop's routes that the configuration does not replace", () => {
  const service = (settings: GatewaySettings, text: string): string | undefined =>
    table(settings).find(request(text))?.targets[0]?.service;
  expect(
    ['users/me', 'sessions', 'password-resets', 'products/1', 'orders', 'events'].map((path) =>
      service({ shop: true }, `GET any/v1/${path}`),
    ),
  ).toEqual(['users', 'users', 'users', 'products', 'orders', 'orders']);
  expect(service({ shop: true }, 'GET any/v1/carts')).toBeUndefined();
  expect(service({}, 'GET any/v1/orders')).toBeUndefined();
  const own: GatewaySettings = { routes: [{ path: '/v1/orders/*', to: 'my-orders' }], shop: true };
  expect(service(own, 'GET any/v1/orders')).toBe('my-orders');
  expect(table(own).routes).toHaveLength(6);
});

test('a route gets all defaults, and later policies override earlier ones', () => {
  const policies = {
    customer: { auth: 'session', rateLimit: ['20/s per user', '300/m'], timeout: '2s' },
    open: { auth: 'none', cors: '*', maxBody: '1MiB' },
  };
  const { routes, revision, serviceOf } = table({
    routes: [
      { path: '/a/*', to: 'a' },
      { path: '/b/*', to: { b: 95, c: 5, d: 0 }, use: ['customer', 'open'], strip: true },
      { path: '/b/*', method: 'GET', to: 'b', timeout: '500ms', deprecated: '2027-01-01', version: '1' },
      { path: '/b/*', headers: { x: 'y' }, redirect: 'https://example.com' },
    ],
    policies,
    services: { a: { timeout: '1m', sticky: true, balance: 'random' } },
    shop: false,
  });
  expect(revision).toBe(7);
  expect(serviceOf('a')).toEqual({
    name: 'a',
    urls: [],
    balance: 'random',
    sticky: 'yes',
    timeoutMs: 60_000,
  });
  expect(serviceOf('constructor')).toEqual({
    name: 'constructor',
    urls: [],
    balance: 'adaptive',
    sticky: 'no',
  });
  const defaults = {
    strip: '',
    allowsEncodedSlashes: false,
    timeoutMs: 15_000,
    bodyBytesMax: Infinity,
    authorizedSegments: 1,
    guards: { auth: [], roles: [], scopes: [], limits: [], origins: [] },
  };
  expect(routes).toEqual([
    { ...defaults, name: '/a/*', targets: [{ service: 'a', share: 1 }], timeoutMs: 60_000 },
    {
      ...defaults,
      name: '/b/*',
      targets: [
        { service: 'b', share: 0.95 },
        { service: 'c', share: 0.05 },
      ],
      strip: '/b',
      timeoutMs: 2_000,
      bodyBytesMax: 1_048_576,
      guards: {
        ...defaults.guards,
        limits: [
          { requests: 20, periodMs: 1_000, per: 'user' },
          { requests: 300, periodMs: 60_000 },
        ],
        origins: ['*'],
      },
    },
    {
      ...defaults,
      name: 'GET /b/*',
      targets: [{ service: 'b', share: 1 }],
      timeoutMs: 500,
      api: { name: 'b', version: '1', deprecatedMs: Date.UTC(2027, 0, 1) },
    },
    {
      ...defaults,
      name: '/b/* (2)',
      targets: [],
      redirect: 'https://example.com',
      grpcTimeoutMs: 86_400_000,
    },
  ]);
});

/** Returns a configuration with two routes. The first gets its timeout from a policy, and the second sets it directly. */
function settingsWithTimeouts(timeout: string, policy: string): GatewaySettings {
  return {
    shop: false,
    routes: [
      { path: '/a', to: 'a', use: 'all' },
      { path: '/b', to: 'b', timeout },
    ],
    policies: { all: { timeout: policy } },
  };
}

test('a compiled route object is reused until its configuration changes', () => {
  const before = compileSettings(settingsWithTimeouts('1s', '2s'), { revision: 1 });
  const after = atOnce(compileSteps(settingsWithTimeouts('3s', '2s'), { revision: 2, before }));
  expect(after.routes[0]).toBe(before.routes[0]);
  expect(after.routes.map(({ timeoutMs }) => timeoutMs)).toEqual([2_000, 3_000]);
  const last = atOnce(compileSteps(settingsWithTimeouts('3s', '4s'), { revision: 3, before: after }));
  expect(last.routes.map(({ timeoutMs }) => timeoutMs)).toEqual([4_000, 3_000]);
});

test('allowed origins are normalized to the form that browsers send', () => {
  const cors = ['https://Shop.example.com/', 'https://a.example:443', 'http://café.example', '*'];
  const { routes } = table({ routes: [{ to: 'a', use: 'web' }], policies: { web: { cors } }, shop: false });
  expect(routes[0]?.guards.origins).toEqual([
    'https://shop.example.com',
    'https://a.example',
    'http://xn--caf-dma.example',
    '*',
  ]);
});
