import type { CallOptions } from '../../client/options.ts';
import type { ShopOrders } from '../../client/shop/shop-orders.ts';
import type { Order, OrderFilter } from '../../core/machine/features/shop/shop-types.ts';
import { readCall } from './read-call.ts';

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
  const options = { ...readCall(call), ...position, limit, ...(newest && { newest }) };
  const found = await orders.find(filter, options);
  const { next } = found;
  return { orders: found.orders, ...(next !== undefined && { next: `${next.index}.${next.orderId}` }) };
}
