import type { Order, Product } from '../../../core/machine/features/shop/shop-types.ts';
import type { ReadRecords } from '../../../core/records/records.ts';
import { machineRecords } from '../machine-records.ts';
import { claim } from '../violation.ts';

const NAME = 'a sale is fair';

export interface Sale {
  readonly units: number;
  /** Number of shoppers who certainly buy a unit if one is left. */
  readonly demand: number;
}

/** Result of a sale of one product. */
export interface SaleStatistics {
  readonly sold: number;
  /** Orders whose reservation expired before they were paid. */
  readonly expired: number;
  /** Refunded payments: those for expired orders, and duplicate payments. */
  readonly refunded: number;
  /** Shoppers who paid for more than they received. */
  readonly overcharged: number;
}

/**
 * Checks the outcome of a sale of one product. Each shopper must have paid for exactly the units that they received, and
 * every unit must be sold if the demand suffices.
 *
 * @throws Violation
 */
export function checkSale(records: ReadRecords, { units, demand }: Sale): SaleStatistics {
  const shop = machineRecords(records, 'shop');
  const orders = Array.from(shop.range<Order>('o/', 'o0'), ([, order]) => order);
  const [product] = Array.from(shop.range<Product>('p/', 'p0'), ([, found]) => found);
  const sold = product?.sold ?? 0;
  const statistics: SaleStatistics = {
    sold,
    expired: orders.filter(({ cancelledBy }) => cancelledBy === 'expiry').length,
    refunded: orders.flatMap(({ refunds = [] }) => refunds).filter(({ amountMinor }) => amountMinor > 0)
      .length,
    overcharged: orders.filter((order) => paidFor(order) > priceOf(order)).length,
  };
  claim(
    statistics.overcharged === 0,
    NAME,
    () => `${statistics.overcharged} shoppers paid for more than they got`,
  );
  claim(
    orders.every((order) => paidFor(order) === priceOf(order)),
    NAME,
    () => 'a shopper got a piece for less than its price',
  );
  claim(sold === units || demand < units, NAME, () => `${sold} of ${units} pieces are sold`);
  return statistics;
}

/** Returns the amount that a shopper paid, net of refunds. */
function paidFor({ payments = [], refunds = [] }: Order): number {
  let paid = 0;
  for (const { state, amountMinor } of payments) if (state === 'captured') paid += amountMinor;
  for (const { amountMinor } of refunds) paid -= amountMinor;
  return paid;
}

function priceOf({ state, totalMinor }: Order): number {
  return state === 'confirmed' ? totalMinor : 0;
}
