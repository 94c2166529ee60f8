import { expect, test } from 'vitest';
import { compileSettings } from '../../../../src/routing/routes/compile-settings.ts';
import { sampleRequest } from '../../../../src/routing/sample-request.ts';

const table = compileSettings(
  {
    shop: false,
    routes: [
      { to: 'app' },
      { path: '/admin/*', to: 'app', use: 'staff' },
      { path: '/admin/logo.png', to: 'app' },
      { path: '/admin/same/*', to: 'app', use: 'staff' },
      { path: '/admin/root/*', to: 'app', use: 'keys' },
      { path: '/Reports', to: 'app', use: 'keys' },
      { path: '/@me', method: 'POST', to: 'app', use: 'keys' },
      { path: '/office/*', to: 'app', allow: '10.0.0.0/8' },
      { path: '/files', to: 'app', use: 'staff' },
      { path: '/files/', to: 'app' },
      { path: '/billing/*', to: 'billing', use: 'staff' },
    ],
    policies: { staff: { forwardAuth: { to: 'auth' } }, keys: { auth: 'key' } },
  },
  { revision: 0 },
);

test.each([
  ['GET /ADMIN/a', '/admin/*'],
  ['GET /admin;x/a', '/admin/*'],
  ['GET /admin%3bx', '/admin/*'],
  ['GET /;x/admin/a', '/admin/*'],
  ['GET /admin%2fa', '/admin/*'],
  ['GET /admin%5ca', '/admin/*'],
  ['GET /ADMIN/logo.png;x', '/admin/*'],
  ['GET /admin/ROOT', '/admin/root/*'],
  ['GET /reports', '/Reports'],
  ['GET /Reports/', '/Reports'],
  ['POST /%40me', 'POST /@me'],
  ['GET /Office', '/office/*'],
  ['GET /%40me', undefined],
  ['GET /', undefined],
  ['GET /Administrator;x/', undefined],
  ['GET /admin/A;jsessionid=1/', undefined],
  ['GET /admin/logo.png', undefined],
  ['GET /admin/LOGO.png', undefined],
  ['GET /admin/SAME', undefined],
  ['GET /files/', undefined],
  ['GET /BILLING', undefined],
])('%s would bypass the route %s', (line, bypassed) => {
  const [method = '', address = ''] = line.split(' ');
  const request = sampleRequest(method, address);
  if (typeof request === 'string') throw new Error(request);
  const route = table.find(request);
  if (route === undefined) throw new Error('no route matches');
  expect(table.findBypassed?.(route, request)?.name).toBe(bypassed);
});
