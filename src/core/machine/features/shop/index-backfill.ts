/**
 * Backfill of the secondary indexes that later cluster versions added. After an upgrade, existing orders and products
 * are indexed in batches. During an index's backfill, a marker record stops queries from using that index. The
 * marker's key is the letter that identifies the index, such as `ORDERS_BY_STATE`.
 */

import { present } from '../../../../lib/base/assert.ts';
import { orderedKey } from '../../../../lib/base/binary-string.ts';
import type { ReadRecords, Records } from '../../../records/records.ts';
import type { At } from '../../framework/machine.ts';
import { SINCE } from '../../framework/since.ts';
import { addDeadline } from './deadlines.ts';
import { indexOrder, ordersById } from './order-records.ts';
import { indexProduct, productsById } from './products.ts';
import { takeBatch } from './take-batch.ts';

export const UNSETTLED_ORDERS = 'w';
export const ORDERS_BY_STATE = 'x';
export const ORDERS_BY_TIME = 'y';
export const PRODUCTS_BY_SALE = 'z';

interface SecondaryIndex {
  readonly since: number;
  /** Key prefix of the index, without the trailing slash. */
  readonly name: string;
  /** Indexes a batch of items with ids above `after`. Returns their ids. */
  readonly add: (records: Records, after: number, at: At) => readonly number[];
}

const INDEXES: ReadonlyMap<string, SecondaryIndex> = new Map<string, SecondaryIndex>([
  [ORDERS_BY_STATE, { since: SINCE.orderSearch, name: 'ol', add: addOrders('state') }],
  [ORDERS_BY_TIME, { since: SINCE.shopListings, name: 'ot', add: addOrders('time') }],
  [PRODUCTS_BY_SALE, { since: SINCE.shopListings, name: 'pl', add: addProducts }],
  [UNSETTLED_ORDERS, { since: SINCE.unsettledOrders, name: 'ol', add: addOrders('money') }],
]);

/** Starts the backfill of the indexes that are new in this cluster version. */
export function startBackfills(records: Records, before: number, at: At): void {
  for (const [letter, { since }] of INDEXES) {
    if (before >= since || at.clusterVersion < since) continue;
    records.put(letter, 1);
    addDeadline(records, at.timeMs, letter + orderedKey(0));
  }
}

/** Backfills the next batch of an index, and schedules the following batch. Returns the number of items indexed. */
export function continueBackfill(records: Records, letter: string, after: number, at: At): number {
  const ids = indexOf(letter).add(records, after, at);
  const last = ids.at(-1);
  if (last === undefined) records.delete(letter);
  else addDeadline(records, at.timeMs, letter + orderedKey(last));
  return ids.length;
}

/**
 * Whether an index is fully backfilled. An empty index counts as incomplete, because the cluster version may be too
 * old to maintain that index.
 */
export function isIndexComplete(records: ReadRecords, letter: string): boolean {
  const { name } = indexOf(letter);
  const [first] = records.range(`${name}/`, `${name}0`, { limit: 1 });
  return first !== undefined && records.get(letter) === undefined;
}

function indexOf(letter: string): SecondaryIndex {
  return present(INDEXES.get(letter), 'a deadline is of a known kind');
}

function addOrders(by: Parameters<typeof indexOrder>[2]): SecondaryIndex['add'] {
  return (records, after) =>
    takeBatch(ordersById(records, { after })).map((order) => {
      indexOrder(records, order, by);
      return order.orderId;
    });
}

function addProducts(records: Records, after: number, at: At): readonly number[] {
  return takeBatch(productsById(records, after)).map((product) => {
    indexProduct(records, product, at);
    return product.productId;
  });
}
