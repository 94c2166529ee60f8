import { expect, test } from 'vitest';
import { ARCHIVE_FILES_MAX } from '../../../../../src/core/machine/features/shop/shop-limits.ts';
import type { ArchiveCommand, Order } from '../../../../../src/core/machine/features/shop/shop-types.ts';
import { DAY_MS } from '../../../../../src/lib/base/time-units.ts';
import { machineRecords } from '../../../../../src/testing/simulation/machine-records.ts';
import { PROTOCOL_13 } from '../../../../support/protocols.ts';
import { ShopStore } from './shop-store.ts';

class Shop extends ShopStore {
  readonly userId: number;

  constructor() {
    super(PROTOCOL_13);
    this.userId = this.register('ada');
    this.add('mug', 10_000);
  }

  createOrder(keyed: { readonly idempotencyKey?: string } = {}): Order {
    return this.order({
      kind: 'place-order',
      userId: this.userId,
      lines: [{ sku: 'mug', quantity: 1 }],
      ...keyed,
    });
  }

  pay({ orderId }: Order, state: 'captured' | 'authorised' = 'captured'): Order {
    const reference = `${state}-${orderId}`;
    return this.order({
      kind: 'record-payment',
      orderId,
      provider: 'card',
      reference,
      amountMinor: 100,
      state,
    });
  }

  sell(order: Order = this.createOrder()): Order {
    return this.order({ kind: 'confirm-order', orderId: this.pay(order).orderId });
  }

  keys(): readonly string[] {
    return Array.from(machineRecords(this.tree, 'shop').range('', undefined), ([key]) => key);
  }
}

function archive(fileId: string, ...orders: readonly Order[]): ArchiveCommand {
  return {
    kind: 'archive-orders',
    file: { fileId, host: 'db1', path: `/archive/${fileId}`, sha256: 'a'.repeat(64) },
    orders: orders.map(({ orderId, modRevision = 0 }) => ({ orderId, modRevision })),
  };
}

test('archiving deletes every record of the orders, records the file, and leaves the stock as it is', () => {
  const shop = new Shop();
  shop.pass(4 * DAY_MS);
  const before = shop.keys();
  const manual = shop.order({
    kind: 'pay-order',
    orderId: shop.createOrder().orderId,
    paymentReference: 'Überweisung €',
  });
  const first = shop.order({ kind: 'confirm-order', orderId: manual.orderId });
  const second = shop.sell();
  const last = shop.order({ kind: 'cancel-order', orderId: shop.createOrder().orderId });
  const file = { sequence: 1, host: 'db1', count: 3, orderIds: { first: first.orderId, last: last.orderId } };
  expect(shop.do(archive('f', first, second, last, last))).toMatchObject({ kind: 'archived', file });
  expect(shop.quantities('mug')).toEqual([9_998, 0, 2]);
  expect(shop.eventsAfter(last.modRevision ?? 0)).toEqual(
    [first, second, last].map(({ orderId }) => `order-archived order/${orderId}`),
  );
  shop.pass(4 * DAY_MS);
  const added = shop.keys().filter((key) => !before.includes(key));
  expect(added.map((key) => key.split('/')[0])).toEqual(['a', 'a', 'ai']);
  const totals = { files: 1, orders: 3, unlisted: 0 };
  expect(shop.find('archives', { kind: 'list-archives', userId: shop.userId })).toMatchObject({
    files: [file],
    totals,
  });
  expect(shop.find('archives', { kind: 'list-archives', orderId: last.orderId + 1 }).files).toEqual([]);
  expect(shop.find('archives', { kind: 'list-archives', userId: shop.userId + 1 }).files).toEqual([]);
  expect(shop.reason({ kind: 'set-currency', currency: 'USD' })).toBe('currency-in-use');
});

test('a file deletes all of its orders or none, and only the first file with an order succeeds', () => {
  const shop = new Shop();
  const [one, other] = [shop.sell(), shop.sell()];
  const refunded = shop.order({ kind: 'refund-order', orderId: other.orderId, amountMinor: 10 });
  expect(shop.reason(archive('stale', one, other))).toBe('changed');
  expect(shop.readOrder(one.orderId)).toEqual(one);
  const result = shop.do(archive('first', one));
  expect(shop.do(archive('first', one))).toEqual(result);
  const command = archive('first', refunded);
  expect(shop.reason({ ...command, file: { ...command.file, sha256: 'b'.repeat(64) } })).toBe('key-reused');
  expect(shop.reason(archive('second', refunded, one))).toBe('changed');
  expect(shop.readOrder(other.orderId)).toEqual(refunded);
});

test('an order stays while it is open, or has an open payment or refund', () => {
  const shop = new Shop();
  const unsettled = [
    shop.order({ kind: 'open-cart', userId: shop.userId, lines: [] }),
    shop.createOrder(),
    shop.pay(shop.createOrder()),
    shop.order({ kind: 'cancel-order', orderId: shop.pay(shop.createOrder()).orderId }),
    shop.order({ kind: 'refund-order', orderId: shop.sell().orderId, amountMinor: 1, pending: true }),
    shop.pay(shop.sell(), 'authorised'),
  ];
  for (const order of unsettled) expect(shop.reason(archive('f', order))).toBe('not-settled');
});

test('an archived id is reported as such, and a retry with its idempotency key places no second order', () => {
  const shop = new Shop();
  const placed = shop.createOrder({ idempotencyKey: 'k' });
  const { orderId } = placed;
  shop.do(archive('f', shop.sell(placed)));
  expect(shop.createOrder({ idempotencyKey: 'k' })).toEqual(placed);
  expect(shop.quantities('mug')).toEqual([9_999, 0, 1]);
  const archivedIds = { first: orderId, last: orderId };
  expect(shop.find('order', { kind: 'read-order', orderId })).toEqual({ kind: 'order', archivedIds });
  const refund = { kind: 'refund-order', amountMinor: 1 } as const;
  expect(shop.do({ ...refund, orderId })).toMatchObject({ reason: 'unknown-order', archived: true });
  expect(shop.do({ ...refund, orderId: orderId + 1 })).not.toHaveProperty('archived');
  expect(shop.createOrder().orderId).toBeGreaterThan(orderId);
});

test('the list of files is bounded, and an unlisted file is never declared obsolete', () => {
  const shop = new Shop();
  const commands = Array.from({ length: ARCHIVE_FILES_MAX + 1 }, (_, at) =>
    archive(`f${at}`, shop.order({ kind: 'cancel-order', orderId: shop.createOrder().orderId })),
  );
  for (const command of commands) shop.do(command);
  const { files, totals } = shop.find('archives', { kind: 'list-archives', limit: 1 });
  expect(files).toMatchObject([{ fileId: 'f1' }]);
  expect(totals).toEqual({ files: commands.length, orders: commands.length, unlisted: 1 });
  expect(shop.keys().filter((key) => key.startsWith('a'))).toHaveLength(2 * ARCHIVE_FILES_MAX + 1);
  expect(commands.slice(0, 2).map((command) => shop.reason(command))).toEqual(['unknown-order', 'archived']);
});
