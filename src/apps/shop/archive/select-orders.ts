import type { Client } from '../../../client/client.ts';
import type { CallOptions } from '../../../client/options.ts';
import { isSettled } from '../../../core/machine/features/shop/archive/archive-requests.ts';
import { ARCHIVE_ORDERS_MAX } from '../../../core/machine/features/shop/shop-limits.ts';
import type { Order, OrderPosition } from '../../../core/machine/features/shop/shop-types.ts';

/** The orders for one archive file. */
export interface Selection {
  readonly orders: readonly Order[];
  /** Number of old orders that were skipped, because they are not settled or had later activity. */
  readonly kept: number;
  /** Where the next selection starts; undefined after the last one. */
  readonly next: OrderPosition | undefined;
}

/** Selects the next orders that were closed, and had their last payment or refund, before a time. */
export async function selectOrders(
  client: Client,
  beforeWallMs: number,
  after: OrderPosition | undefined,
  call: CallOptions,
): Promise<Selection> {
  const orders: Order[] = [];
  let kept = 0;
  let next = after;
  do {
    const limit = ARCHIVE_ORDERS_MAX - orders.length;
    const page = await client.shop.orders.find(
      { untilWallMs: beforeWallMs },
      { ...call, after: next, limit },
    );
    const old = page.orders.filter((order) => isSettled(order) && lastActivityMs(order) < beforeWallMs);
    orders.push(...old);
    kept += page.orders.length - old.length;
    next = page.next;
    // A half-full file suffices. Filling it would read ever smaller pages.
  } while (next !== undefined && orders.length < ARCHIVE_ORDERS_MAX / 2);
  return { orders, kept, next };
}

/** Counts the orders that a run would archive now. */
export async function countOrders(client: Client, beforeWallMs: number, call: CallOptions): Promise<number> {
  let count = 0;
  let after: OrderPosition | undefined;
  do {
    const { orders, next } = await selectOrders(client, beforeWallMs, after, call);
    count += orders.length;
    after = next;
  } while (after !== undefined);
  return count;
}

function lastActivityMs({
  createdWallMs,
  closedWallMs = createdWallMs,
  payments = [],
  refunds = [],
}: Order): number {
  return Math.max(closedWallMs, ...[...payments, ...refunds].map(({ recordedWallMs }) => recordedWallMs));
}
