/** The application's own data on users, products and orders. */

/** A JSON object of at most 4 KiB, which the shop stores and never interprets. It is treated as personal data. */
export type ShopMeta = Readonly<Record<string, unknown>>;

/** Returns a record with its `meta` replaced. An empty object removes it, and undefined leaves the record as it is. */
export function withMeta<Item extends { readonly meta?: ShopMeta }>(
  item: Item,
  given: ShopMeta | undefined,
): Item {
  if (given === undefined) return item;
  return Object.keys(given).length === 0 ? withoutMeta(item) : { ...item, meta: given };
}

/** Returns the size of a `meta` as JSON. */
export function metaBytes(meta: ShopMeta): number {
  return new TextEncoder().encode(JSON.stringify(meta)).length;
}

export function withoutMeta<Item extends { readonly meta?: ShopMeta }>(item: Item): Item {
  if (item.meta === undefined) return item;
  const { meta: _, ...rest } = item;
  return rest as Item;
}
