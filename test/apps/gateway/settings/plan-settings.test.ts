import { expect, test } from 'vitest';
import { explainAddress } from '../../../../src/apps/gateway/plan/explain-address.ts';
import { matchingRoutes } from '../../../../src/apps/gateway/plan/explain-request.ts';
import { planSettings } from '../../../../src/apps/gateway/plan/plan-settings.ts';
import type { GatewaySettings } from '../../../../src/routing/gateway-settings.ts';
import { SHOP_ROUTES } from '../../../../src/routing/routes/shop-route-settings.ts';
import { sampleRequest } from '../../../../src/routing/sample-request.ts';

const LIVE: GatewaySettings = {
  routes: [
    { path: '/a/*', to: 'a' },
    { path: '/b/*', to: 'b', use: 'customer' },
    { path: '/c/*', to: 'c' },
  ],
  policies: { customer: { auth: 'session', rateLimit: '20/s per user' } },
  shop: true,
};

test('a plan lists the changes, and warns about suspicious configuration', () => {
  const draft: GatewaySettings = {
    routes: [
      { path: '/b/*', to: 'b', use: 'customer' },
      { path: '/a/*', to: { a: 95, 'a-next': 5 }, timeout: '90s' },
      { path: '/d/*', redirect: 'https://example.com' },
      { path: '/e/*', method: 'GET', to: 'e' },
      { path: '/e/*', headers: { beta: 'yes' }, to: 'f', sunset: '2020-01-01' },
    ],
    policies: {
      customer: { auth: 'session', rateLimit: '100/m per user' },
      web: { cors: ['https://*.example.com', 'https://shop-*.example.com'] },
    },
    shop: true,
    services: { f: { urls: ['http://127.0.0.1:1'] } },
    samples: [
      { request: 'GET /v1/orders/1', reaches: 'orders' },
      { request: 'GET /nowhere', reaches: 'nothing' },
      { request: 'GET /a/1', reaches: 'b' },
      { request: 'GET /c/1', reaches: 'c' },
      { request: 'GET /b/1%2F2', reaches: 'b' },
    ],
  };
  const builtIn = SHOP_ROUTES.map(({ path }) => path);
  expect(planSettings(LIVE, draft, ['a', 'b', 'users', 'orders'])).toEqual({
    changes: [
      { change: 'changed', route: '/b/*', detail: 'rateLimit: 20/s per user → 100/m per user' },
      { change: 'changed', route: '/a/*', detail: 'to: a → a 95 %, a-next 5 %; timeout: 15s → 90s' },
      { change: 'added', route: '/d/*', detail: 'redirect to https://example.com' },
      { change: 'added', route: 'GET /e/*', detail: 'e' },
      { change: 'added', route: '/e/*', detail: 'f' },
      { change: 'removed', route: '/c/*', detail: 'c' },
    ],
    fields: [{ change: 'added', field: 'services.f.urls', detail: 'http://127.0.0.1:1' }],
    shadowed: [{ route: '/e/*', by: 'GET /e/*' }],
    endless: [],
    open: ['/a/*', 'GET /e/*', '/e/*', ...builtIn],
    builtIn,
    ended: ['/e/*'],
    starredOrigins: ['https://shop-*.example.com'],
    variables: [],
    warnings: [],
    withoutInstances: ['a-next', 'e', 'products'],
    failedSamples: [
      { request: 'GET /a/1', expected: 'b', reached: 'a 95 %, a-next 5 %' },
      { request: 'GET /c/1', expected: 'c', reached: 'nothing' },
      { request: 'GET /b/1%2F2', expected: 'b', reached: 'nothing' },
    ],
  });
  expect(planSettings(LIVE, LIVE, []).changes).toEqual([]);
});

test('a plan shows HTTPS changes', () => {
  const certificates = [{ cert: 'shop.pem', key: 'shop-key.pem' }];
  const live: GatewaySettings = { https: { certificates, hsts: '180d' } };
  expect(planSettings(live, { https: { hsts: '1d' } }, []).fields).toEqual([
    {
      change: 'removed',
      field: 'https.certificates',
      detail: '{"cert":"shop.pem","key":"shop-key.pem"}',
    },
    { change: 'changed', field: 'https.hsts', detail: '180d → 1d' },
  ]);
});

test("a plan lists the shop's routes as open, and warns of forward authentication without urls", () => {
  const settings = { routes: [{ to: 'web', forwardAuth: { to: 'sso' } }], shop: true };
  expect(planSettings({}, settings, [])).toMatchObject({
    open: expect.arrayContaining(['/v1/orders/*']),
    warnings: [expect.stringContaining('services.sso.urls')],
  });
});

