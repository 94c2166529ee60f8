import type { Order, ShopQueryResult, ShopQuery } from '../../../../core/machine/features/shop/shop-types.ts';
import { deepEqual } from '../../deep-equal.ts';
import { claimAt, type ShopContents, type ShopRead } from './shop-step.ts';

type QueryResultOf<Kind> = Extract<ShopQueryResult, { readonly kind: Kind }>;

/** Checks that a read saw the shop as it was at the read's log index. */
export function checkRead(read: ShopRead, shop: ShopContents): void {
  const { query, result } = read;
  if (result.kind === 'product') checkProduct(read, shop, result);
  if (result.kind === 'products') checkProducts(read, shop, result);
  if (result.kind === 'orders') checkOrders(read, shop, result);
  if (result.kind === 'login' && query.kind === 'login') {
    const name = query.name.toLowerCase();
    const user = [...shop.users.values()].find((each) => each.name.toLowerCase() === name);
    claimAt(result.userId === user?.userId, read, () => `a read found user ${result.userId} as ${name}`);
  }
}

function checkProduct(
  read: ShopRead,
  { products }: ShopContents,
  { product }: QueryResultOf<'product'>,
): void {
  const { query } = read;
  if (query.kind !== 'find-product') return;
  const sku = query.sku.toLowerCase();
  const booked = [...products.values()].find((each) => each.sku?.toLowerCase() === sku);
  const what = (): string =>
    `a read found ${product?.productId} as ${sku}, by the books ${booked?.productId}`;
  claimAt(deepEqual(product, booked), read, what);
}

function checkProducts(read: ShopRead, shop: ShopContents, { products }: QueryResultOf<'products'>): void {
  const booked = [...shop.products.values()];
  claimAt(
    deepEqual(products, booked),
    read,
    () => `a read saw ${describeStock(products)}, by the books ${describeStock(booked)}`,
  );
}

/** Compares lists of orders only by id and state, because carts are shown with current prices. */
function checkOrders(read: ShopRead, shop: ShopContents, { orders }: QueryResultOf<'orders'>): void {
  const { query } = read;
  const booked = [...shop.orders.values()].filter((order) => isIn(order, query));
  const sorted = orders.toSorted((left, right) => left.orderId - right.orderId);
  const [seen, expected] = [sorted, booked].map((list) =>
    list.map(({ orderId, state }) => `${orderId} ${state}`).join(),
  );
  claimAt(seen === expected, read, () => `a read saw the orders [${seen}], by the books [${expected}]`);
}

function isIn(order: Order, query: ShopQuery): boolean {
  if (query.kind === 'list-orders')
    return order.userId === query.userId && (query.carts === true || order.state !== 'cart');
  if (query.kind !== 'find-orders') return false;
  if (query.refundDue !== undefined && query.refundDue !== (order.refundDueMinor !== undefined)) return false;
  return query.state === undefined ? order.state !== 'cart' : order.state === query.state;
}

function describeStock(products: QueryResultOf<'products'>['products']): string {
  return products.map(({ productId, stock }) => `${stock} pieces of ${productId}`).join(', ');
}
