import { assert, unreachable } from '../../../../lib/base/assert.ts';
import { fromOrderedKey, ORDERED_KEY_LENGTH, orderedKey } from '../../../../lib/base/binary-string.ts';
import { withoutUndefined } from '../../../../lib/base/without-undefined.ts';
import type { ReadRecords, Records } from '../../../records/records.ts';
import { AppliedAt } from '../../framework/applied-at.ts';
import { SUPPLIED_MAX } from '../../framework/limits.ts';
import type { Applied, At, MachineEvent } from '../../framework/machine.ts';
import { SINCE } from '../../framework/since.ts';
import { withMeta } from './meta.ts';
import { createRefusal } from './refusal.ts';
import type { Product, ProductCommand, ProductFilter, ShopEventKind, ShopResult } from './shop-types.ts';

/**
 * Applies a command to the products. `p/<id>` stores a product, and `ps/<sku in lower case>` the id of the product with
 * that SKU. From cluster version 11 on, `pl/on/<id>` indexes the products that are on sale, and `pl/off/<id>` the
 * others. Every change preserves the invariant `supplied = stock + reserved + sold`, with no counter below zero.
 */
export function applyProductCommand(records: Records, command: ProductCommand, at: At): Applied<ShopResult> {
  if (command.kind === 'add-product') return addProduct(records, command, at);
  const product = readProduct(records, command.productId);
  if (product === undefined)
    return createRefusal('unknown-product', `there is no product ${command.productId}`);
  switch (command.kind) {
    case 'update-product':
      return updateProduct(records, product, command, at);
    case 'delete-product':
      return deleteProduct(records, product);
    default:
      return unreachable(command);
  }
}

/** Reads a product; undefined if there is none with this id. */
export function readProduct(records: ReadRecords, productId: number): Product | undefined {
  return records.get(productKey(productId));
}

/** Finds a product by its SKU, regardless of case. */
export function findProduct(records: ReadRecords, sku: string): Product | undefined {
  const productId = records.get<number>(skuKey(sku));
  return productId === undefined ? undefined : readProduct(records, productId);
}

/**
 * Yields the products with ids above `after` in creation order, and undefined for each product that the filter excludes.
 *
 * @param isListed - whether the on-sale index is fully backfilled, and so can be used
 */
export function* productsAfter(
  records: ReadRecords,
  after: number,
  { namePrefix, active, isListed }: ProductFilter & { readonly isListed: boolean },
): Generator<Product | undefined> {
  const start = namePrefix?.toLowerCase();
  const products =
    active === undefined || !isListed ? productsById(records, after) : productsBySale(records, after, active);
  for (const product of products) {
    const isInState = active === undefined || active === isOnSale(product);
    const isNamed = start === undefined || product.name.toLowerCase().startsWith(start);
    yield isInState && isNamed ? product : undefined;
  }
}

/** Yields all products with ids above `after`. */
export function* productsById(records: ReadRecords, after: number): Generator<Product> {
  for (const [, product] of records.range<Product>(productKey(after + 1), 'p0')) yield product;
}

/** Adds a product to the on-sale index, if the cluster version has that index. */
export function indexProduct(records: Records, product: Product, { clusterVersion }: At): void {
  if (clusterVersion < SINCE.shopListings) return;
  const { productId } = product;
  const active = isOnSale(product);
  records.put(`${saleIndexPrefix(active)}/${orderedKey(productId)}`, 1);
  records.delete(`${saleIndexPrefix(!active)}/${orderedKey(productId)}`);
}

/** Stores a product with its stock counters set to the values in `moved`. Returns the `stock-changed` event. */
export function moveStock(
  records: Records,
  product: Product,
  moved: Partial<Pick<Product, 'stock' | 'reserved' | 'sold'>>,
  at: At,
): MachineEvent {
  return productEvent('stock-changed', putProduct(records, { ...product, ...moved }, at));
}

