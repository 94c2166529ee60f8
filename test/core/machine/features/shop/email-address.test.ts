import { expect, test } from 'vitest';
import { PROTOCOL_11 } from '../../../../support/protocols.ts';
import { ShopStore, passwordHash } from './shop-store.ts';

const register = { kind: 'register-user', name: 'jürgen', email: '', passwordHash } as const;

test('an email address with umlauts is recognized in every spelling', () => {
  const shop = new ShopStore(PROTOCOL_11);
  const result = shop.do({ ...register, name: 'juergen', email: ' Jürgen@MÜNCHEN.example ' });
  // Mail software needs the domain in ASCII.
  expect(result).toMatchObject({ user: { email: 'jürgen@xn--mnchen-3ya.example' } });
  const typed = [
    'jürgen@münchen.example',
    'JÜRGEN@Xn--MNCHEN-3ya.example',
    'jürgen@münchen.example'.normalize('NFD'),
    '  Jürgen@München.Example ',
  ];
  for (const email of typed) {
    expect(shop.find('user', { kind: 'find-user', name: email }).user?.name).toBe('juergen');
    expect(shop.find('login', { kind: 'login', name: email }).userId).toBeDefined();
    expect(shop.reason({ ...register, name: 'other', email })).toBe('email-taken');
  }
  expect(shop.find('user', { kind: 'find-user', name: 'jurgen@münchen.example' }).user).toBeUndefined();
  const userId = shop.find('user', { kind: 'find-user', name: 'juergen' }).user?.userId ?? 0;
  shop.do({ kind: 'update-user', userId, email: 'ゆき@例え.example' });
  expect(shop.reason({ ...register, name: 'other', email: typed[0]! })).toBe('user');
  shop.do({ kind: 'delete-user', userId });
  expect(shop.find('user', { kind: 'find-user', name: 'ゆき@例え.example' }).user).toBeUndefined();
});

test.each([
  'a b@example.org',
  'a@b@example.org',
  '@example.org',
  'ab@',
  'a\u200b@example.org',
  'a@ü/b',
  'a@\ufffe',
])('the address %j is rejected', (email) => {
  expect(() => new ShopStore(PROTOCOL_11).do({ ...register, name: 'a', email })).toThrow(
    'an address such as',
  );
});
