/** Order lines, and the stock that they reserve, sell and release. */

import { present } from '../../../../lib/base/assert.ts';
import type { ReadRecords, Records } from '../../../records/records.ts';
import type { At, MachineEvent } from '../../framework/machine.ts';
import { SINCE } from '../../framework/since.ts';
import { linesOf, readOrder } from './order-records.ts';
import { findProduct, moveStock, readProduct } from './products.ts';
import { createRefusal, type Refused } from './refusal.ts';
import { ORDER_LINES_MAX, QUANTITY_MAX, TOTAL_MINOR_MAX } from './shop-limits.ts';
import type { Order, OrderLine, Product, UnsoldLine, WantedLine } from './shop-types.ts';

/** Rejects lines that exceed the limits on number of lines, quantity or total. */
export function checkedLines(lines: readonly OrderLine[]): readonly OrderLine[] | Refused {
  if (lines.length > ORDER_LINES_MAX)
    return createRefusal('order-limit', `an order has at most ${ORDER_LINES_MAX} lines`);
  if (lines.some(({ quantity }) => quantity > QUANTITY_MAX))
    return createRefusal('order-limit', `an order has at most ${QUANTITY_MAX} pieces of one product`);
  if (totalOf(lines) > TOTAL_MINOR_MAX)
    return createRefusal('order-limit', `an order costs at most ${TOTAL_MINOR_MAX}`);
  return lines;
}

/** Builds the line for a requested quantity of a product, at the current price. */
export function lineFor(records: ReadRecords, requested: WantedLine): OrderLine | Refused {
  const isById = 'productId' in requested;
  const product = isById ? readProduct(records, requested.productId) : findProduct(records, requested.sku);
  if (product === undefined)
    return createRefusal(
      'unknown-product',
      `there is no product ${isById ? requested.productId : requested.sku}`,
    );
  if (product.active === false)
    return createRefusal('not-on-sale', `product ${product.productId} is not on sale`);
  return lineOf(product, requested.quantity);
}

/** Finds the order line that matches a requested line, even if the line's product has been deleted. */
export function findLine(lines: readonly OrderLine[], requested: WantedLine): OrderLine | undefined {
  if ('productId' in requested) return lines.find(({ productId }) => productId === requested.productId);
  const sku = requested.sku.toLowerCase();
  return lines.find((line) => line.sku?.toLowerCase() === sku);
}

/**
 * Returns the total price of the lines. Prices, quantities and the number of lines are limited, which keeps the
 * floating-point sum precise enough for comparisons.
 */
export function totalOf(lines: readonly OrderLine[]): number {
  let total = 0;
  for (const { priceMinor, quantity } of lines) total += priceMinor * quantity;
  return total;
}

/** Returns the order with these lines, and with its total and its top-level copy of the first line updated. */
export function withLines(order: Order, lines: readonly OrderLine[]): Order {
  const { shippingMinor = 0, taxMinor = 0 } = order;
  return {
    ...order,
    ...firstLineFields(lines),
    totalMinor: totalOf(lines) + shippingMinor + taxMinor,
    lines,
  };
}

/** Returns the top-level order fields that mirror the first line. */
export function firstLineFields([first]: readonly OrderLine[]): Pick<
  Order,
  'productId' | 'productName' | 'priceMinor' | 'quantity'
> {
  if (first === undefined) return { productId: 0, productName: '', priceMinor: 0, quantity: 0 };
  const { productId, productName, priceMinor, quantity } = first;
  return { productId, productName, priceMinor, quantity };
}

/** Reads an order. A cart is returned with the current product names and prices. */
export function readLiveOrder(records: ReadRecords, orderId: number): Order | undefined {
  const order = readOrder(records, orderId);
  return order === undefined ? undefined : withCurrentLines(records, order);
}

/** Returns a cart with current product names and prices, or any other order with its `lines` filled in. */
export function withCurrentLines(records: ReadRecords, order: Order): Order {
  if (order.state !== 'cart') return order.lines === undefined ? { ...order, lines: linesOf(order) } : order;
  const lines = linesOf(order).map((line) => {
    const product = readProduct(records, line.productId);
    return product === undefined ? line : lineOf(product, line.quantity);
  });
  return withLines(order, lines);
}

/** Reserves the stock for all lines, or rejects the command and changes nothing. */
export function reserve(
  records: Records,
  lines: readonly OrderLine[],
  at: At,
): readonly MachineEvent[] | Refused {
  const short = lines
    .map(({ productId, quantity }) => ({ product: productOf(records, productId), quantity }))
    .filter(({ product, quantity }) => product.stock < quantity)
    .map(({ product: { productId, sku, stock } }) => ({
      productId,
      ...(sku !== undefined && { sku }),
      stock,
    }));
  if (short.length > 0) {
    const message = short.map(({ productId, stock }) => `${stock} pieces of product ${productId} are left`);
    const lines = short.map((line): UnsoldLine => ({ ...line, reason: 'out-of-stock' }));
    const details = {
      ...(at.clusterVersion >= SINCE.carts && { short }),
      ...(at.clusterVersion >= SINCE.unsoldLines && { lines }),
    };
    return createRefusal('out-of-stock', message.join('; '), details);
  }
  return moveAll(records, lines, at, ({ stock, reserved }, quantity) => ({
    stock: stock - quantity,
    reserved: reserved + quantity,
  }));
}

/** Returns reserved units to the stock. */
export function release(records: Records, lines: readonly OrderLine[], at: At): readonly MachineEvent[] {
  return moveAll(records, lines, at, ({ stock, reserved }, quantity) => ({
    stock: stock + quantity,
    reserved: reserved - quantity,
  }));
}

/** Counts reserved units as sold. */
export function sell(records: Records, lines: readonly OrderLine[], at: At): readonly MachineEvent[] {
  return moveAll(records, lines, at, ({ reserved, sold }, quantity) => ({
    reserved: reserved - quantity,
    sold: sold + quantity,
  }));
}

/** Returns sold units to the stock. Skips deleted products. */
export function restockLines(records: Records, lines: readonly OrderLine[], at: At): readonly MachineEvent[] {
  const known = lines.filter(({ productId }) => readProduct(records, productId) !== undefined);
  return moveAll(records, known, at, ({ stock, sold }, quantity) => ({
    stock: stock + quantity,
    sold: sold - quantity,
  }));
}

function moveAll(
  records: Records,
  lines: readonly OrderLine[],
  at: At,
  move: (product: Product, quantity: number) => Parameters<typeof moveStock>[2],
): readonly MachineEvent[] {
  return lines.map(({ productId, quantity }) => {
    const product = productOf(records, productId);
    return moveStock(records, product, move(product, quantity), at);
  });
}

function productOf(records: ReadRecords, productId: number): Product {
  return present(readProduct(records, productId), 'a product with open orders is not deleted');
}

function lineOf({ productId, sku, name, priceMinor }: Product, quantity: number): OrderLine {
  return { productId, ...(sku !== undefined && { sku }), productName: name, priceMinor, quantity };
}
