/**
 * Index of orders by creation time, from cluster version 11 on. `ot/<user>/<list>/<time>/<id>` indexes an order under
 * its state, and under `due` if a refund is due. Each entry exists for the order's user and for user 0 (all users).
 */

import { fromOrderedKey, ORDERED_KEY_LENGTH, orderedKey } from '../../../../lib/base/binary-string.ts';
import type { ReadRecords } from '../../../records/records.ts';
import type { Order, OrderFilter, OrderPosition } from './order-types.ts';

const ALL_USERS = 0;
/** Length of the key suffix `<time>/<id>`, which is the sort key for merging the entries of several indexes. */
const POSITION_LENGTH: number = 2 * ORDERED_KEY_LENGTH + 1;
const STATES = ['created', 'paid', 'confirmed', 'cancelled'] as const;

/** Which orders to find, and where to start. */
export interface TimedSelection extends OrderFilter {
  /** Pagination cursor: the last order of the previous page. */
  readonly after: OrderPosition | undefined;
  /** Whether the newest order comes first. */
  readonly newest: boolean;
}

/** Returns the keys of an order in the time index. */
export function timeKeys({
  orderId,
  userId,
  state,
  createdWallMs,
  refundDueMinor,
}: Order): readonly string[] {
  const position = positionKey({ index: createdWallMs, orderId });
  const lists = refundDueMinor === undefined ? [state] : [state, 'due'];
  return [ALL_USERS, userId].flatMap((user) => lists.map((list) => `${indexPrefix(user, list)}/${position}`));
}

/**
 * Yields the ids of the orders in a state, or of all orders except carts, sorted by creation time. With `refundDue`,
 * yields only orders with a refund due, in any state.
 */
export function* idsByTime(records: ReadRecords, selection: TimedSelection): Generator<number> {
  const { userId = ALL_USERS, state, refundDue, newest } = selection;
  const { from, to } = boundsOf(selection);
  const lists = refundDue === true ? ['due'] : state === undefined ? STATES : [state];
  const readers = lists.map((list) => {
    const start = indexPrefix(userId, list);
    const end = to === undefined ? `${start}0` : `${start}/${to}`;
    return positionKeys(records.range(`${start}/${from}`, end, { reverse: newest }));
  });
  const heads = readers.map((reader) => reader.next().value);
  while (true) {
    const known = heads.filter((head) => head !== undefined);
    const [first] = newest ? known.toSorted().toReversed() : known.toSorted();
    if (first === undefined) return;
    yield fromOrderedKey(first.slice(-ORDERED_KEY_LENGTH));
    const at = heads.indexOf(first);
    heads[at] = readers[at]?.next().value;
  }
}

function* positionKeys(
  range: Iterable<readonly [key: string, value: unknown]>,
): Generator<string, undefined> {
  for (const [key] of range) yield key.slice(-POSITION_LENGTH);
  return undefined;
}

/** Returns the half-open range of `<time>/<id>` key suffixes to read. `to` is undefined if there is no upper bound. */
function boundsOf({ fromWallMs = 0, untilWallMs, after, newest }: TimedSelection): {
  readonly from: string;
  readonly to: string | undefined;
} {
  const from = orderedKey(fromWallMs);
  const to = untilWallMs === undefined ? undefined : orderedKey(untilWallMs);
  if (after === undefined) return { from, to };
  if (!newest) {
    const next = positionKey({ ...after, orderId: after.orderId + 1 });
    return { from: next > from ? next : from, to };
  }
  const last = positionKey(after);
  return { from, to: to === undefined || last < to ? last : to };
}

function positionKey({ index, orderId }: OrderPosition): string {
  return `${orderedKey(index)}/${orderedKey(orderId)}`;
}

function indexPrefix(userId: number, list: string): string {
  return `ot/${orderedKey(userId)}/${list}`;
}
