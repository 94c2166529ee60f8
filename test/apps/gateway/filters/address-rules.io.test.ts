import { expect, test } from 'vitest';
import { planSettings } from '../../../../src/apps/gateway/plan/plan-settings.ts';
import { findSettingsErrors } from '../../../../src/routing/checking/check-settings.ts';
import { AddressRules } from '../../../../src/routing/filters/address-rules.ts';
import { startInstance } from '../proxy/gateway-fixture.ts';
import { startBySettings } from './filters-fixture.ts';

test.each([
  [['10.0.0.0/8', '2001:db8::/32'], ['10.0.0.1'], ['10.9.9.9', '2001:db8::1', '::ffff:10.0.0.2']],
  [undefined, ['10.0.0.0/8', 'fe80::/10'], ['11.0.0.1', '::1', '']],
  [['::ffff:10.0.0.0/104'], [], ['10.0.0.1']],
])('with allow %j and deny %j, only %j may call', (allow, deny, admitted) => {
  const others = ['10.0.0.1', '11.0.0.1', '2001:db8::1', 'fe80::1%eth0', '::ffff:11.0.0.1', 'unknown', ''];
  const rules = new AddressRules(allow, deny);
  expect(admitted.filter((address) => !rules.admits(address))).toEqual([]);
  const left = others.filter((address) => !admitted.includes(address) && rules.admits(address));
  expect(left).toEqual(allow === undefined ? ['2001:db8::1', '::ffff:11.0.0.1', 'unknown'] : []);
});

test('behind a trusted proxy, the forwarded client address decides whether a request is allowed', async () => {
  const instance = await startInstance((_, response) => response.end('fine'));
  const statuses = async (trustedProxies: readonly string[]): Promise<readonly number[]> => {
    const url = await startBySettings({
      trustedProxies,
      routes: [
        { path: '/inner', to: 'a', use: 'office' },
        { path: '/outer', to: 'a', use: 'office', allow: ['127.0.0.0/8', '9.9.9.9'], deny: '9.9.9.9' },
      ],
      policies: { office: { allow: '8.8.8.8' } },
      services: { a: { urls: [instance] } },
    });
    const ask = async (path: string, from: string): Promise<number> =>
      (await fetch(`${url}${path}`, { headers: { 'x-forwarded-for': from } })).status;
    for (const unreadable of ['unknown', '8.8.4.4, unix:', 'unknown, 127.0.0.1', ''])
      expect(await ask('/outer', unreadable)).toBe(trustedProxies.length > 0 ? 403 : 200);
    expect([await ask('/outer', 'unknown, 127.0.0.9'), (await fetch(`${url}/outer`)).status]).toEqual([
      200, 200,
    ]);
    return [await ask('/inner', '8.8.8.8'), await ask('/inner', '8.8.4.4'), await ask('/outer', '9.9.9.9')];
  };
  expect(await statuses(['127.0.0.1'])).toEqual([200, 403, 403]);
  expect(await statuses([])).toEqual([403, 403, 200]);
});

test('address rules are validated, and a route with an allowlist does not count as public', () => {
  const issues = findSettingsErrors({ routes: [{ to: 'a', allow: [], deny: '10.0.0.0/33' }] });
  expect(issues.map(({ path, detail }) => [path.at(-1), detail])).toEqual([
    ['allow', 'must not be empty'],
    ['deny', 'must be an IP address, or a network such as `10.0.0.0/8`'],
  ]);
  const routes = [
    { to: 'a', allow: '10.0.0.1' },
    { path: '/b', to: 'b', deny: '10.0.0.1' },
  ];
  expect(planSettings({}, { routes, shop: false }, []).open).toEqual(['/b']);
});
