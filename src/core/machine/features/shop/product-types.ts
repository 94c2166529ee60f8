/** Products of the shop, and the commands that change them. Money is in minor units (cents). */

import type { ShopMeta } from './meta.ts';

/** A product and its stock counters. Invariant: `supplied = stock + reserved + sold`. */
export interface Product {
  readonly productId: number;
  /** Stock keeping unit (SKU), unique regardless of case. Absent if the product has none. */
  readonly sku?: string;
  readonly name: string;
  readonly description: string;
  /** False if the product is not on sale; absent otherwise. */
  readonly active?: false;
  /** Unit price, in minor currency units. */
  readonly priceMinor: number;
  /** Units available to order; never below zero. */
  readonly stock: number;
  /** Units in orders that are created or paid. */
  readonly reserved: number;
  /** Units in confirmed orders, minus returned units. */
  readonly sold: number;
  /** Units ever added to the stock, minus those written off. */
  readonly supplied: number;
  /** The application's own data. Absent if there is none. */
  readonly meta?: ShopMeta;
  /** Revision of the last change. Absent in old records. */
  readonly modRevision?: number;
}

export interface NewProduct {
  /** Stock keeping unit (SKU), unique regardless of case. */
  readonly sku?: string;
  readonly name: string;
  readonly description?: string;
  /** Unit price in minor currency units, such as cents. */
  readonly priceMinor: number;
  readonly stock: number;
  /** False if the product is not on sale yet. */
  readonly active?: boolean;
  /** The application's own data: a JSON object of at most 4 KiB. It replaces the earlier one, and `{}` removes it. */
  readonly meta?: ShopMeta;
}

export interface ProductChange extends Partial<Omit<NewProduct, 'stock'>> {
  /** Units to add to the stock. A negative number writes units off. */
  readonly restock?: number;
  /** Why the stock changes. The reason appears in the shop's change log. */
  readonly reason?: string;
  /** The change is refused as `changed` unless the product has this `modRevision`. */
  readonly ifRevision?: number;
}

export type ProductCommand =
  | ({ readonly kind: 'add-product'; readonly description: string } & NewProduct)
  | ({ readonly kind: 'update-product'; readonly productId: number } & ProductChange)
  /** Rejected while a created or paid order has reserved units of the product. */
  | { readonly kind: 'delete-product'; readonly productId: number };

/** Selects products. An empty filter selects all products. */
export interface ProductFilter {
  /** Selects products whose name starts with this text (case-insensitive). */
  readonly namePrefix?: string;
  readonly active?: boolean;
}
