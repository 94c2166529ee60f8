import { expect, test } from 'vitest';
import { PROTOCOL_6, PROTOCOL_11 } from '../../../../support/protocols.ts';
import { all } from '../../store.ts';
import { passwordHash, ShopStore } from './shop-store.ts';

const HOUR_MS = 3_600_000;

function tokenHash(fill: number): Uint8Array {
  return new Uint8Array(32).fill(fill);
}

test('a command with a known idempotency key has no second effect, and returns the first result', () => {
  const shop = new ShopStore();
  const userId = shop.register('ada');
  shop.add('mug', 9);
  const lines = [{ sku: 'mug', quantity: 1 }];
  const order = { kind: 'place-order', userId, lines, idempotencyKey: 'basket-17' } as const;
  const first = shop.order(order);
  const { revision } = shop;
  shop.do({ kind: 'pay-order', orderId: first.orderId });
  expect(shop.order(order)).toEqual(first);
  expect(shop.revision).toBe(revision + 1);
  expect(shop.reason({ ...order, lines: [{ sku: 'mug', quantity: 2 }] })).toBe('key-reused');
  expect(shop.reason({ kind: 'cancel-order', orderId: first.orderId, idempotencyKey: 'basket-17' })).toBe(
    'key-reused',
  );
  expect(shop.order({ ...order, caller: userId }).orderId).not.toBe(first.orderId);
  shop.pass(23 * HOUR_MS);
  expect(shop.order(order).orderId).toBe(first.orderId);
  shop.pass(2 * HOUR_MS);
  expect(shop.order(order).orderId).not.toBe(first.orderId);
});

test('a retried command may have its fields in a different order', () => {
  const shop = new ShopStore(PROTOCOL_6);
  const userId = shop.register('ada');
  shop.add('mug', 9);
  const createOrder = (
    idempotencyKey: string,
    address: Readonly<Record<string, string>>,
  ): string | number => {
    const lines = [{ sku: 'mug', quantity: 1 }];
    const result = shop.do({ kind: 'place-order', userId, lines, address, idempotencyKey });
    return result.kind === 'order' ? result.order.orderId : result.kind;
  };
  const one = { street: 'Lane 1', city: 'Bath' };
  const other = { city: 'Bath', street: 'Lane 1' };
  const early = createOrder('early', one);
  // Nodes of an earlier release would reject it, so all nodes must.
  expect(createOrder('early', other)).toBe('refused');
  shop.raise(PROTOCOL_11);
  expect(createOrder('early', one)).toBe(early);
  const later = createOrder('later', one);
  expect([createOrder('later', other), createOrder('later', one)]).toEqual([later, later]);
  expect(createOrder('later', { city: 'Lane 1', street: 'Bath' })).toBe('refused');
});

test('a refused command does not use up its idempotency key', () => {
  const shop = new ShopStore();
  const userId = shop.register('ada');
  const productId = shop.add('mug', 0);
  const order = { kind: 'create-order', userId, productId, quantity: 1, idempotencyKey: 'k' } as const;
  expect(shop.reason(order)).toBe('out-of-stock');
  shop.do({ kind: 'update-product', productId, restock: 1 });
  expect(shop.reason(order)).toBe('order');
});

test('the cached results of registrations and logins contain no secrets or personal data', () => {
  const shop = new ShopStore();
  const ada = { kind: 'register-user', name: 'ada', email: 'ada@example.org', passwordHash } as const;
  const registered = shop.do({ ...ada, idempotencyKey: 'r' });
  expect(registered.kind).toBe('user');
  expect(shop.do({ ...ada, idempotencyKey: 'r' })).toEqual(registered);
  expect(shop.reason({ ...ada, name: 'bob', email: 'b@c', idempotencyKey: 'r' })).toBe('key-reused');
  const userId = registered.kind === 'user' ? registered.user.userId : 0;
  const { passwordIndex = 0 } = shop.find('login', { kind: 'login', name: 'ada' });
  const login = { kind: 'start-session', userId, passwordIndex, idempotencyKey: 's' } as const;
  shop.do({ ...login, tokenHash: tokenHash(1) });
  // The client never saw the first token, so the second token replaces it.
  shop.do({ ...login, tokenHash: tokenHash(2) });
  const user = (fill: number): unknown =>
    shop.find('session', { kind: 'read-session', tokenHash: tokenHash(fill) }).user;
  expect([user(1), user(2)]).toEqual([undefined, expect.objectContaining({ userId })]);
  const cached = [...all(shop.tree)].filter(([key]) => /^shop\/kq?\//.test(key));
  expect(cached).toHaveLength(4);
  expect(JSON.stringify(cached)).not.toMatch(/ada|scrypt|tokenHash/);
});

test('a late retry of a session command has no second effect', () => {
  const shop = new ShopStore();
  const userId = shop.register('ada');
  const isFound = (fill: number): boolean =>
    shop.find('session', { kind: 'read-session', tokenHash: tokenHash(fill) }).session !== undefined;
  const logIn = (fill: number, idempotencyKey: string): string => {
    const { passwordIndex = 0 } = shop.find('login', { kind: 'login', name: 'ada' });
    return shop.reason({
      kind: 'start-session',
      userId,
      passwordIndex,
      tokenHash: tokenHash(fill),
      idempotencyKey,
    });
  };
  expect(logIn(1, 'first')).toBe('session');
  const everywhere = { kind: 'end-sessions', userId, idempotencyKey: 'log out' } as const;
  expect(shop.do(everywhere)).toEqual({ kind: 'sessions-ended', count: 1 });
  expect(logIn(2, 'second')).toBe('session');
  expect(shop.do(everywhere)).toEqual({ kind: 'sessions-ended', count: 1 });
  expect(isFound(2)).toBe(true);
  expect(logIn(1, 'first')).toBe('unknown-session');
  expect(isFound(1)).toBe(false);

  const issue = { kind: 'issue-reset', userId, idempotencyKey: 'mail' } as const;
  const reset = (fill: number): string =>
    shop.reason({ kind: 'reset-password', tokenHash: tokenHash(fill), passwordHash });
  shop.do({ ...issue, tokenHash: tokenHash(3) });
  shop.do({ ...issue, tokenHash: tokenHash(4) });
  expect([reset(3), reset(4)]).toEqual(['unknown-token', 'user']);
  shop.do({ ...issue, tokenHash: tokenHash(4) });
  expect(reset(4)).toBe('unknown-token');
});

test('a retried checkout returns the address, until the user is deleted', () => {
  const shop = new ShopStore();
  const userId = shop.register('ada');
  shop.add('mug', 9);
  const lines = [{ sku: 'mug', quantity: 1 }];
  const address = { street: '7 Canal Street' };
  const order = { kind: 'place-order', userId, lines, address, idempotencyKey: 'k' } as const;
  const first = shop.order(order);
  expect(first).toMatchObject({ address });
  expect(shop.order(order)).toEqual(first);
  shop.do({ kind: 'cancel-order', orderId: first.orderId });
  shop.do({ kind: 'delete-user', userId });
  shop.pass(1);
  const records = all(shop.tree).filter(([key]) => key.startsWith('shop/'));
  expect(JSON.stringify(records)).not.toContain('Canal');
});
