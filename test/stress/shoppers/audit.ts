import type { Client } from '../../../src/client/client.ts';
import type { Order } from '../../../src/core/machine/features/shop/shop-types.ts';
import type { Purchase } from './shopper.ts';

export interface Sales {
  /** Number of units in paid orders. */
  readonly sold: number;
  /** Number of orders that were overcharged or charged more than once. */
  readonly chargedTwice: number;
  /** Discrepancies between the shop's records and what its customers saw. Empty if there are none. */
  readonly problems: readonly string[];
}

/** Compares the shop's records with the responses that its customers received. */
export async function audit(client: Client, sku: string, bought: readonly Purchase[]): Promise<Sales> {
  const product = await client.shop.products.find(sku);
  const paid = await paidOrders(client);
  const sold = paid.reduce((sum, { quantity }) => sum + quantity, 0);
  const charged = paid.filter((order) => capturedMinor(order) !== order.totalMinor);
  const problems = charged.map(({ orderId }) => `order ${orderId} was not charged exactly once`);
  if (product?.reserved !== sold)
    problems.push(`${sold} pieces are in paid orders, but ${product?.reserved} are reserved`);
  const byId = new Map(paid.map((order) => [order.orderId, order]));
  for (const { orderId, reference, amountMinor } of bought) {
    const order = byId.get(orderId);
    const payment = order?.payments?.find((each) => each.reference === reference);
    if (payment?.amountMinor !== amountMinor)
      problems.push(`a customer was told that order ${orderId} is paid, but it is ${order?.state ?? 'not'}`);
  }
  if (bought.length !== paid.length)
    problems.push(`customers know of ${bought.length} paid orders, but there are ${paid.length}`);
  return { sold, chargedTwice: charged.length, problems };
}

async function paidOrders(client: Client): Promise<readonly Order[]> {
  const { orders } = client.shop;
  const found: Order[] = [];
  let page = await orders.find({ state: 'paid' });
  found.push(...page.orders);
  while (page.more) {
    page = await orders.find({ state: 'paid' }, { after: page.next });
    found.push(...page.orders);
  }
  return found;
}

function capturedMinor({ payments = [] }: Order): number {
  return payments.reduce((sum, { state, amountMinor }) => sum + (state === 'captured' ? amountMinor : 0), 0);
}