/** A change of each setting of `LIVE`, and what the plan then names. The compiler requires a row for a new setting. */
const SETTING_CHANGES: {
  readonly [Name in keyof GatewaySettings]-?: readonly [value: GatewaySettings[Name], ...shown: string[]];
} = {
  routes: [LIVE.routes?.slice(1), 'route /a/*'],
  policies: [{ customer: { auth: 'session' } }, 'route /b/*'],
  maintenance: [true, 'route /a/*', 'route /b/*', 'route /c/*'],
  services: [{ a: { sticky: true } }, 'field services.a.sticky'],
  issuers: [
    { id: { issuer: 'https://id.example', audience: 'shop' } },
    'field issuers.id.issuer',
    'field issuers.id.audience',
  ],
  consumers: [{ app: { key: 'env:APP_KEY' } }, 'field consumers.app.key'],
  errorPages: [{ 404: '<p>Not found' }, 'field errorPages.404'],
  https: [{ hsts: '1d' }, 'field https.hsts'],
  trustedProxies: [['10.0.0.0/8'], 'field trustedProxies'],
  proxyProtocol: [['10.0.0.0/8'], 'field proxyProtocol'],
  maxTransfers: [10, 'field maxTransfers'],
  shop: [false, ...SHOP_ROUTES.map(({ path }) => `route ${path}`)],
  samples: [[{ request: 'GET /a/1', reaches: 'b' }], 'sample GET /a/1'],
};

test.each(Object.entries(SETTING_CHANGES))('a plan shows a change of %s', (name, [value, ...shown]) => {
  const { changes, fields, failedSamples, builtIn } = planSettings(LIVE, { ...LIVE, [name]: value }, []);
  expect([
    ...changes.filter(({ route }) => !builtIn.includes(route)).map(({ route }) => `route ${route}`),
    ...fields.map(({ field }) => `field ${field}`),
    ...failedSamples.map(({ request }) => `sample ${request}`),
  ]).toEqual(shown);
});

test('a plan and an explanation report redirect loops', () => {
  const draft: GatewaySettings = {
    routes: [
      { path: '/self/*', redirect: '/self/new' },
      { path: '/longer/*', redirect: '/longer/x/*' },
      { path: '/one', redirect: '/two?a=b' },
      { path: '/two', redirect: '/one' },
      { path: '/into/*', redirect: '/into/page' },
      { path: '/into/page', to: 'orders' },
      { host: 'a.example', path: '/*', redirect: 'https://a.example' },
      { host: 'b.example', path: '/*', redirect: 'https://a.example' },
      { path: '/old', query: { v: '1' }, redirect: '/old' },
      { path: '/old', to: 'orders' },
    ],
  };
  const endless = ['/self/*', '/longer/*', '/one', '/two', 'a.example/*'];
  expect(planSettings({}, draft, []).endless).toEqual(endless);
  const isEndless = (address: string): unknown =>
    Object.entries(explainAddress(draft, { method: 'GET', address })).find(([name]) => name === 'isEndless');
  expect(isEndless('/self/a')).toEqual(['isEndless', true]);
  expect(isEndless('/into/a')).toEqual(['isEndless', false]);
});

test('a plan reports variables in the syntax of other gateways, which are not substituted', () => {
  const draft: GatewaySettings = {
    routes: [
      { path: '/a/*', redirect: 'https://$host$request_uri' },
      { path: '/b/*', redirect: 'https://example.com/${1}' },
      {
        path: '/c/*',
        to: 'c',
        responseHeaders: { add: { 'x-id': '{{requestId}}{{id}}', 'x-price': '5 $' } },
      },
    ],
    services: { c: { requestHeaders: { set: { 'x-address': '$remote_addr', 'x-json': '{"a":1}' } } } },
  };
  expect(planSettings({}, draft, []).variables).toEqual([
    '$host',
    '$request_uri',
    '${1}',
    '{{id}}',
    '$remote_addr',
  ]);
});

