import type { ReadOptions } from '../../../client/options.ts';
import type { ShopClient } from '../../../client/shop/shop-client.ts';
import type { ShopProducts } from '../../../client/shop/shop-products.ts';
import type { Order, OrderFilter, OrderState } from '../../../core/machine/features/shop/order-types.ts';
import type { Product } from '../../../core/machine/features/shop/product-types.ts';
import { MINUTE_MS } from '../../../lib/base/time-units.ts';
import type { LowProduct, OrderRow, ShopData, StateCount, StuckOrder } from './shop-data.ts';
import { polled, type ViewSource } from './view-source.ts';

const POLL_INTERVAL_MS = 2_000;
/** Time for which the stock is cached, because reading it scans all products. */
const STOCK_CACHE_MS = 15_000;
/** Maximum number of orders counted per state. */
const COUNTED_MAX = 200;
const ORDERS_MAX = 50;

const STATES: readonly OrderState[] = ['created', 'paid', 'confirmed', 'cancelled'];

type Stock = Awaited<ReturnType<typeof readStock>>;

/** Polls the orders and the stock of the shop. The optional `state` parameter filters the orders. */
export const followShop: ViewSource = (context) => {
  const { client, query, signal } = context;
  const { shop } = client;
  const call = { signal, consistency: 'stale' } as const;
  const state = STATES.find((each) => each === query.get('state'));
  let stock: Stock | undefined;
  let readAtMs = 0;
  return polled(POLL_INTERVAL_MS, async (): Promise<ShopData> => {
    if (stock === undefined || performance.now() - readAtMs > STOCK_CACHE_MS) {
      stock = await readStock(shop.products, call);
      readAtMs = performance.now();
    }
    const [{ currency }, newest, due, ...inStates] = await Promise.all([
      shop.settings(call),
      shop.orders.find(state === undefined ? {} : { state }, { ...call, newest: true, limit: ORDERS_MAX }),
      shop.orders.find({ refundDue: true }, { ...call, limit: COUNTED_MAX }),
      ...STATES.map((each) => ordersIn(shop, { state: each }, call)),
    ]);
    const open = inStates.flatMap(({ orders }) => orders.filter(isOpen));
    return {
      currency,
      counts: inStates.map(({ orders, more }, place): StateCount => {
        return { state: STATES[place] ?? 'created', count: orders.length, more };
      }),
      orders: newest.orders.map(orderRow),
      stuck: stuckOrders([...due.orders, ...open], Date.now()),
      ...stock,
    };
  })(context);
};

/** A product with fewer units than this has low stock. */
const LOW_STOCK = 5;
const PRODUCTS_MAX = 5_000;
/** Maximum number of low-stock products sent to a page. */
const LOW_MAX = 50;

/** Minutes after which an order with an unfinished payment, confirmation or refund is listed as stuck. */
const STUCK_AFTER_MINUTES = 10;
const STUCK_MAX = 50;

const LINES_MAX = 3;

function ordersIn(
  { orders }: ShopClient,
  filter: OrderFilter,
  call: ReadOptions,
): ReturnType<ShopClient['orders']['find']> {
  return orders.find(filter, { ...call, limit: COUNTED_MAX });
}

function isOpen({ state }: Order): boolean {
  return state === 'created' || state === 'paid';
}

/** Finds the products with low stock, and checks the stock invariants. */
async function readStock(
  products: ShopProducts,
  call: ReadOptions,
): Promise<Pick<ShopData, 'low' | 'rules' | 'products' | 'hasMoreProducts'>> {
  const low: LowProduct[] = [];
  let [seen, hasMoreProducts, isNeverBelow, addsUp] = [0, false, true, true];
  for await (const product of products.list(call)) {
    if (seen === PRODUCTS_MAX) {
      hasMoreProducts = true;
      break;
    }
    seen += 1;
    const { stock, reserved, sold, supplied, active } = product;
    isNeverBelow &&= stock >= 0;
    addsUp &&= supplied === stock + reserved + sold;
    if (active !== false && stock < LOW_STOCK) low.push(lowProduct(product));
  }
  return {
    low: low.toSorted((one, other) => one.stock - other.stock).slice(0, LOW_MAX),
    rules: [
      { text: 'No product is oversold', holds: isNeverBelow },
      { text: 'All units are in stock, reserved or sold', holds: addsUp },
    ],
    products: seen,
    hasMoreProducts,
  };
}

function lowProduct({ productId, name, sku = '', stock, reserved }: Product): LowProduct {
  return { productId, name, sku, stock, reserved };
}

/** Selects the orders whose payments or refunds need manual attention, without duplicates, oldest first. */
function stuckOrders(orders: readonly Order[], nowMs: number): readonly StuckOrder[] {
  const stuck = new Map<number, StuckOrder>();
  for (const order of orders) {
    const reason = reasonOf(order, nowMs);
    if (reason !== undefined && !stuck.has(order.orderId))
      stuck.set(order.orderId, { ...orderRow(order), reason });
  }
  return [...stuck.values()].toSorted((one, other) => one.createdMs - other.createdMs).slice(0, STUCK_MAX);
}

function reasonOf(order: Order, nowMs: number): string | undefined {
  const { state, refundDueMinor = 0, payments = [], refunds = [], paidWallMs = nowMs } = order;
  const isLate = (sinceMs: number): boolean => nowMs - sinceMs > STUCK_AFTER_MINUTES * MINUTE_MS;
  if (refundDueMinor > 0) return 'a refund is due';
  if (refunds.some((refund) => refund.state === 'pending' && isLate(refund.recordedWallMs)))
    return 'a refund is pending';
  if (state === 'paid' && isLate(paidWallMs))
    return `paid over ${STUCK_AFTER_MINUTES} minutes ago, and not confirmed`;
  const last = payments.findLast((payment) => payment.state !== 'voided');
  if (state !== 'created' || last === undefined || !isLate(last.recordedWallMs)) return undefined;
  return last.state === 'authorised'
    ? 'a payment is authorised, and not captured'
    : 'the order is only partly paid';
}

/** Converts an order to a row, omitting what the page does not show, such as addresses. */
function orderRow(order: Order): OrderRow {
  const { orderId, userId, state, totalMinor, createdWallMs, productName, quantity } = order;
  const lines = order.lines ?? [{ productName, quantity }];
  const named = lines.slice(0, LINES_MAX).map((line) => `${line.quantity} × ${line.productName}`);
  const more = lines.length - named.length;
  return {
    orderId,
    userId,
    state,
    ...(order.refunded !== undefined && { refunded: order.refunded }),
    totalMinor,
    createdMs: createdWallMs,
    lines: [...named, ...(more > 0 ? [`${more} more`] : [])].join(', '),
  };
}
