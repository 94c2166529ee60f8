import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { findSettingsErrors } from '../../../../src/routing/checking/check-settings.ts';
import type { RoutedRequest } from '../../../../src/routing/gateway-route.ts';
import type { GatewaySettings, RouteSettings } from '../../../../src/routing/gateway-settings.ts';
import { compileSettings } from '../../../../src/routing/routes/compile-settings.ts';
import { cases } from '../../../support/cases.ts';

const policies = {
  staff: { auth: 'session' },
  sso: { forwardAuth: { to: 'sso' } },
  public: { auth: 'none' },
  limited: { rateLimit: '10/s' },
};
const ADMIN = { path: '/admin/*', to: 'app', use: 'staff' };

const refusedIn = (settings: GatewaySettings): readonly string[] =>
  findSettingsErrors(settings).map(({ path }) => path.join('.'));

test.each<[string, readonly RouteSettings[], boolean]>([
  ['a catch-all route for a host', [{ host: 'a.test', to: 'app' }], true],
  ['a route for a cookie', [{ path: '/admin/*', cookies: { beta: '1' }, to: 'app' }], true],
  ['a policy without a guard', [{ host: 'a.test', to: 'app', use: 'limited' }], true],
  ['an empty denylist', [{ host: 'a.test', to: 'app', deny: [] }], true],
  ['a mirror', [{ host: 'a.test', to: 'other', mirror: 'app' }], true],
  ['another version', [{ path: '/admin/*', version: '2', to: 'app' }], true],
  ['`auth: none`', [{ host: 'a.test', to: 'app', use: 'public' }], false],
  ['a more specific path', [{ path: '/admin/logo.png', to: 'app' }], false],
  ['a catch-all route that loses', [{ to: 'app' }], false],
  ['another service', [{ host: 'a.test', to: 'other' }], false],
  ['a redirect', [{ host: 'a.test', redirect: 'https://b.test' }], false],
  [
    'a host with its own guard',
    [
      { host: 'a.test', to: 'app' },
      { ...ADMIN, host: 'a.test' },
    ],
    false,
  ],
])('only an undeclared exception from a guard is refused: %s', (_, routes, isRefused) => {
  const settings = { routes: [ADMIN, ...routes], policies };
  expect(refusedIn(settings)).toEqual(isRefused ? ['routes.1'] : []);
  expect(findSettingsErrors(settings, { isStored: true })).toEqual([]);
});

test.each<[object, readonly string[]]>([
  [{ auth: 'session' }, ['policies.own.scopes']],
  [{ auth: 'session', roles: ['admin'] }, ['policies.own.scopes']],
  [{ auth: ['session', 'key'], roles: [] }, ['policies.own.scopes']],
  [{ auth: ['session', 'company'] }, ['policies.own.scopes']],
  [{ auth: ['session', 'company'], roles: ['admin'] }, []],
  [{ auth: ['session', 'company'], roles: [] }, []],
  [{ auth: 'key' }, ['policies.own.scopes']],
  [{ auth: ['key', 'company'] }, []],
])('`scopes` beside %j has the errors %j', (policy, refused) => {
  const issuers = { company: { issuer: 'https://login.test/', audience: 'app' } };
  const own = { ...policy, scopes: ['admin'] };
  const settings = { routes: [{ to: 'app', use: 'own' }], policies: { own }, issuers };
  expect(refusedIn(settings)).toEqual(refused);
  expect(findSettingsErrors(settings, { isStored: true })).toEqual([]);
  const combined = {
    routes: [{ to: 'app', use: ['first', 'second'] }],
    policies: { first: policy, second: { scopes: ['admin'] } },
    issuers,
  };
  expect(refusedIn(combined)).toEqual(refused.map(() => 'routes.0.use'));
});

const sometimes = (...values: unknown[]) =>
  fc.oneof({ arbitrary: fc.constant(undefined), weight: 3 }, fc.constantFrom(...values));
const either = (name: string) => sometimes({ [name]: '1' }, { [name]: '2' });

const anyRoute = fc
  .record({
    host: fc.constantFrom(undefined, undefined, 'a.x.test', '*.x.test', '*.test', ['a.x.test', 'b.test']),
    path: fc.constantFrom('/*', '/a/*', '/a/*', '/a', '/a/b/*', '/a/b'),
    method: sometimes('GET', 'HEAD', 'POST', 'OPTIONS', ['GET', 'POST']),
    headers: either('h'),
    cookies: either('c'),
    query: either('q'),
    version: sometimes('1', '2'),
    to: fc.constantFrom('app', 'app', 'app', 'other', { app: 1, other: 1 }, { app: 0, other: 1 }),
    mirror: sometimes('app'),
    use: fc.constantFrom(undefined, undefined, 'staff', 'sso', 'public', 'limited', ['staff', 'public']),
    allow: fc.constantFrom(...Array.from({ length: 9 }, () => undefined), '10.0.0.0/8'),
  })
  .map((route) => JSON.parse(JSON.stringify(route)) as RouteSettings);

