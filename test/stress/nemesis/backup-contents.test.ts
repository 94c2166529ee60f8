import { expect, test } from 'vitest';
import type { Order, Product } from '../../../src/core/machine/features/shop/shop-types.ts';
import { differences } from './backup-contents.ts';

const KEY = { text: 'x', version: 1, modRevision: 4 };
const PRODUCT = { productId: 1, stock: 3, modRevision: 5 } as Product;
const ORDER = { orderId: 2, state: 'created', modRevision: 5 } as Order;
const BACKUP = {
  revision: 9,
  keys: new Map([['a', KEY]]),
  expiring: new Set<string>(),
  products: [PRODUCT],
  orders: [ORDER],
};
const SAME = { ...BACKUP, instances: [] };

test('a restored cluster with the content of its backup passes the comparison', () => {
  expect(differences(BACKUP, SAME)).toEqual([]);
  const expired = { ...ORDER, state: 'cancelled', modRevision: 10 } as Order;
  expect(differences(BACKUP, { ...SAME, orders: [expired] })).toEqual([]);
});

test('only a key with a TTL or a lease may be gone from a restored cluster, and it may not differ', () => {
  const leased = { ...BACKUP, expiring: new Set(['a']) };
  expect(differences(leased, { ...SAME, keys: new Map() })).toEqual([]);
  expect(differences(BACKUP, { ...SAME, keys: new Map() })).toEqual(['key a is missing']);
  const keys = new Map([['a', { ...KEY, text: 'y' }]]);
  expect(differences(leased, { ...SAME, keys })).toEqual(['key a differs']);
});

test('records that are missing, changed or new in a restored cluster are reported', () => {
  const wrong = {
    keys: new Map([
      ['a', { ...KEY, text: 'y', modRevision: 10 }],
      ['b', KEY],
    ]),
    products: [{ ...PRODUCT, stock: 2 }],
    orders: [],
    instances: ['api-1 passing'],
  };
  expect(differences(BACKUP, wrong)).toEqual([
    'key b is new',
    'key a differs',
    'product 1 differs',
    'order 2 is missing',
    'instance api-1 passing is there, which never registered',
  ]);
});
