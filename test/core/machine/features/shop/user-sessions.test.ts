import { expect, test } from 'vitest';
import { SINCE } from '../../../../../src/core/machine/framework/since.ts';
import { all } from '../../store.ts';
import { passwordHash, ShopStore } from './shop-store.ts';

const DAY_MS = 86_400_000;

function hash(fill: number): Uint8Array {
  return new Uint8Array(32).fill(fill);
}

function start(shop: ShopStore, userId: number, fill: number): number {
  const { passwordIndex = 0 } = shop.find('login', { kind: 'login', name: 'ada' });
  const result = shop.do({ kind: 'start-session', userId, tokenHash: hash(fill), passwordIndex });
  return result.kind === 'session' ? result.session.sessionId : 0;
}

function userOf(shop: ShopStore, fill: number): string | undefined {
  return shop.find('session', { kind: 'read-session', tokenHash: hash(fill) }).user?.name;
}

test('a session lasts while it is renewed, and a password change closes it', () => {
  const shop = new ShopStore();
  const userId = shop.register('ada');
  const first = start(shop, userId, 1);
  start(shop, userId, 2);
  expect([userOf(shop, 1), userOf(shop, 2), userOf(shop, 3)]).toEqual(['ada', 'ada', undefined]);
  shop.pass(20 * DAY_MS);
  expect(shop.reason({ kind: 'renew-session', tokenHash: hash(1) })).toBe('session');
  shop.pass(20 * DAY_MS);
  expect([userOf(shop, 1), userOf(shop, 2)]).toEqual(['ada', undefined]);
  start(shop, userId, 3);
  const { revision } = shop;
  shop.do({ kind: 'update-user', userId, passwordHash, keepSessionId: first });
  expect(shop.eventsAfter(revision)).toEqual([
    `user-updated user/${userId}`,
    expect.stringMatching(/^session-ended /),
  ]);
  expect([userOf(shop, 1), userOf(shop, 3)]).toEqual(['ada', undefined]);
  shop.do({ kind: 'end-sessions', userId });
  expect(userOf(shop, 1)).toBeUndefined();
  expect(shop.reason({ kind: 'renew-session', tokenHash: hash(1) })).toBe('unknown-session');
});

test('a login starts no session if the password changed after it was checked', () => {
  const shop = new ShopStore();
  const userId = shop.register('ada');
  const { passwordIndex = 0 } = shop.find('login', { kind: 'login', name: 'ADA@example.org' });
  shop.do({ kind: 'update-user', userId, passwordHash });
  const late = { kind: 'start-session', userId, tokenHash: hash(1), passwordIndex } as const;
  expect(shop.reason(late)).toBe('password-changed');
});

test('only the latest password reset token is valid, once and for an hour', () => {
  const shop = new ShopStore();
  const userId = shop.register('ada');
  start(shop, userId, 9);
  const issue = (fill: number): string => shop.reason({ kind: 'issue-reset', userId, tokenHash: hash(fill) });
  const reset = (fill: number): string =>
    shop.reason({ kind: 'reset-password', tokenHash: hash(fill), passwordHash });
  expect([issue(1), issue(2), reset(1), reset(2), reset(2)]).toEqual([
    'reset-issued',
    'reset-issued',
    'unknown-token',
    'user',
    'unknown-token',
  ]);
  expect(userOf(shop, 9)).toBeUndefined();
  issue(3);
  shop.pass(3_600_000);
  expect(reset(3)).toBe('unknown-token');
});

