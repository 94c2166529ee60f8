/**
 * Subscriptions to orders. An event and its jobs are written by one command, with one revision, so no failure, rollback
 * or restore separates them. The record `j` lists all subscriptions, so a shop without any pays for one lookup.
 *
 * A backfill sends one job for each order that was in the event's state when the subscription began. It follows the index
 * of that state in the background. An order that leaves the state before its turn gets its job at that moment.
 */

import { present } from '../../../../lib/base/assert.ts';
import { binaryBytes, byteOrder, displayText } from '../../../../lib/base/binary-string.ts';
import { withoutUndefined } from '../../../../lib/base/without-undefined.ts';
import type { RecordTree } from '../../../records/record-tree.ts';
import type { ReadRecords, Records } from '../../../records/records.ts';
import { AppliedAt } from '../../framework/applied-at.ts';
import type { JobQueues } from '../../framework/job-queues.ts';
import type { Applied, At, MachineEvent } from '../../framework/machine.ts';
import { SINCE } from '../../framework/since.ts';
import { JOB_QUEUES } from '../../store/auth/auth-requests.ts';
import { addDeadline } from './deadlines.ts';
import { ORDERS_BY_STATE } from './index-backfill.ts';
import { ordersIn, readOrder } from './order-records.ts';
import { createRefusal } from './refusal.ts';
import { SHOP } from './shop-fields.ts';
import { BACKFILL_JOBS_MAX, BACKFILL_RETRY_MS, SUBSCRIPTIONS_MAX } from './shop-limits.ts';
import type {
  Order,
  OrderJob,
  OrderPosition,
  OrderSubscription,
  ShopResult,
  SubscriptionCommand,
} from './shop-types.ts';
import { BATCH_ITEMS_MAX, takeBatch } from './take-batch.ts';

interface StoredSubscription extends OrderSubscription {
  /** Orders with a higher `stateIndex` have got their jobs from events. Absent before cluster version 24. */
  readonly startIndex?: number;
  /** The last order that the backfill has sent. */
  readonly cursor?: OrderPosition;
}

const KEY = 'j';
/** The name of the backfills in the deadline index. */
export const SUBSCRIPTION_BACKFILL = 'j';
const NONE: readonly never[] = [];
const START: OrderPosition = { index: 0, orderId: 0 };
const STATES = {
  'order-created': 'created',
  'order-paid': 'paid',
  'order-confirmed': 'confirmed',
  'order-cancelled': 'cancelled',
} as const;

/** Returns the subscriptions, sorted by queue and event. */
export function readSubscriptions(records: ReadRecords): readonly OrderSubscription[] {
  return readStored(records).map(withoutPositions);
}

/** Adds, replaces or removes a subscription. A replacement keeps the backfill, so that none is repeated. */
export function applySubscriptionCommand(
  records: Records,
  command: SubscriptionCommand,
  at: At,
): Applied<ShopResult> {
  const { event, queue } = command;
  const before = readStored(records);
  const known = before.find((each) => each.event === event && each.queue === queue);
  const others = before.filter((each) => each !== known);
  if (command.kind === 'unsubscribe') {
    if (others.length === 0) records.delete(KEY);
    else records.put(KEY, others);
    return { result: { kind: 'unsubscribed', existed: known !== undefined }, events: [] };
  }
  if (others.length >= SUBSCRIPTIONS_MAX)
    return createRefusal('subscription-limit', `the shop has at most ${SUBSCRIPTIONS_MAX} subscriptions`);
  const { attempts, history, existing = false } = command;
  const {
    startIndex = at.clusterVersion < SINCE.subscriptionBackfills ? undefined : AppliedAt.id(at),
    backfill = existing ? 'running' : undefined,
    cursor,
  } = known ?? {};
  const subscription = {
    event,
    queue,
    attempts,
    ...withoutUndefined({ history, backfill, startIndex, cursor }),
  };
  records.put(
    KEY,
    [...others, subscription].sort(
      (one, other) => byteOrder(one.queue, other.queue) || byteOrder(one.event, other.event),
    ),
  );
  return { result: { kind: 'subscribed', subscription: withoutPositions(subscription) }, events: [] };
}

/**
 * Sends one job for each of the shop's events and each subscription to it. Returns the events of the queues.
 *
 * @param before - the order that the events concern, as it was before them
 */
