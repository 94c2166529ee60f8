/**
 * Order records:
 * - `o/<id>` stores an order or a cart.
 * - `ou/<user>/<id>` indexes orders by user.
 * - `ol/<list>/<index>/<id>` indexes orders by state, from cluster version 6 on. `list` is the state; an order with a
 *   refund due is also listed under `due`, and from version 20, one with unsettled money under `unsettled`.
 *   `index` is the order's `stateIndex`.
 * - `ot/…` indexes orders by creation time: see `order-time-index.ts`.
 */

import { fromOrderedKey, ORDERED_KEY_LENGTH, orderedKey } from '../../../../lib/base/binary-string.ts';
import type { ReadRecords, Records } from '../../../records/records.ts';
import { AppliedAt } from '../../framework/applied-at.ts';
import type { At } from '../../framework/machine.ts';
import { SINCE } from '../../framework/since.ts';
import { addDeadline, removeDeadline } from './deadlines.ts';
import { unsettledAmounts } from './money.ts';
import { idsByTime, type TimedSelection, timeKeys } from './order-time-index.ts';
import type { Order, OrderLine, OrderPosition, OrderState } from './shop-types.ts';

/** Reads an order or a cart; undefined if there is none with this id. */
export function readOrder(records: ReadRecords, orderId: number): Order | undefined {
  return records.get(orderKey(orderId));
}

/** Returns the lines of an order. One created before cluster version 6 has a single line, in its top-level fields. */
export function linesOf({
  lines,
  productId,
  productName,
  priceMinor,
  quantity,
}: Order): readonly OrderLine[] {
  return lines ?? [{ productId, productName, priceMinor, quantity }];
}

/** Stores an order. Returns it with its new revision and `stateIndex`. */
export function putOrder(records: Records, before: Order | undefined, after: Order, at: At): Order {
  const { orderId, userId } = after;
  if (before === undefined) records.put(`ou/${orderedKey(userId)}/${orderedKey(orderId)}`, 1);
  const order = at.clusterVersion < SINCE.orderSearch ? after : reindexOrder(records, before, after, at);
  records.put(orderKey(orderId), order);
  return order;
}

/** Updates the index entries of an order. Returns it with its new revision and `stateIndex`. */
function reindexOrder(records: Records, before: Order | undefined, after: Order, at: At): Order {
  const stateIndex = before?.state === after.state ? (before.stateIndex ?? after.orderId) : AppliedAt.id(at);
  const order: Order = { ...after, lines: linesOf(after), stateIndex, modRevision: at.revision };
  updateIndexes(records, before, order, at);
  return order;
}

/** Removes a cart or an archived order, with its index entries. */
export function removeOrder(records: Records, order: Order): void {
  updateIndexes(records, order, undefined);
  records.delete(`ou/${orderedKey(order.userId)}/${orderedKey(order.orderId)}`);
  records.delete(orderKey(order.orderId));
}

/** Backfills an index with an order that was stored under an earlier cluster version. */
export function indexOrder(records: Records, order: Order, by: 'state' | 'time' | 'money'): void {
  const keysOf = { state: stateKeys, time: timeKeys, money: moneyKeys }[by];
  for (const key of keysOf(order)) records.put(key, 1);
}

/** Options of `ordersById`, which lists the orders and carts of one user or of all users. */
export interface IdSelection {
  readonly userId?: number | undefined;
  /** Pagination cursor: the id of the last order of the previous page. */
  readonly after?: number | undefined;
  /** Whether the highest id comes first. */
  readonly newest?: boolean;
}

/** Yields orders and carts sorted by id, which is almost creation order. */
export function* ordersById(
  records: ReadRecords,
  { userId, after, newest = false }: IdSelection,
): Generator<Order> {
  const start = userId === undefined ? 'o' : `ou/${orderedKey(userId)}`;
  const from = newest || after === undefined ? `${start}/` : `${start}/${orderedKey(after + 1)}`;
  const to = newest && after !== undefined ? `${start}/${orderedKey(after)}` : `${start}0`;
  for (const [key, value] of records.range<Order>(from, to, { reverse: newest })) {
    const order = userId === undefined ? value : readOrder(records, idAtEnd(key));
    if (order !== undefined) yield order;
  }
}

/** Yields the orders in a state, or all orders except carts, sorted by creation time. */
export function* ordersByTime(records: ReadRecords, selection: TimedSelection): Generator<Order> {
  for (const orderId of idsByTime(records, selection)) {
    const order = readOrder(records, orderId);
    if (order !== undefined) yield order;
  }
}

/** Yields the orders in one list of the state index, starting after the pagination cursor. */
export function* ordersIn(
  records: ReadRecords,
  list: OrderState | 'due' | 'unsettled',
  { index, orderId }: OrderPosition,
): Generator<Order> {
  const from = `ol/${list}/${orderedKey(index)}/${orderedKey(orderId + 1)}`;
  for (const [key] of records.range(from, `ol/${list}0`)) {
    const order = readOrder(records, idAtEnd(key));
    if (order !== undefined) yield order;
  }
}

/** Returns the name of an order in the deadline index. */
export function orderDeadline(orderId: number): string {
  return `o${orderedKey(orderId)}`;
}

function updateIndexes(
  records: Records,
  before: Order | undefined,
  after: Order | undefined,
  { clusterVersion }: Pick<At, 'clusterVersion'> = { clusterVersion: SINCE.shopListings },
): void {
  const keys = after === undefined ? [] : indexKeys(after, clusterVersion);
  const old = before === undefined ? [] : indexKeys(before, SINCE.unsettledOrders);
  for (const key of old) if (!keys.includes(key)) records.delete(key);
  for (const key of keys) if (!old.includes(key)) records.put(key, 1);
  const { deadlineMs: oldMs, orderId = 0 } = before ?? {};
  if (oldMs === after?.deadlineMs) return;
  if (oldMs !== undefined) removeDeadline(records, oldMs, orderDeadline(orderId));
  if (after?.deadlineMs !== undefined) addDeadline(records, after.deadlineMs, orderDeadline(after.orderId));
}

function indexKeys(order: Order, clusterVersion: number): readonly string[] {
  return [
    ...stateKeys(order),
    ...(clusterVersion < SINCE.shopListings ? [] : timeKeys(order)),
    ...(clusterVersion < SINCE.unsettledOrders ? [] : moneyKeys(order)),
  ];
}

function moneyKeys(order: Order): readonly string[] {
  if (unsettledAmounts(order).length === 0) return [];
  return [`ol/unsettled/${orderedKey(0)}/${orderedKey(order.orderId)}`];
}

function stateKeys({ orderId, state, stateIndex = orderId, refundDueMinor }: Order): readonly string[] {
  const id = orderedKey(orderId);
  const byState = `ol/${state}/${orderedKey(stateIndex)}/${id}`;
  return refundDueMinor === undefined ? [byState] : [byState, `ol/due/${orderedKey(0)}/${id}`];
}

function idAtEnd(key: string): number {
  return fromOrderedKey(key.slice(-ORDERED_KEY_LENGTH));
}

function orderKey(orderId: number): string {
  return `o/${orderedKey(orderId)}`;
}