test.each([
  ['a new password', 'unknown-token', { passwordHash }],
  ['a new email address', 'unknown-token', { email: 'new@example.org' }],
  ['a new role', 'unknown-token', { role: 'admin' }],
  ['a new name', 'user', { name: 'eve', displayName: 'Eve', email: 'ada@example.org', role: 'customer' }],
  ['a refused change', 'user', { email: 'bob@example.org', passwordHash }],
] as const)('after %s, a reset token gives %s, but always works under version 19', (_, reason, change) => {
  const resetUnder = (version: number): string => {
    const shop = new ShopStore(SINCE.resetRevocation - 1);
    const userId = shop.register('ada');
    shop.register('bob');
    shop.do({ kind: 'issue-reset', userId, tokenHash: hash(1) });
    shop.raise(version);
    shop.do({ kind: 'update-user', userId, ...change });
    return shop.reason({ kind: 'reset-password', tokenHash: hash(1), passwordHash });
  };
  expect([resetUnder(SINCE.resetRevocation - 1), resetUnder(SINCE.resetRevocation)]).toEqual([
    'user',
    reason,
  ]);
});

test('a user has at most 100 sessions, and the oldest is closed first', () => {
  const shop = new ShopStore();
  const userId = shop.register('ada');
  for (let fill = 0; fill <= 100; fill++) start(shop, userId, fill);
  expect([userOf(shop, 0), userOf(shop, 1), userOf(shop, 100)]).toEqual([undefined, 'ada', 'ada']);
  expect(shop.find('sessions', { kind: 'list-sessions', userId }).sessions).toHaveLength(100);
});

test('deleting a user keeps the orders, but no personal data', () => {
  const shop = new ShopStore();
  const userId = shop.register('ada');
  shop.add('mug', 999);
  start(shop, userId, 1);
  const address = { name: 'Countess Lovelace' };
  const lines = [{ sku: 'mug', quantity: 1 }];
  const createOrder = (): number => shop.order({ kind: 'place-order', userId, lines, address }).orderId;
  const orders = Array.from({ length: 150 }, createOrder);
  shop.order({ kind: 'open-cart', userId, lines });
  for (const orderId of orders) shop.do({ kind: 'pay-order', orderId });
  for (const orderId of orders.slice(1)) shop.do({ kind: 'confirm-order', orderId });
  expect(shop.reason({ kind: 'delete-user', userId })).toBe('user-deleted');
  shop.pass(1);
  expect(userOf(shop, 1)).toBeUndefined();
  expect(shop.readOrder(orders[0]!)?.address).toEqual(address); // The open order still has to be shipped to that address.
  shop.do({ kind: 'confirm-order', orderId: orders[0]! });
  const records = [...all(shop.tree)].filter(([key]) => key.startsWith('shop/'));
  expect(JSON.stringify(records)).not.toMatch(/lovelace|ada/i);
  const listed = shop.find('orders', { kind: 'list-orders', userId, carts: true }).orders;
  expect(listed.map(({ orderId }) => orderId)).toEqual(orders);
  expect(shop.register('ada')).toBeGreaterThan(userId);
});

test('roles and display names can be set and removed', () => {
  const shop = new ShopStore();
  const userId = shop.register('ada');
  const user = (): unknown => shop.find('user', { kind: 'read-user', userId }).user;
  shop.do({ kind: 'update-user', userId, role: 'admin', displayName: 'Ада Лавлейс' });
  expect(user()).toMatchObject({ role: 'admin', displayName: 'Ада Лавлейс' });
  shop.do({ kind: 'update-user', userId, role: 'customer', displayName: '' });
  expect(user()).not.toHaveProperty('role');
  expect(user()).not.toHaveProperty('displayName');
});

test('a session token belongs to one session, and a reset token to one user', () => {
  const shop = new ShopStore();
  const userId = shop.register('ada');
  const other = shop.register('bob');
  start(shop, userId, 1);
  const second = start(shop, userId, 1);
  expect(shop.find('sessions', { kind: 'list-sessions', userId }).sessions).toMatchObject([
    { sessionId: second },
  ]);
  shop.do({ kind: 'issue-reset', userId, tokenHash: hash(2) });
  shop.do({ kind: 'issue-reset', userId: other, tokenHash: hash(2) });
  shop.do({ kind: 'issue-reset', userId, tokenHash: hash(3) });
  const reset = { kind: 'reset-password', tokenHash: hash(2), passwordHash } as const;
  expect(shop.do(reset)).toMatchObject({ user: { userId: other } });
});
