import { expect, test } from 'vitest';
import { inMatchingOrder } from '../../../../src/apps/gateway/plan/matching-order.ts';
import { compileSettings } from '../../../../src/routing/routes/compile-settings.ts';

test('routes are listed in matching order', () => {
  const to = 'web';
  const settings = {
    shop: false,
    routes: [
      { to },
      { path: '/a/*', to },
      { path: '/a/*', method: 'GET', headers: { beta: 'yes' }, to },
      { path: '/a/*', method: 'GET', to },
      { path: '/a', to },
      { path: '/a/b/*', to },
      { host: '*.example', to },
      { host: '*.shop.example', to },
      { host: ['shop.example', '*.other'], path: '/b/*', to },
    ],
  };
  const table = compileSettings(settings, { revision: 0 });
  expect(inMatchingOrder(settings, table).map(({ route }) => table.routes.indexOf(route))).toEqual([
    8, 7, 6, 4, 5, 2, 3, 1, 0,
  ]);
});
