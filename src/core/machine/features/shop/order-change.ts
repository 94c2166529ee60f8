import type { Records } from '../../../records/records.ts';
import type { Applied, At, MachineEvent } from '../../framework/machine.ts';
import { putOrder } from './order-records.ts';
import type { Order, ShopEventKind, ShopResult } from './shop-types.ts';

/** A change of an order: its old and new state, and the related stock events. */
export interface OrderChange {
  /** Undefined for a new order. */
  readonly before: Order | undefined;
  readonly after: Order;
  readonly stock?: readonly MachineEvent[];
}

/** Stores a changed order. The order's event precedes the stock events. */
export function applyOrderChange(
  records: Records,
  kind: ShopEventKind,
  { before, after, stock = [] }: OrderChange,
  at: At,
): Applied<ShopResult> {
  const order = putOrder(records, before, after, at);
  return { result: { kind: 'order', order }, events: [orderEvent(kind, order), ...stock] };
}

/** Builds the event for an order or a cart. A payment on a cart is reported as an ordinary `cart-changed`. */
export function orderEvent(kind: ShopEventKind, order: Order): MachineEvent {
  const { orderId, state } = order;
  if (state !== 'cart') return { kind, key: `order/${orderId}`, value: order };
  return { kind: kind === 'order-updated' ? 'cart-changed' : kind, key: `cart/${orderId}`, value: order };
}

/** Result of a command that found nothing to change. */
export function unchanged(order: Order): Applied<ShopResult> {
  return { result: { kind: 'order', order }, events: [] };
}
