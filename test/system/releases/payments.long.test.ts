/** Orders whose payments and refunds were recorded under the shop's earlier rules continue under the current ones. */

import { expect, test } from 'vitest';
import { type Client, connect } from '../../../src/client/client.ts';
import { expectKind } from '../../../src/client/machine-client.ts';
import { heldMinor } from '../../../src/core/machine/features/shop/money.ts';
import { ProcessCluster } from '../processes/process-cluster.ts';
import { startRelease, upgradeAllAtOnce } from './upgrade-steps.ts';

const card = (reference: string) =>
  ({ provider: 'card', reference, amountMinor: 100, state: 'captured' }) as const;

/** Sells an order that is paid twice. It has a return of 30, and a refund of 40 from its overpayment, so 60 stay due. */
async function sell({ shop: { orders } }: Client, userId: number): Promise<number> {
  const placed = await orders.place({ userId, lines: [{ sku: 'mug', quantity: 10 }] });
  const { orderId } = expectKind(placed, 'order').order;
  for (const step of [
    () => orders.recordPayment(orderId, card(`${orderId}a`)),
    () => orders.confirm(orderId),
    () => orders.refund(orderId, { amountMinor: 30, restock: [{ sku: 'mug', quantity: 3 }] }),
    () => orders.recordPayment(orderId, card(`${orderId}b`)),
    () => orders.refund(orderId, { amountMinor: 40, reference: 'r', pending: true }),
    () => orders.refund(orderId, { amountMinor: 40, reference: 'r' }),
  ])
    expectKind(await step(), 'order');
  return orderId;
}

test('a refund that 0.21 has recorded can fail after the upgrade, like a new one', async () => {
  await using cluster = await ProcessCluster.create(3);
  const released = await startRelease(cluster, '02b9d67a');
  await using oldClient = released.connect(cluster.endpoints, { timeoutMs: 60_000 });
  const ada = { name: 'ada', email: 'ada@example.org', password: 'correct horse' };
  const { userId } = expectKind(await oldClient.shop.users.register(ada), 'user').user;
  await oldClient.shop.products.add({ sku: 'mug', name: 'Mug', priceMinor: 10, stock: 100 });
  const sold = [await sell(oldClient, userId)];
  await oldClient.close();
  await upgradeAllAtOnce(cluster);
  await using client = connect(cluster.endpoints, { timeoutMs: 60_000 });
  const { orders } = client.shop;
  sold.push(await sell(client, userId));
  const failure = { amountMinor: 40, reference: 'r', failed: true };
  const amountsOf = async (orderId: number) => {
    const order = (await orders.get(orderId))!;
    return [heldMinor(order), order.refundDueMinor];
  };
  expect(await Promise.all(sold.map(amountsOf))).toEqual(sold.map(() => [130, 60]));
  await Promise.all(sold.map((orderId) => orders.refund(orderId, failure)));
  expect(await Promise.all(sold.map(amountsOf))).toEqual(sold.map(() => [170, 100]));
});
