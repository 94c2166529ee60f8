import type { Order, ShopCommand, WantedLine } from '../../../../core/machine/features/shop/shop-types.ts';
import { claimAt, unitsOf, type ShopContents, type ShopRule, type ShopStep } from './shop-step.ts';

type Quantities = ReadonlyMap<number, number>;

/**
 * Rule: an order contains exactly what was requested, only products that are on sale, and the prices of its first
 * checkout. An order is rejected as out of stock only if units are really missing; units that the same order has
 * already reserved count as available.
 */
export class OrdersMatchRequests implements ShopRule {
  check(step: ShopStep): void {
    const { applied, first, shop } = step;
    if (applied === undefined || first !== undefined) return;
    const { command, result } = applied;
    const requested = wantedBy(step, command);
    if (requested === undefined) return;
    if (result.kind === 'refused' && result.reason === 'out-of-stock') checkOutOfStock(step, requested);
    if (result.kind !== 'order') return;
    const order = shop.orders.get(result.order.orderId);
    if (order === undefined) return;
    checkQuantities(step, requested, order);
    if ('userId' in command)
      claimAt(order.userId === command.userId, step, () => `the order is that of user ${order.userId}`);
    if (command.kind !== 'open-cart') checkPrice(step, order);
  }
}

/** Returns the quantities that a command requests, by product. Undefined if it creates neither an order nor a cart. */
function wantedBy(step: ShopStep, command: ShopCommand): Quantities | undefined {
  switch (command.kind) {
    case 'create-order':
      return new Map([[command.productId, command.quantity]]);
    case 'open-cart':
    case 'place-order':
      return quantities(command.lines.map((line) => [productOf(step.shop, line), line.quantity]));
    case 'checkout': {
      const order = orderBefore(step, command.orderId);
      return order && quantities(unitsOf(order).map((line) => [line.productId, line.quantity]));
    }
    default:
      return undefined;
  }
}

function orderBefore({ orders, shop }: ShopStep, orderId: number): Order | undefined {
  return orders.find(({ before }) => before?.orderId === orderId)?.before ?? shop.orders.get(orderId);
}

/** Returns the prices that a repeated checkout must preserve, by product. */
function heldPrices(step: ShopStep, orderId: number): ReadonlyMap<number, number> {
  const before = orderBefore(step, orderId);
  if (before?.state !== 'created') return new Map();
  return new Map((before.lines ?? [before]).map(({ productId, priceMinor }) => [productId, priceMinor]));
}

function quantities(lines: readonly (readonly [productId: number, quantity: number])[]): Quantities {
  const sums = new Map<number, number>();
  for (const [productId, quantity] of lines) sums.set(productId, (sums.get(productId) ?? 0) + quantity);
  return sums;
}

/** Returns the id of the product that an order line refers to; 0 if there is none. */
function productOf({ products }: ShopContents, line: WantedLine): number {
  if ('productId' in line) return line.productId;
  const sku = line.sku.toLowerCase();
  for (const product of products.values()) if (product.sku?.toLowerCase() === sku) return product.productId;
  return 0;
}

function checkOutOfStock(step: ShopStep, requested: Quantities): void {
  const { command } = step.applied ?? {};
  const { orders, products } = step.shop;
  const held = command?.kind === 'checkout' ? orders.get(command.orderId)?.state : undefined;
  claimAt(held !== 'created', step, () => 'an order is refused because of the pieces that it holds itself');
  const isShort = [...requested].some(([id, quantity]) => (products.get(id)?.stock ?? 0) < quantity);
  claimAt(isShort, step, () => 'an order is refused for lack of stock, and all pieces are there');
}

function checkQuantities(step: ShopStep, requested: Quantities, order: Order): void {
  const held = quantities(unitsOf(order).map((line) => [line.productId, line.quantity]));
  const isSame =
    held.size === requested.size && [...held].every(([id, quantity]) => requested.get(id) === quantity);
  const list = (sums: Quantities): string => [...sums].map(([id, count]) => `${count} of ${id}`).join(', ');
  claimAt(isSame, step, () => `the order holds ${list(held)}, and was to hold ${list(requested)}`);
}

function checkPrice(step: ShopStep, { orderId, lines, totalMinor, ...order }: Order): void {
  const { command } = step.applied ?? {};
  const cartPrices = command?.kind === 'checkout' ? heldPrices(step, orderId) : undefined;
  let total = (order.shippingMinor ?? 0) + (order.taxMinor ?? 0);
  for (const { productId, quantity } of unitsOf({
    orderId,
    totalMinor,
    ...order,
    ...(lines && { lines }),
  })) {
    const product = step.shop.products.get(productId);
    const isHeld = cartPrices?.has(productId) === true;
    claimAt(
      isHeld || product?.active !== false,
      step,
      () => `it sold product ${productId}, which is off sale`,
    );
    total += (cartPrices?.get(productId) ?? product?.priceMinor ?? 0) * quantity;
  }
  claimAt(total === totalMinor, step, () => `order ${orderId} costs ${totalMinor}, by the books ${total}`);
  const { expectTotalMinor = total } = command !== undefined && 'expectTotalMinor' in command ? command : {};
  claimAt(total === expectTotalMinor, step, () => `the order costs ${total}, not ${expectTotalMinor}`);
}
