/**
 * Subscriptions to orders. An event and its jobs are written by one command, with one revision, so no failure, rollback
 * or restore separates them. The record `j` lists all subscriptions, so a shop without any pays for one lookup.
 */

import { present } from '../../../../lib/base/assert.ts';
import { binaryBytes, byteOrder, displayText } from '../../../../lib/base/binary-string.ts';
import type { RecordTree } from '../../../records/record-tree.ts';
import type { ReadRecords, Records } from '../../../records/records.ts';
import type { JobQueues } from '../../framework/job-queues.ts';
import type { Applied, At, MachineEvent } from '../../framework/machine.ts';
import { JOB_QUEUES } from '../../store/auth/auth-requests.ts';
import { createRefusal } from './refusal.ts';
import { SHOP } from './shop-fields.ts';
import { SUBSCRIPTIONS_MAX } from './shop-limits.ts';
import type { Order, OrderJob, OrderSubscription, ShopResult, SubscriptionCommand } from './shop-types.ts';

const KEY = 'j';
const NONE: readonly never[] = [];

/** Returns the subscriptions, sorted by queue and event. */
export function readSubscriptions(records: ReadRecords): readonly OrderSubscription[] {
  return records.get<readonly OrderSubscription[]>(KEY) ?? NONE;
}

/** Adds, replaces or removes a subscription. */
export function applySubscriptionCommand(
  records: Records,
  command: SubscriptionCommand,
): Applied<ShopResult> {
  const { event, queue } = command;
  const before = readSubscriptions(records);
  const others = before.filter((each) => each.event !== event || each.queue !== queue);
  if (command.kind === 'unsubscribe') {
    if (others.length === 0) records.delete(KEY);
    else records.put(KEY, others);
    return { result: { kind: 'unsubscribed', existed: others.length < before.length }, events: [] };
  }
  if (others.length >= SUBSCRIPTIONS_MAX)
    return createRefusal('subscription-limit', `the shop has at most ${SUBSCRIPTIONS_MAX} subscriptions`);
  const { attempts, history } = command;
  const subscription: OrderSubscription = {
    event,
    queue,
    attempts,
    ...(history !== undefined && { history }),
  };
  records.put(
    KEY,
    [...others, subscription].sort(
      (one, other) => byteOrder(one.queue, other.queue) || byteOrder(one.event, other.event),
    ),
  );
  return { result: { kind: 'subscribed', subscription }, events: [] };
}

/** Sends one job for each of the shop's events and each subscription to it. Returns the events of the queues. */
export function sendOrderJobs(
  records: ReadRecords,
  events: readonly MachineEvent[],
  queues: JobQueues,
  at: At,
): readonly MachineEvent[] {
  const subscriptions = events.length === 0 ? NONE : readSubscriptions(records);
  if (subscriptions.length === 0) return NONE;
  const sent: MachineEvent[] = [];
  for (const { kind, key, value } of events) {
    for (const { event, ...settings } of subscriptions) {
      if (event !== kind) continue;
      const input: OrderJob = { kind: event, orderId: (value as Order).orderId };
      const body = present(binaryBytes(JSON.stringify(input)), 'the input is ASCII');
      sent.push(...queues.enqueue({ ...settings, body, group: key }, at));
    }
  }
  return sent;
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
