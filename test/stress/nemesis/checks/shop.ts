import type { Order, OrderState, Product } from '../../../../src/core/machine/features/shop/shop-types.ts';
import type { Operation } from '../history.ts';
import { STOCK } from '../workloads/shop.ts';
import { operationsOf, describeOperation } from './evidence.ts';
import type { Evidence } from './evidence.ts';

/** For each acknowledged operation on an order, the states that the order may have at the end. */
const AFTER: Readonly<Record<string, readonly OrderState[]>> = {
  'create-order': ['created', 'paid', 'confirmed', 'cancelled'],
  pay: ['paid', 'confirmed', 'cancelled'],
  report: ['paid', 'confirmed', 'cancelled'],
  confirm: ['confirmed'],
  cancel: ['cancelled'],
};

/**
 * Checks that no unit is lost or sold twice, that every acknowledged step of an order happened exactly once, and that
 * each payment is recorded once and either pays for an order or is due for a refund.
 */
export function checkShop(evidence: Evidence): readonly string[] {
  const operations = operationsOf(evidence, 'shop');
  const { products, orders } = evidence.final;
  const byId = new Map(orders.map((order) => [order.orderId, order]));
  return [
    ...products.flatMap((product) => checkProduct(product, orders, operations)),
    ...operations.flatMap((operation) => checkStep(operation, byId)),
    ...orders.flatMap((order) => checkMoney(order, operations)),
    ...checkCounts(orders, operations),
  ];
}

function checkProduct(
  product: Product,
  orders: readonly Order[],
  operations: readonly Operation[],
): readonly string[] {
  const { productId, stock, reserved, sold, supplied } = product;
  const what = `product ${productId}: stock ${stock}, reserved ${reserved}, sold ${sold}, supplied ${supplied}`;
  const wrong: string[] = [];
  if (stock < 0 || supplied !== stock + reserved + sold) wrong.push(what);
  const quantityIn = (...states: readonly OrderState[]): number =>
    orders
      .filter(({ state }) => states.includes(state))
      .flatMap((order) => order.lines ?? [order])
      .filter((line) => line.productId === productId)
      .reduce((sum, { quantity }) => sum + quantity, 0);
  if (quantityIn('created', 'paid') !== reserved)
    wrong.push(`${what}, but open orders hold ${quantityIn('created', 'paid')}`);
  if (quantityIn('confirmed') !== sold)
    wrong.push(`${what}, but confirmed orders hold ${quantityIn('confirmed')}`);
  const restocks = operations.filter(({ op, key }) => op === 'restock' && key === `product/${productId}`);
  const came = (outcome: Operation['outcome']): number =>
    restocks.filter((each) => each.outcome === outcome).reduce((sum, { value }) => sum + Number(value), 0);
  const least = STOCK + came('ok');
  if (supplied < least || supplied > least + came('unknown'))
    wrong.push(`${what}, but ${least} to ${least + came('unknown')} came in`);
  return wrong;
}

function checkStep(operation: Operation, orders: ReadonlyMap<number, Order>): readonly string[] {
  const { op, key, output, outcome } = operation;
  const states = AFTER[op];
  if (outcome !== 'ok' || states === undefined) return [];
  const orderId = op === 'create-order' ? Number(output) : Number(key.split('/')[1]);
  const order = orders.get(orderId);
  if (order === undefined)
    return [`${describeOperation(operation)} was acknowledged, and order ${orderId} is lost`];
  return states.includes(order.state)
    ? []
    : [`${describeOperation(operation)} was acknowledged, but the order is ${order.state}`];
}

function checkMoney(order: Order, operations: readonly Operation[]): readonly string[] {
  const { orderId, state, totalMinor, refundDueMinor = 0, payments = [] } = order;
  const wrong: string[] = [];
  const captured = payments.reduce((sum, { amountMinor }) => sum + amountMinor, 0);
  const price = state === 'cancelled' || state === 'created' ? 0 : totalMinor;
  if (payments.length > 0 && captured !== price + refundDueMinor)
    wrong.push(
      `order ${orderId} is ${state}: ${captured} was paid, and ${refundDueMinor} is due for a refund`,
    );
  const isReported = operations.some(
    ({ op, key, outcome }) => op === 'report' && outcome === 'ok' && key === `order/${orderId}`,
  );
  const known = payments.filter(({ provider }) => provider === 'card').length;
  if (known > 1 || (isReported && known === 0))
    wrong.push(`order ${orderId} knows the report of its payment ${known} times`);
  return wrong;
}

/** Checks the number of orders of each user, because a call without a response has no order id. */
function checkCounts(orders: readonly Order[], operations: readonly Operation[]): readonly string[] {
  const wrong: string[] = [];
  const created = operations.filter(({ op }) => op === 'create-order');
  for (const userId of new Set([...created.map(userOf), ...orders.map((order) => order.userId)])) {
    const mine = created.filter((operation) => userOf(operation) === userId);
    const least = mine.filter(({ outcome }) => outcome === 'ok').length;
    const most = least + mine.filter(({ outcome }) => outcome === 'unknown').length;
    const there = orders.filter((order) => order.userId === userId).length;
    if (there < least || there > most)
      wrong.push(`user ${userId} has ${there} orders, and asked for ${least} to ${most}`);
  }
  return wrong;
}

/** Returns the id of the user who requested an order. */
export function userOf({ value }: Operation): number {
  return (value as { readonly userId: number }).userId;
}