test('a plan warns of what cannot do what it says, with the right spelling', () => {
  const set = {
    a: '{{clientIp}} $remote_addr $http_x_tenant {{ host }} {{nothing}}',
    b: '{{header.X-Real-IP}}',
    c: '{{header.Remote-User}}',
    'x-*': '{{uri}} {{header.accept}}',
  };
  const draft: GatewaySettings = {
    routes: [
      { path: '/a', to: 'app', requestHeaders: { set, remove: ['x-*-id', 'y-*'] } },
      { path: '/b', to: 'app', forwardAuth: { to: 'auth', path: '/?rd={{uri}}', headers: 'Remote-*' } },
    ],
    services: { app: { requestHeaders: { set: { 'x-user': '{{header.Remote-User}}' } } } },
    errorPages: { 404: '<p>{{status}} {{requestID}}' },
  };
  expect(planSettings({}, draft, []).warnings).toEqual([
    'sent literally: {{clientIp}}; write {{clientAddress}}',
    'sent literally: $remote_addr; write {{clientAddress}}',
    'sent literally: $http_x_tenant; write {{header.x-tenant}}',
    'sent literally: {{ host }}; write {{host}}',
    expect.stringContaining('{{nothing}}; headers have {{clientAddress}}, '),
    expect.stringContaining('{{uri}}; `forwardAuth` has no variables'),
    'sent literally: {{requestID}}; write {{requestId}}',
    expect.stringMatching(/^always empty: ..header.X-Real-IP.*write ..clientAddress/),
    expect.stringMatching(/^always empty: ..header.Remote-User.. in c of the route \/a/),
    expect.stringContaining('not a wildcard: x-*-id'),
    expect.stringContaining('not a wildcard: x-*;'),
    'forwardAuth trusts any application that registers as auth; set services.auth.urls',
  ]);
});

/** Returns the changes that a plan lists when a route's sunset moves from `from` to `to`. */
function sunsetChanges(from: string, to: string): readonly string[] {
  const [live, draft] = [from, to].map((sunset) => ({ routes: [{ path: '/a/*', to: 'a', sunset }] }));
  return planSettings(live ?? {}, draft ?? {}, []).changes.map(({ detail }) => detail);
}

test('a plan shows a sunset that moves to another time on the same day', () => {
  expect(sunsetChanges('2030-07-01', '2030-07-01T18:30:00+02:00')).toEqual([
    'sunset: 2030-07-01 → 2030-07-01T16:30:00.000Z',
  ]);
  expect(sunsetChanges('2030-07-01', '2030-07-01T02:00:00+02:00')).toEqual([]);
});

test('a plan shows even a very small change to a traffic split', () => {
  const [live, draft] = [4, 2].map((next) => ({
    routes: [{ path: '/a/*', to: { a: 10_000 - next, next } }],
  }));
  expect(planSettings(live ?? {}, draft ?? {}, []).changes).toMatchObject([
    { detail: 'to: a 100 %, next 0.04 % → a 100 %, next 0.02 %' },
  ]);
});

test('the routes that match a request are listed by priority', () => {
  const request = sampleRequest('get', 'http://Shop.example.com:80/v1/orders/7?x=1');
  if (typeof request === 'string') throw new Error(request);
  const settings: GatewaySettings = { routes: [{ to: 'all' }, { path: '/v1/*', to: 'v1' }], shop: true };
  expect(matchingRoutes(settings, request).map(({ name }) => name)).toEqual(['/v1/orders/*', '/v1/*', '/*']);
  expect(sampleRequest('GET', '/a%')).toContain('hexadecimal');
});

test('an explanation points out a route that misses the request only because it has no wildcard', () => {
  const settings: GatewaySettings = { routes: [{ path: '/a/', to: 'a' }], shop: false };
  const near = '/a/ matches no subpaths, but /a/* would';
  for (const address of ['/a', '/a/b', 'http://shop.example.com/a/b'])
    expect(explainAddress(settings, { method: 'GET', address })).toEqual({ kind: 'unknown', near });
  expect(explainAddress(settings, { method: 'GET', address: '/ab' })).toEqual({ kind: 'unknown', near: '' });
});

test('a sample request may set its host with the Host header, as in curl', () => {
  const draft: GatewaySettings = {
    routes: [{ host: 'shop.example.com', to: 'web' }],
    samples: [{ request: 'GET /', headers: { Host: 'Shop.example.com:8080' }, reaches: 'web' }],
  };
  expect(planSettings({}, draft, []).failedSamples).toEqual([]);
});

test('a plan shows changes in the nested fields of a service, and in filters', () => {
  const [live = {}, draft = {}] = ['1', '2'].map((word): GatewaySettings => ({
    errorPages: { 404: `<p>${word}` },
    routes: [{ to: 'a', responseHeaders: { set: { 'x-a': word }, remove: 'server' } }],
    services: { a: { tls: { name: `a${word}` } } },
  }));
  const { changes, fields } = planSettings(live, draft, []);
  expect(changes).toMatchObject([{ detail: 'responseHeaders: x-a: 1, no server → x-a: 2, no server' }]);
  expect(fields).toMatchObject([
    { field: 'services.a.tls', detail: '{"name":"a1"} → {"name":"a2"}' },
    { field: 'errorPages.404' },
  ]);
});
