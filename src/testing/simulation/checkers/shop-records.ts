import type { Order, OrderState, Product } from '../../../core/machine/features/shop/shop-types.ts';
import type { ReadRecords } from '../../../core/records/records.ts';
import { machineRecords } from '../machine-records.ts';
import { claim } from '../violation.ts';
import { unitsOf } from './shop/shop-step.ts';

const NAME = 'shop books';

/**
 * Checks that each product's reserved and sold counts match the units of that product in the shop's orders.
 *
 * @throws Violation
 */
export function checkShopRecords(records: ReadRecords): void {
  const shop = machineRecords(records, 'shop');
  const orders = Array.from(shop.range<Order>('o/', 'o0'), ([, order]) => order);
  const reserved = unitsIn(orders, ['created', 'paid']);
  const sold = unitsIn(orders, ['confirmed']);
  const hasArchive = shop.get('a') !== undefined;
  for (const [, product] of shop.range<Product>('p/', 'p0')) {
    const { productId } = product;
    checkProduct(product, reserved.get(productId) ?? 0, sold.get(productId) ?? 0, { hasArchive });
  }
}

function checkProduct(
  { productId, stock, reserved, sold, supplied }: Product,
  openUnits: number,
  confirmedUnits: number,
  { hasArchive }: { readonly hasArchive: boolean },
): void {
  const what = (): string =>
    `product ${productId}: stock ${stock}, reserved ${reserved}, sold ${sold} of ${supplied}`;
  claim(stock >= 0 && supplied === stock + reserved + sold, NAME, what);
  claim(openUnits === reserved, NAME, () => `${what()}, but open orders hold ${openUnits}`);
  // Archived orders hold the rest of what was sold.
  claim(
    hasArchive ? confirmedUnits <= sold : confirmedUnits === sold,
    NAME,
    () => `${what()}, but confirmed orders hold ${confirmedUnits}`,
  );
}

/** Counts the units in orders with these states, excluding returned units, by product. */
function unitsIn(orders: readonly Order[], states: readonly OrderState[]): ReadonlyMap<number, number> {
  const sums = new Map<number, number>();
  for (const order of orders) {
    if (!states.includes(order.state)) continue;
    for (const { productId, quantity, returned } of unitsOf(order))
      sums.set(productId, (sums.get(productId) ?? 0) + quantity - returned);
  }
  return sums;
}
