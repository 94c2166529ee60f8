import { expect, test } from 'vitest';
import { PROTOCOL_2, PROTOCOL_6 } from '../../../../support/protocols.ts';
import { all } from '../../store.ts';
import { ShopStore } from './shop-store.ts';

const HOUR_MS = 3_600_000;

test('the shop retains its events for 3 days, and returns them with current values', () => {
  const shop = new ShopStore();
  const userId = shop.register('ada');
  const productId = shop.add('mug', 5);
  const { revision } = shop;
  const order = shop.order({ kind: 'place-order', userId, lines: [{ sku: 'mug', quantity: 1 }] });
  shop.do({ kind: 'update-product', productId, restock: -1, reason: 'broken' });
  const list = (after: number): readonly string[] =>
    shop
      .find('events', { kind: 'list-events', after })
      .events.map(({ kind, key, reason = '' }) => `${kind} ${key} ${reason}`.trim());
  expect(list(revision)).toEqual([
    `order-created order/${order.orderId}`,
    `stock-changed product/${productId}`,
    `product-updated product/${productId} broken`,
  ]);
  const one = shop.find('events', { kind: 'list-events', after: revision, limit: 1 });
  expect(one).toMatchObject({ more: true, compactedRevision: 0 });
  expect(one.events).toMatchObject([{ value: { state: 'created' } }, { value: { stock: 3 } }]);
  shop.pass(71 * HOUR_MS);
  expect(list(revision)).toContain(`order-cancelled order/${order.orderId}`);
  shop.pass(2 * HOUR_MS);
  expect(list(0)).toEqual([`order-cancelled order/${order.orderId}`, `stock-changed product/${productId}`]);
  expect(shop.find('events', { kind: 'list-events', after: 0 }).compactedRevision).toBeGreaterThan(revision);
});

test('orders of an earlier version are backfilled into the index in batches, and can be found meanwhile', () => {
  const shop = new ShopStore(PROTOCOL_2);
  const userId = shop.register('ada');
  const productId = shop.add('mug', 999);
  const orders = Array.from({ length: 300 }, () => {
    const result = shop.do({ kind: 'create-order', userId, productId, quantity: 1 });
    return result.kind === 'order' ? result.order.orderId : 0;
  });
  const { revision } = shop;
  const find = (state: 'created' | 'paid'): readonly number[] =>
    shop.find('orders', { kind: 'find-orders', state }).orders.map(({ orderId }) => orderId);
  expect(find('created')).toEqual(orders);
  shop.raise(PROTOCOL_6);
  const paid = orders.slice(0, 10);
  for (const orderId of paid) shop.do({ kind: 'pay-order', orderId });
  const lists = (): number => [...all(shop.tree)].filter(([key]) => key.startsWith('shop/ol/')).length;
  expect([find('paid'), find('created'), lists()]).toEqual([paid, orders.slice(10), 10]);
  shop.wait(1);
  shop.applyRaw('clock', null, undefined);
  expect([find('paid'), find('created')]).toEqual([paid, orders.slice(10)]);
  expect(lists()).toBeLessThan(300);
  shop.pass(1);
  expect([find('paid'), find('created'), lists()]).toEqual([paid, orders.slice(10), 300]);
  expect(shop.find('events', { kind: 'list-events' }).compactedRevision).toBe(revision);
  const last = orders.at(-1)!;
  expect(shop.order({ kind: 'cancel-order', orderId: last })).toMatchObject({ lines: [{ quantity: 1 }] });
});

test('a reader of a new shop has not missed any events', () => {
  const shop = new ShopStore();
  shop.register('ada');
  expect(shop.find('events', { kind: 'list-events' })).toMatchObject({ compactedRevision: 0, events: [{}] });
});

test('the currency cannot change after the first order', () => {
  const shop = new ShopStore();
  expect(shop.find('settings', { kind: 'read-settings' }).settings).toEqual({ currency: 'EUR' });
  expect(shop.reason({ kind: 'set-currency', currency: 'CHF' })).toBe('settings');
  const userId = shop.register('ada');
  shop.add('mug', 1);
  shop.order({ kind: 'open-cart', userId, lines: [] });
  expect(shop.reason({ kind: 'set-currency', currency: 'USD' })).toBe('currency-in-use');
  expect(shop.reason({ kind: 'set-currency', currency: 'CHF' })).toBe('settings');
});
