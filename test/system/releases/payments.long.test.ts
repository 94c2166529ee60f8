/** Payments and refunds go on while a cluster is upgraded from the release before the shop's current rules. */

import { expect, test } from 'vitest';
import { builtCommit } from '../../../bench/targets/built-commit.ts';
import { type Client, connect } from '../../../src/client/client.ts';
import { expectKind } from '../../../src/client/machine-client.ts';
import { heldMinor } from '../../../src/core/machine/features/shop/money.ts';
import { PROTOCOL_VERSION } from '../../../src/lib/base/version.ts';
import { PROTOCOL_20 } from '../../support/protocols.ts';
import { until } from '../../support/until.ts';
import { ProcessCluster } from '../processes/process-cluster.ts';
import { change, reach, transferTo } from './upgrade-steps.ts';

const card = (reference: string) =>
  ({ provider: 'card', reference, amountMinor: 100, state: 'captured' }) as const;

/** Sells orders that are paid twice. Each has a return of 30, and a refund of 40 from its overpayment, so 60 stay due. */
async function sell(client: Client, userId: number, sold: number[], signal: AbortSignal): Promise<void> {
  const { orders } = client.shop;
  while (!signal.aborted) {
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
    sold.push(orderId);
  }
}

test('a rolling upgrade from 0.21 under payments loses nothing, and new reports wait for the last node', async () => {
  const last = await builtCommit('02b9d67a');
  await using cluster = await ProcessCluster.create(3);
  cluster.local.program = last.program;
  await cluster.local.start();
  await reach(cluster, PROTOCOL_20);
  const released: { connect: typeof connect } = await import(last.library);
  await using client = connect(cluster.endpoints, { timeoutMs: 60_000 });
  await using oldClient = released.connect(cluster.endpoints, { timeoutMs: 60_000 });
  const { users, products, orders } = client.shop;
  const registered = await users.register({
    name: 'ada',
    email: 'ada@example.org',
    password: 'correct horse',
  });
  await products.add({ sku: 'mug', name: 'Mug', priceMinor: 10, stock: 1e8 });
  const sold: number[] = [];
  const selling = new AbortController();
  const { userId } = expectKind(registered, 'user').user;
  const sales = Promise.all([client, oldClient].map((each) => sell(each, userId, sold, selling.signal)));
  const moreSales = (count = sold.length) =>
    Promise.race([sales, until('sales', () => sold.length > count + 3)]);
  const failure = { amountMinor: 40, reference: 'r', failed: true };
  try {
    for (const id of [1, 2, 3]) {
      await moreSales();
      const first = sold[0]!;
      const refused = { reason: { code: 'VERSION_UNSUPPORTED' } };
      expect(
        await Promise.allSettled([
          orders.refund(first, failure),
          orders.recordPayment(first, { ...card(`${first}a`), state: 'failed' }),
          orders.recordPayment(first, { ...card(`${first}c`), authorisation: 'p' }),
        ]),
      ).toMatchObject([refused, refused, refused]);
      expect(await orders.refund(first, { ...failure, failed: false })).toMatchObject({ kind: 'order' });
      await change(cluster, id, undefined);
      await transferTo(cluster, client, id);
    }
    await reach(cluster, PROTOCOL_VERSION);
    await moreSales();
  } finally {
    selling.abort();
    await sales;
  }
  const amountsOf = async (orderId: number) => {
    const order = (await orders.get(orderId))!;
    return [heldMinor(order), order.refundDueMinor];
  };
  expect(await Promise.all(sold.map(amountsOf))).toEqual(sold.map(() => [130, 60]));
  await Promise.all(sold.map((orderId) => orders.refund(orderId, failure)));
  expect(await Promise.all(sold.map(amountsOf))).toEqual(sold.map(() => [170, 100]));
  expect((await oldClient.shop.orders.get(sold[0]!))?.refundDueMinor).toBe(100);
});