export function sendOrderJobs(
  records: ReadRecords,
  { events, before }: { readonly events: readonly MachineEvent[]; readonly before?: Order | undefined },
  queues: JobQueues,
  at: At,
): readonly MachineEvent[] {
  const subscriptions = events.length === 0 ? NONE : readStored(records);
  if (subscriptions.length === 0) return NONE;
  const sent: MachineEvent[] = [];
  for (const each of subscriptions)
    if (
      before !== undefined &&
      awaitsBackfill(before, each) &&
      readOrder(records, before.orderId)?.state !== before.state
    )
      sent.push(...sendJob(each, before, queues, at));
  for (const { kind, value } of events)
    for (const each of subscriptions)
      if (each.event === kind) sent.push(...sendJob(each, value as Order, queues, at));
  return sent;
}

/** Sends the next jobs of one backfill, and schedules the following batch. Returns the events of the queues. */
export function continueSubscriptionBackfill(
  records: Records,
  queues: JobQueues,
  at: At,
): readonly MachineEvent[] {
  const subscriptions = readStored(records);
  const unfinished = subscriptions.filter(({ backfill }) => backfill === 'running');
  if (unfinished.length === 0) return NONE;
  // Unlike an event's job, these can wait. All at once, they could use up the budget that the queues share.
  const running = unfinished.find(({ queue }) => queues.hasRoom(queue, BACKFILL_JOBS_MAX, at));
  if (running === undefined || records.get(ORDERS_BY_STATE) !== undefined) {
    // The time is rounded, so that all repeated subscriptions share one deadline.
    addDeadline(
      records,
      at.timeMs - (at.timeMs % BACKFILL_RETRY_MS) + BACKFILL_RETRY_MS,
      SUBSCRIPTION_BACKFILL,
    );
    return NONE;
  }
  addDeadline(records, at.timeMs, SUBSCRIPTION_BACKFILL);
  const { cursor = START, ...rest } = running;
  const orders = takeBatch(ordersIn(records, STATES[running.event], cursor)).filter((order) =>
    awaitsBackfill(order, running),
  );
  const last = orders[BATCH_ITEMS_MAX - 1];
  const next =
    last === undefined ? { ...rest, backfill: 'done' as const } : { ...rest, cursor: positionOf(last) };
  records.put(KEY, subscriptions.with(subscriptions.indexOf(running), next));
  return orders.flatMap((order) => sendJob(running, order, queues, at));
}

function awaitsBackfill(
  order: Order,
  { event, backfill, startIndex = 0, cursor = START }: StoredSubscription,
): boolean {
  if (backfill !== 'running' || order.state !== STATES[event]) return false;
  const { index, orderId } = positionOf(order);
  return index <= startIndex && (index - cursor.index || orderId - cursor.orderId) > 0;
}

function positionOf({ orderId, stateIndex = orderId }: Order): OrderPosition {
  return { index: stateIndex, orderId };
}

function sendJob(
  { event, queue, attempts, history }: OrderSubscription,
  { orderId }: Order,
  queues: JobQueues,
  at: At,
): readonly MachineEvent[] {
  const input: OrderJob = { kind: event, orderId };
  const body = present(binaryBytes(JSON.stringify(input)), 'the input is ASCII');
  return queues.enqueue(
    { queue, attempts, ...(history && { history }), body, group: `order/${orderId}` },
    at,
  );
}

function readStored(records: ReadRecords): readonly StoredSubscription[] {
  return records.get<readonly StoredSubscription[]>(KEY) ?? NONE;
}

function withoutPositions({
  startIndex: _,
  cursor: __,
  ...subscription
}: StoredSubscription): OrderSubscription {
  return subscription;
}

/** Returns the names of the subscribed queues that have used up their budget, and still get jobs. */
export function findQueuesOverBudget(
  tree: RecordTree,
  queues: JobQueues,
  stateBytesMax: number,
): readonly string[] {
  const names = new Set(readSubscriptions(tree.space(SHOP)).map(({ queue }) => queue));
  return [...names]
    .filter((queue) => queues.isOverBudget(tree.space(JOB_QUEUES), queue, stateBytesMax))
    .map(displayText);
}
