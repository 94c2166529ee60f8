import type { Condition } from '../../../client/alerts/alerts-client.ts';
import type { Client } from '../../../client/client.ts';
import type { ReadOptions } from '../../../client/options.ts';
import { conditionOf } from './condition-table.ts';

/** Time in ms within which a paid order should be shipped. */
const SENT_WITHIN_MS = 86_400_000;
const NAMED_MAX = 3;

/** Sold-out products by id. `sequence` is a product's revision when this process first saw it sold out. */
type SoldOut = Map<number, { readonly name: string; readonly sequence: number }>;

/** Returns a function that detects paid orders that have not been shipped, and products that are out of stock. */
export function shopPoller({ shop }: Client, options: ReadOptions): () => Promise<readonly Condition[]> {
  let previous: SoldOut = new Map();
  return async () => {
    const { orders } = await shop.orders.find({ state: 'paid' }, { ...options, limit: 1 });
    const waiting = orders
      .filter(({ paidWallMs = 0 }) => paidWallMs < Date.now() - SENT_WITHIN_MS)
      .map(({ orderId }) => `Order ${orderId} was paid, and has not been shipped for more than a day.`);
    const soldOut: SoldOut = new Map();
    const products = shop.products.list({ ...options, active: true });
    for await (const { productId, name, stock, modRevision = 0 } of products)
      if (stock === 0)
        soldOut.set(productId, { name, sequence: previous.get(productId)?.sequence ?? modRevision });
    previous = soldOut;
    return [...waiting.map((text) => conditionOf('orders-waiting', '', text)), ...stockConditions(soldOut)];
  };
}

/** Names the products that sold out last, and counts the rest. */
function stockConditions(soldOut: SoldOut): readonly Condition[] {
  const named = [...soldOut.values()]
    .toSorted((one, other) => other.sequence - one.sequence)
    .slice(0, NAMED_MAX);
  const [last] = named;
  if (last === undefined) return [];
  const others = soldOut.size > named.length ? ` and ${soldOut.size - named.length} more` : '';
  const text = `Out of stock: ${named.map(({ name }) => name).join(', ')}${others}.`;
  return [{ ...conditionOf('out-of-stock', '', text), sequence: last.sequence }];
}
