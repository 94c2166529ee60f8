import { expect, test } from 'vitest';
import { SINCE } from '../../../../src/core/machine/framework/since.ts';
import { DAY_MS } from '../../../../src/lib/base/time-units.ts';
import { builtInMachines } from '../../../../src/node/built-in-machines.ts';
import { PROTOCOL_18 } from '../../../support/protocols.ts';
import { passwordHash, ShopStore } from '../features/shop/shop-store.ts';
import { Store } from '../store.ts';

const tokenHash = new Uint8Array(32);
const CURRENT = SINCE.expiringCredentials;

test.each([
  [PROTOCOL_18, 'done'],
  [CURRENT, 'refused'],
])('under version %i, the use of an overdue join token is %s', (raiseTo, kind) => {
  const store = new Store(builtInMachines());
  store.tick({ raiseTo });
  store.run('kvorum-auth', { kind: 'add-token', user: 'node', hash: tokenHash, joins: true, ttlMs: DAY_MS });
  store.aheadMs += DAY_MS;
  expect(store.run('kvorum-auth', { kind: 'use-token', hash: tokenHash, by: '1'.repeat(32) })).toMatchObject({
    kind,
  });
});

test.each([
  [PROTOCOL_18, PROTOCOL_18, ['session', 'user']],
  [PROTOCOL_18, CURRENT, ['unknown-session', 'user']],
  [CURRENT, CURRENT, ['unknown-session', 'unknown-token']],
])(
  'an overdue session and password reset of version %i give, under version %i, %j',
  (issued, used, results) => {
    const shop = new ShopStore(issued);
    const userId = shop.register('ada');
    const { passwordIndex = 0 } = shop.find('login', { kind: 'login', name: 'ada' });
    shop.do({ kind: 'start-session', userId, tokenHash, passwordIndex });
    shop.do({ kind: 'issue-reset', userId, tokenHash });
    shop.raise(used);
    shop.aheadMs += 30 * DAY_MS;
    expect([
      shop.reason({ kind: 'renew-session', tokenHash }),
      shop.reason({ kind: 'reset-password', tokenHash, passwordHash }),
    ]).toEqual(results);
  },
);