function addProduct(
  records: Records,
  command: Extract<ProductCommand, { kind: 'add-product' }>,
  at: At,
): Applied<ShopResult> {
  const { sku, name, description, priceMinor, stock, active } = command;
  if (sku !== undefined && findProduct(records, sku) !== undefined) return skuTaken(sku);
  const units = { stock, reserved: 0, sold: 0, supplied: stock };
  const product: Product = {
    productId: AppliedAt.id(at),
    ...(sku !== undefined && { sku }),
    name,
    description,
    ...(active === false && { active }),
    priceMinor,
    ...units,
  };
  if (sku !== undefined) records.put(skuKey(sku), product.productId);
  indexProduct(records, product, at);
  return changed('product-added', putProduct(records, withMeta(product, command.meta), at));
}

function updateProduct(
  records: Records,
  before: Product,
  command: Extract<ProductCommand, { kind: 'update-product' }>,
  at: At,
): Applied<ShopResult> {
  const { sku, name, description, priceMinor, restock = 0, active } = command;
  const stock = before.stock + restock;
  const supplied = before.supplied + restock;
  if (stock < 0) {
    return createRefusal(
      'out-of-stock',
      `${-restock} pieces cannot be written off: ${before.stock} are there`,
    );
  }
  if (supplied > SUPPLIED_MAX)
    return createRefusal('stock-limit', `at most ${SUPPLIED_MAX} pieces can be supplied`);
  const owner = sku === undefined ? undefined : findProduct(records, sku);
  if (sku !== undefined && owner !== undefined && owner.productId !== before.productId) return skuTaken(sku);
  const { active: wasActive, ...rest } = before;
  const isOff = active === undefined ? wasActive === false : !active;
  const after: Product = {
    ...rest,
    ...withoutUndefined({ sku, name, description, priceMinor }),
    stock,
    supplied,
    ...(isOff && { active: false }),
  };
  if (sku !== undefined) {
    if (before.sku !== undefined) records.delete(skuKey(before.sku));
    records.put(skuKey(sku), before.productId);
  }
  indexProduct(records, after, at);
  return changed('product-updated', putProduct(records, withMeta(after, command.meta), at));
}

function deleteProduct(records: Records, product: Product): Applied<ShopResult> {
  const { productId, reserved } = product;
  if (reserved > 0) {
    return createRefusal('product-in-use', `open orders hold ${reserved} pieces of product ${productId}`);
  }
  records.delete(productKey(productId));
  records.delete(`${saleIndexPrefix(isOnSale(product))}/${orderedKey(productId)}`);
  if (product.sku !== undefined) records.delete(skuKey(product.sku));
  return { result: { kind: 'deleted', productId }, events: [productEvent('product-deleted', product)] };
}

function* productsBySale(records: ReadRecords, after: number, active: boolean): Generator<Product> {
  const list = saleIndexPrefix(active);
  for (const [key] of records.range(`${list}/${orderedKey(after + 1)}`, `${list}0`)) {
    const product = readProduct(records, fromOrderedKey(key.slice(-ORDERED_KEY_LENGTH)));
    if (product !== undefined) yield product;
  }
}

/** Stores a product, and returns it with the revision of the change. */
function putProduct(records: Records, changed: Product, at: At): Product {
  const { stock, reserved, sold, supplied } = changed;
  assert(stock >= 0, 'stock is never below zero');
  assert(reserved >= 0 && sold >= 0, 'no counter of pieces is below zero');
  assert(supplied === stock + reserved + sold, 'no piece is lost or made');
  const product =
    at.clusterVersion < SINCE.shopRevisions ? changed : { ...changed, modRevision: at.revision };
  records.put(productKey(product.productId), product);
  return product;
}

function changed(kind: ShopEventKind, product: Product): Applied<ShopResult> {
  return { result: { kind: 'product', product }, events: [productEvent(kind, product)] };
}

function productEvent(kind: ShopEventKind, product: Product): MachineEvent {
  return { kind, key: `product/${product.productId}`, value: product };
}

function skuTaken(sku: string): Applied<ShopResult> {
  return createRefusal('sku-taken', `another product has the article number ${sku}`);
}

function skuKey(sku: string): string {
  return `ps/${sku.toLowerCase()}`;
}

function productKey(productId: number): string {
  return `p/${orderedKey(productId)}`;
}

function isOnSale({ active }: Product): boolean {
  return active !== false;
}

function saleIndexPrefix(active: boolean): string {
  return `pl/${active ? 'on' : 'off'}`;
}
