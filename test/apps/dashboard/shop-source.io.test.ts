import { expect, test } from 'vitest';
import type { ShopData } from '../../../src/apps/dashboard/sources/shop-data.ts';
import { followShop } from '../../../src/apps/dashboard/sources/shop-source.ts';
import { expectKind } from '../../../src/client/machine-client.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { dataWhen, firstData } from './source-data.ts';

test('all unsettled money needs attention, with its amount, whichever orders are shown', async () => {
  await using client = memoryStore();
  const { users, products, orders } = client.shop;
  const { user } = expectKind(
    await users.register({ name: 'a', email: 'a@example.org', password: 'p' }),
    'user',
  );
  await products.add({ sku: 'mug', name: 'Mug', priceMinor: 100, stock: 1_000 });
  const wanted = { userId: user.userId, lines: [{ sku: 'mug', quantity: 1 }] };
  const pay = async (amountMinor: number, state: 'captured' | 'authorised' = 'captured'): Promise<number> => {
    const { orderId } = expectKind(await orders.place(wanted), 'order').order;
    await orders.recordPayment(orderId, { provider: 'card', reference: `${orderId}`, amountMinor, state });
    return orderId;
  };
  await Promise.all(Array.from({ length: 201 }, () => orders.place(wanted)));
  await pay(100);
  await pay(30);
  await orders.cancel(await pay(100, 'authorised'));
  const shipped = await pay(125);
  await orders.confirm(shipped);
  await orders.refund(shipped, { amountMinor: 10, pending: true });
  const lost = await pay(100);
  await orders.confirm(lost);
  await orders.recordPayment(lost, {
    provider: 'card',
    reference: `${lost}`,
    amountMinor: 100,
    state: 'failed',
  });
  const { stuck } = await firstData<ShopData>(followShop, client, 'state=paid');
  expect(stuck.map(({ reason, amountMinor }) => `${reason}: ${amountMinor}`)).toEqual([
    'the order is only partly paid: 70',
    'a payment is authorised, and not captured: 100',
    'a refund is due: 15',
    'a refund is pending: 10',
    'the provider has taken money back, so the customer owes it: 100',
  ]);
});

test('the next poll shows a change of the stock', async () => {
  await using client = memoryStore();
  const add = (sku: string) => client.shop.products.add({ sku, name: sku, priceMinor: 100, stock: 1 });
  await add('mug');
  let polls = 0;
  const data = await dataWhen<ShopData>(followShop, client, '', () => (void add('pot'), ++polls === 2));
  expect(data).toMatchObject({ products: 2, stockAtMs: false });
});
