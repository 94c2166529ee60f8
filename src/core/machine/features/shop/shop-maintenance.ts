/** Background maintenance of the shop: expiry as log time passes, and one-time migrations when the cluster version rises. */

import { fromOrderedKey, ORDERED_KEY_LENGTH } from '../../../../lib/base/binary-string.ts';
import type { ReadRecords, Records } from '../../../records/records.ts';
import type { JobQueues } from '../../framework/job-queues.ts';
import { expireRecordsMax } from '../../framework/limits.ts';
import type { At, MachineEvent } from '../../framework/machine.ts';
import { SINCE } from '../../framework/since.ts';
import { appendToChangeLog, changeLog } from './change-log.ts';
import { addDeadline, SHOP_DEADLINES, takeDue } from './deadlines.ts';
import { cachedResults, removeExpiredResult } from './idempotency.ts';
import { startBackfills, continueBackfill } from './index-backfill.ts';
import { hasMoney } from './money.ts';
import { orderEvent } from './order-change.ts';
import { linesOf, ordersById, putOrder, readOrder, removeOrder } from './order-records.ts';
import { expireOrder, withoutPersonalData } from './orders.ts';
import type { Order } from './shop-types.ts';
import { continueSubscriptionBackfill, sendOrderJobs, SUBSCRIPTION_BACKFILL } from './subscriptions.ts';
import { takeBatch } from './take-batch.ts';
import { closeSession, removeResetToken } from './user-sessions.ts';
import { orderCleanupDeadline } from './users.ts';

/** Result of a maintenance task: its events, and the approximate number of records that it changed. */
interface TaskResult {
  readonly events: readonly MachineEvent[];
  readonly records: number;
  /** The order whose state it has changed, as it was. */
  readonly before?: Order | undefined;
}

/** Runs the tasks that are due, for at most about `expireRecordsMax` records. A later command does the rest. */
export function expireShop(records: Records, queues: JobQueues, at: At): readonly MachineEvent[] {
  if (at.clusterVersion < SINCE.shopExpiry) return [];
  const events: MachineEvent[] = [];
  const jobs: MachineEvent[] = [];
  let left = expireRecordsMax(at);
  while (left > 0) {
    const due = takeDue(records, at.timeMs);
    if (due === undefined) break;
    const done = handle(records, due, at);
    events.push(...done.events);
    const sent =
      due === SUBSCRIPTION_BACKFILL
        ? continueSubscriptionBackfill(records, queues, at)
        : sendOrderJobs(records, done, queues, at);
    jobs.push(...sent);
    left -= done.records + sent.length;
  }
  while (left > 0 && removeExpiredResult(records, at.timeMs)) left--;
  while (left > 0 && changeLog.takeExpired(records, at.timeMs) !== undefined) left--;
  appendToChangeLog(records, events, at);
  return [...events, ...jobs];
}

/** Returns the log time at which the shop's next task is due. */
export function nextShopDeadlineMs(records: ReadRecords): number | undefined {
  const times = [SHOP_DEADLINES.firstMs(records), cachedResults.dueMs(records), changeLog.dueMs(records)];
  const known = times.filter((timeMs) => timeMs !== undefined);
  return known.length === 0 ? undefined : Math.min(...known);
}

/**
 * Migrates the shop's records after a cluster version upgrade, and starts the index backfills. Events from before
 * cluster version 6 were not retained, so the change log starts at the upgrade.
 */
export function upgradeShop(records: Records, before: number, at: At): void {
  const [first] = records.range('', undefined, { limit: 1 });
  if (first === undefined) return;
  if (before < SINCE.shopChangeLog && at.clusterVersion >= SINCE.shopChangeLog)
    changeLog.beginAfter(records, at.revision - 1);
  startBackfills(records, before, at);
}

function handle(records: Records, due: string, at: At): TaskResult {
  const [first = 0, second = 0] = idsOf(due);
  switch (due[0]) {
    case 'o': {
      const order = readOrder(records, first);
      const events = expireOrder(records, first, at);
      return { events, before: order, records: order === undefined ? 1 : 1 + linesOf(order).length };
    }
    case SUBSCRIPTION_BACKFILL:
      return { events: [], records: 1 };
    case 's':
      return { events: closeSession(records, first, second), records: 1 };
    case 't':
      removeResetToken(records, first);
      return { events: [], records: 1 };
    case 'u':
      return clearOrders(records, first, second, at);
    default:
      return { events: [], records: continueBackfill(records, due.slice(0, 1), first, at) };
  }
}

/**
 * Removes a deleted user's carts, and the addresses and `meta` in that user's orders. An open order keeps them
 * until the order is confirmed or cancelled.
 */
function clearOrders(records: Records, userId: number, after: number, at: At): TaskResult {
  const orders = takeBatch(ordersById(records, { userId, after }));
  const events = orders.flatMap((order) => clear(records, order, at));
  const last = orders.at(-1);
  if (last !== undefined) addDeadline(records, at.timeMs, orderCleanupDeadline(userId, last.orderId));
  return { events, records: orders.length };
}

function clear(records: Records, order: Order, at: At): readonly MachineEvent[] {
  const { state, address, meta } = order;
  if (state === 'cart' && !hasMoney(order, at)) {
    removeOrder(records, order);
    return [orderEvent('cart-deleted', withoutPersonalData(order))];
  }
  if ((address ?? meta) === undefined || state === 'created' || state === 'paid') return [];
  return [orderEvent('order-updated', putOrder(records, order, withoutPersonalData(order), at))];
}

function idsOf(due: string): readonly number[] {
  const ids: number[] = [];
  for (let from = 1; from < due.length; from += ORDERED_KEY_LENGTH)
    ids.push(fromOrderedKey(due.slice(from, from + ORDERED_KEY_LENGTH)));
  return ids;
}