const listed = (value: string | readonly string[] = []): readonly string[] => [value].flat();
const isPublic = ({ use }: RouteSettings): boolean => listed(use).includes('public');
const isGuarded = ({ use, allow }: RouteSettings): boolean =>
  allow !== undefined || use === 'staff' || use === 'sso';
const servicesOf = ({ to = {}, mirror }: RouteSettings): readonly string[] => [
  ...(typeof to === 'string' ? [to] : Object.keys(to).filter((name) => to[name]! > 0)),
  ...listed(mirror as string | undefined),
];

const PATHS = ['/z', '/a', '/a/z', '/a/b', '/a/b/z'];
const pathsOf = ({ path = '' }: RouteSettings): readonly string[] =>
  PATHS.filter((each) => (path.endsWith('*') ? `${each}/`.startsWith(path.slice(0, -1)) : each === path));

/** The manual's rules of matching, apart from the path. */
function matches(route: RouteSettings, { host, method, headers, query }: RoutedRequest): boolean {
  const [hosts, methods] = [listed(route.host), listed(route.method)];
  return (
    (hosts.length === 0 ||
      hosts.some((each) => each === host || (each[0] === '*' && host.endsWith(each.slice(1))))) &&
    (methods.length === 0 || methods.includes(method) || (method === 'HEAD' && methods.includes('GET'))) &&
    (route.headers === undefined || route.headers['h'] === headers['h']) &&
    (route.cookies === undefined || String(headers['cookie']).includes(`c=${route.cookies['c']}`)) &&
    (route.query === undefined || route.query['q'] === query.get('q'))
  );
}

/** Returns every request that these routes can tell apart, without its path. */
function requestsFor(routes: readonly RouteSettings[]): readonly RoutedRequest[] {
  const used = <Value>(field: keyof RouteSettings, ...values: Value[]): readonly (Value | undefined)[] => [
    undefined,
    ...(routes.some((route) => field in route) ? values : []),
  ];
  const preflights = ['GET', 'HEAD', 'POST'].map((method) => `OPTIONS ${method}`);
  const requests: RoutedRequest[] = [];
  for (const host of used('host', 'a.x.test', 'z.x.test', 'b.test', 'z.test'))
    for (const line of used('method', 'GET', 'HEAD', 'POST', 'OPTIONS', ...preflights))
      for (const q of used('query', 'q=1', 'q=2')) {
        const [method = '', announced] = (line ?? 'PUT').split(' ');
        const query = new URLSearchParams(q);
        for (const h of used('headers', '1', '2'))
          for (const cookie of used('cookies', 'c=1', 'c=2', 'c=1; c=2'))
            for (const version of used('version', '1', '2', '3')) {
              const headers = {
                h,
                cookie,
                'api-version': version,
                'access-control-request-method': announced,
              };
              requests.push({ host: host ?? 'z', method, path: '', query, headers });
            }
      }
  return requests;
}

/** Routes every request, and returns the routes that let one reach the service of a guarded route in an undeclared way. */
function leakingRoutes(routes: readonly RouteSettings[]): readonly string[] {
  const table = compileSettings({ routes, policies }, { revision: 0 });
  const requests = requestsFor(routes);
  const leaking = new Set<string>();
  for (const guarded of routes.filter(isGuarded)) {
    const paths = pathsOf(guarded);
    for (const request of requests.filter((each) => matches(guarded, each)))
      for (const path of paths) {
        const position = table.routes.indexOf(table.find({ ...request, path })!);
        const taker = routes[position];
        if (taker === undefined || isGuarded(taker) || isPublic(taker)) continue;
        const isSameService = servicesOf(taker).some((each) => servicesOf(guarded).includes(each));
        if (isSameService && pathsOf(taker).length >= paths.length) leaking.add(`routes.${position}`);
      }
  }
  return [...leaking].toSorted();
}

test('a configuration is refused exactly if a request that a guarded route matches reaches its service unguarded', async () => {
  await fc.assert(
    fc.property(fc.array(anyRoute, { minLength: 2, maxLength: 5 }), (routes) => {
      fc.pre(findSettingsErrors({ routes, policies }, { isStored: true }).length === 0);
      expect(refusedIn({ routes, policies })).toEqual(leakingRoutes(routes));
    }),
    { numRuns: cases(300) },
  );
});
