import fc from 'fast-check';
import { expect, test } from 'vitest';
import { planSettings } from '../../../../src/apps/gateway/plan/plan-settings.ts';
import { compileSettings } from '../../../../src/apps/gateway/routes/compile-settings.ts';

const routes = fc.record(
  {
    path: fc.constantFrom('/*', '/v1/*', '/v1/orders/1', '/admin/*'),
    to: fc.constantFrom('orders', 'orders', 'web'),
    use: fc.constant('known'),
    host: fc.constant('api.example.org'),
    method: fc.constant('POST'),
    headers: fc.constant({ tenant: 'a' }),
  },
  { requiredKeys: ['path', 'to'] },
);
const requests = fc.record({
  method: fc.constantFrom('GET', 'POST'),
  host: fc.constantFrom('api.example.org', 'other'),
  path: fc.constantFrom('/v1/orders/1', '/v1/orders/2', '/v1/events'),
  headers: fc.constantFrom({}, { tenant: 'a' }),
  query: fc.constant(new URLSearchParams()),
});

test('a built-in route is ignored exactly where a configured one guards the same resource of a foreign service', () => {
  fc.assert(
    fc.property(fc.array(routes, { maxLength: 4 }), requests, (own, request) => {
      const find = (shop: { shop?: boolean }, isShop: boolean) =>
        compileSettings({ routes: own, policies: { known: { auth: 'key' } }, ...shop }, { revision: 1 }).find(
          request,
          () => isShop,
        )?.name;
      const isGuarded = own.some(
        ({ path, to, use, method = request.method }) =>
          use !== undefined &&
          to === 'orders' &&
          method === request.method &&
          request.path.startsWith(path.replace('*', '')),
      );
      expect(find({}, false)).toBe(find({ shop: !isGuarded }, false));
      expect(find({}, true)).toBe(find({ shop: true }, false));
    }),
  );
});

test.each([{ strip: true }, { rewrite: '/v1/orders/*' }])(
  'a guarded route with %j also guards the built-in paths',
  (change) => {
    const settings = { routes: [{ path: '/api/*', to: 'orders', allow: '10.0.0.1', ...change }] };
    const table = compileSettings(settings, { revision: 1 });
    for (const request of fc.sample(requests, 10)) expect(table.find(request, () => false)).toBeUndefined();
  },
);

test('a plan lists the built-in routes as open, and warns of forward authentication without urls', () => {
  const settings = { routes: [{ to: 'web', forwardAuth: { to: 'sso' } }] };
  expect(planSettings({}, settings, [])).toMatchObject({
    open: expect.arrayContaining(['/v1/orders/*']),
    warnings: [expect.stringContaining('services.sso.urls')],
  });
  const closed = { ...settings, shop: false, services: { sso: { urls: ['http://127.0.0.1:4180'] } } };
  expect(planSettings({}, closed, [])).toMatchObject({ open: [], warnings: [] });
});
