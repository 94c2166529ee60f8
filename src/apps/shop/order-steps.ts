/** Steps shared by several order routes. */

import type { CallOptions } from '../../client/options.ts';
import type { ShopCallOptions, ShopReply } from '../../client/shop/shop-channel.ts';
import { archivedMessage, isInRange } from '../../core/machine/features/shop/archive/archive-requests.ts';
import type { Order } from '../../core/machine/features/shop/shop-types.ts';
import type { ProblemCode } from '../shared/problem-codes.ts';
import { Problem } from '../shared/problem.ts';
import type { RouteResponse } from '../shared/route.ts';
import type { ShopCaller } from './callers.ts';
import { conditionOf, type MatchHeaders, etagHeader } from './etags.ts';
import { readCall } from './read-call.ts';
import { orderBody } from './routes/order-schema.ts';
import { expectAccepted, idempotencyOptions, type ShopDependencies } from './shop-dependencies.ts';

/** Builds the response for an order. The plain-text form, for shell scripts, is only the order id. */
export async function orderResponse(
  { currency }: ShopDependencies,
  order: Order,
  { caller: { isStaff }, call }: Pick<ChangeRequest, 'caller' | 'call'>,
  status = 200,
): Promise<RouteResponse> {
  const created = status === 201 ? { location: `/v1/orders/${order.orderId}` } : {};
  const body = orderBody(order, { currency: await currency.read(call), isStaff });
  return { status, headers: { ...etagHeader(order), ...created }, body, text: String(order.orderId) };
}

/**
 * Reads an order or cart that the caller is allowed to see.
 *
 * @throws Problem `unknown-order` if there is no such order, or if it is another user's (which hides that it exists);
 *   `order-archived` instead if the id is in the range of archived orders
 */
export async function findOrder(
  { client }: ShopDependencies,
  orderId: number,
  { isStaff, user }: ShopCaller,
  call: CallOptions,
): Promise<Order> {
  const { order, archivedIds } = await client.shop.orders.lookup(orderId, { ...readCall(call), carts: true });
  if (order !== undefined && (isStaff || order.userId === user?.userId)) return order;
  if (isInRange(archivedIds, orderId)) throw new Problem('order-archived', archivedMessage(orderId));
  throw new Problem('unknown-order', `there is no order ${orderId}`);
}

/** Lists the problems of a route that changes an order: its own, and those that any change can have. */
export function changeProblems(...routeProblems: ProblemCode[]): readonly ProblemCode[] {
  return ['unknown-order', 'order-archived', ...routeProblems, 'key-reused', 'changed'];
}

/** A request to change an order. */
export interface ChangeRequest {
  readonly headers: MatchHeaders & { readonly 'idempotency-key'?: string | undefined };
  readonly caller: ShopCaller;
  readonly call: CallOptions;
}

/**
 * Changes an order and responds with the updated order.
 *
 * @param change - receives the idempotency key and the revisions that the change is conditional on
 */
export async function changeOrder(
  shop: ShopDependencies,
  orderId: number,
  { headers, caller, call }: ChangeRequest,
  change: (options: ShopCallOptions) => Promise<ShopReply<'order'>>,
): Promise<RouteResponse> {
  const condition = await conditionOf(headers, () => findOrder(shop, orderId, caller, call));
  const reply = await change({ ...call, ...idempotencyOptions(headers, caller), ...condition });
  return orderResponse(shop, expectAccepted(reply).order, { caller, call });
}

/**
 * Whether the order does not exist and never will. Order ids follow the log index, so a higher id may still be assigned.
 */
export async function isGone(
  { client }: ShopDependencies,
  orderId: number,
  call: CallOptions,
): Promise<boolean> {
  const query = { kind: 'read-order', orderId, carts: true };
  const { result, index } = await client.machine('shop').query(query, readCall(call));
  const { order, idOffset = 0 } = result as { readonly order?: Order; readonly idOffset?: number };
  return order === undefined && orderId <= index + idOffset;
}
