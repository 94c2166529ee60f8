import { expect, test } from 'vitest';
import {
  REPEATED_TOKENS_MAX,
  SESSION_MS,
} from '../../../../../src/core/machine/features/shop/shop-limits.ts';
import { SINCE } from '../../../../../src/core/machine/framework/since.ts';
import { all } from '../../store.ts';
import { passwordHash, ShopStore } from './shop-store.ts';

const tokenHash = (fill: number): Uint8Array => new Uint8Array(32).fill(fill);
const FILLS = Array.from({ length: REPEATED_TOKENS_MAX + 1 }, (_, at) => at + 1);

function tokenRecords(shop: ShopStore): number {
  return all(shop.tree).filter(([key]) => /^shop\/[st]h\//.test(key)).length;
}

test.for([SINCE.exactReplays - 1, SINCE.exactReplays])(
  'a different update of a user is refused if its key is from version %i',
  (version) => {
    const shop = new ShopStore(version);
    const update = { kind: 'update-user', userId: shop.register('ada'), idempotencyKey: 'k' } as const;
    shop.do({ ...update, role: 'admin' });
    // Nodes of 0.23 report a replay, so all nodes must until the cluster version rises.
    expect(shop.reason({ ...update, role: 'customer' })).toBe(
      version < SINCE.exactReplays ? 'user' : 'key-reused',
    );
    shop.raise(SINCE.exactReplays);
    expect(shop.reason({ ...update, role: 'admin' })).toBe('user');
    for (const other of [
      { role: 'customer' },
      { email: 'b@c.d' },
      { name: 'bob' },
      { displayName: 'B' },
      { meta: { a: 1 } },
    ] as const)
      expect(shop.reason({ ...update, role: 'admin', ...other })).toBe('key-reused');
  },
);

test('a different command about sessions is refused', () => {
  const shop = new ShopStore(SINCE.exactReplays);
  const end = { kind: 'end-session', userId: shop.register('ada'), idempotencyKey: 'k' } as const;
  expect([1, 1, 2].map((sessionId) => shop.reason({ ...end, sessionId }))).toEqual([
    'sessions-ended',
    'sessions-ended',
    'key-reused',
  ]);
});

test('a repeated password is compared only by a hash with the stored salt, which is not revealed', () => {
  const shop = new ShopStore(SINCE.exactReplays);
  const update = {
    kind: 'update-user',
    userId: shop.register('ada'),
    passwordHash,
    idempotencyKey: 'k',
  } as const;
  const first = shop.do(update);
  const { hash, ...parameters } = passwordHash;
  const other = { ...passwordHash, hash: new Uint8Array(64) };
  expect(shop.do(update)).toEqual(first);
  expect(shop.reason({ ...update, passwordHash: other })).toBe('key-reused');
  const salted = { ...update, passwordHash: { ...other, salt: new Uint8Array(16) } };
  expect(shop.do(salted)).toEqual({ ...first, rehash: { ...parameters, bytes: hash.length } });
});

test.for(['logout', 'expiry'])(
  'the last five tokens of a repeated login survive a renewal, and end with its %s',
  (end) => {
    const shop = new ShopStore(SINCE.exactReplays);
    const userId = shop.register('ada');
    const { passwordIndex = 0 } = shop.find('login', { kind: 'login', name: 'ada' });
    for (const fill of FILLS)
      shop.do({
        kind: 'start-session',
        userId,
        passwordIndex,
        tokenHash: tokenHash(fill),
        idempotencyKey: 'k',
      });
    const valid = () =>
      FILLS.filter(
        (fill) => shop.find('session', { kind: 'read-session', tokenHash: tokenHash(fill) }).session,
      );
    expect(shop.reason({ kind: 'renew-session', tokenHash: tokenHash(2) })).toBe('session');
    expect(valid()).toEqual(FILLS.slice(1));
    if (end === 'logout') expect(shop.do({ kind: 'end-sessions', userId })).toMatchObject({ count: 1 });
    else shop.pass(SESSION_MS);
    expect(tokenRecords(shop)).toBe(0);
  },
);

test('any of the last five tokens of a repeated reset works, and revokes the others', () => {
  const shop = new ShopStore(SINCE.exactReplays);
  const userId = shop.register('ada');
  const issue = (fill: number) =>
    shop.reason({ kind: 'issue-reset', userId, tokenHash: tokenHash(fill), idempotencyKey: 'k' });
  const reset = (fill: number) =>
    shop.reason({ kind: 'reset-password', tokenHash: tokenHash(fill), passwordHash });
  for (const fill of FILLS) issue(fill);
  expect([reset(1), reset(2), reset(3)]).toEqual(['unknown-token', 'user', 'unknown-token']);
  expect([issue(9), tokenRecords(shop)]).toEqual(['unknown-token', 0]);
});
