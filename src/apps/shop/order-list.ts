import { isUnsupported } from '../../client/is-unsupported.ts';
import type { CallOptions } from '../../client/options.ts';
import type { OrderPage, ShopOrders } from '../../client/shop/shop-orders.ts';
import type { Order, OrderFilter } from '../../core/machine/features/shop/shop-types.ts';

export interface OrderListPage {
  readonly orders: readonly Order[];
  /** Value of `after` for the next page; undefined on the last page. */
  readonly next?: string;
}

interface Page {
  readonly after: string | undefined;
  readonly limit: number;
  readonly newest?: boolean | undefined;
}

/** Number of orders read per batch when scanning for those that match a filter. */
const SCAN_BATCH_SIZE = 100;

/** Returns one page of orders: those of one user if the filter specifies a user, otherwise those of all users. */
export async function listOrders(
  orders: ShopOrders,
  filter: OrderFilter,
  page: Page,
  call: CallOptions,
): Promise<OrderListPage> {
  const { limit, newest = false } = page;
  // A cursor is `index.orderId`, or only the id of the last order on the previous page.
  const [orderId = 0, index = 0] = (page.after ?? '0').split('.').map(Number).toReversed();
  const position = page.after === undefined ? {} : { after: { index, orderId } };
  const options = { ...call, ...position, limit, ...(newest && { newest }) };
  const { userId } = filter;
  let found: Pick<OrderPage, 'orders' | 'next'>;
  try {
    found = await orders.find(filter, options);
  } catch (error) {
    if (!isUnsupported(error) || userId === undefined || newest) throw error;
    found = await scanUserOrders(orders, userId, filter, { limit, after: orderId }, call);
  }
  const { next } = found;
  return { orders: found.orders, ...(next !== undefined && { next: `${next.index}.${next.orderId}` }) };
}

/** Fallback for nodes of an older release, which cannot filter: reads a user's orders and filters them locally. */
async function scanUserOrders(
  orders: ShopOrders,
  userId: number,
  filter: OrderFilter,
  { after, limit }: { readonly after: number; readonly limit: number },
  call: CallOptions,
): Promise<Pick<OrderPage, 'orders' | 'next'>> {
  const matching: Order[] = [];
  let last = after;
  for (let more = true; more && matching.length <= limit;) {
    const carts = filter.state === 'cart';
    const page = await orders.page(userId, { ...call, carts, after: last, limit: SCAN_BATCH_SIZE });
    matching.push(...page.orders.filter((order) => matchesFilter(order, filter)));
    last = page.orders.at(-1)?.orderId ?? last;
    more = page.more;
  }
  const pageOrders = matching.slice(0, limit);
  const next = { index: 0, orderId: pageOrders.at(-1)?.orderId ?? 0 };
  return { orders: pageOrders, ...(matching.length > limit && { next }) };
}

function matchesFilter(
  { state, createdWallMs, refundDueMinor }: Order,
  { state: requestedState = state, fromWallMs = 0, untilWallMs = Infinity, refundDue }: OrderFilter,
): boolean {
  if (state !== requestedState || (refundDue !== undefined && refundDue !== (refundDueMinor !== undefined)))
    return false;
  return createdWallMs >= fromWallMs && createdWallMs < untilWallMs;
}
