import type { ReadRecords, Records } from '../../../records/records.ts';
import { defineBuiltInMachine, type MachineOf } from '../../framework/built-in-machine.ts';
import type { JobQueues } from '../../framework/job-queues.ts';
import type { Applied, At } from '../../framework/machine.ts';
import { SINCE } from '../../framework/since.ts';
import { BACKUPS } from '../backup/backup-requests.ts';
import { archiveOrders } from './archive/archive-orders.ts';
import { appendToChangeLog } from './change-log.ts';
import { SHOP_DEADLINES } from './deadlines.ts';
import { cacheResult, replayResult } from './idempotency.ts';
import { readOrder } from './order-records.ts';
import { applyOrderCommand } from './orders.ts';
import { applyProductCommand, readProduct } from './products.ts';
import { createRefusal, type Refused } from './refusal.ts';
import { applySettingsCommand } from './settings.ts';
import { expireShop, nextShopDeadlineMs, upgradeShop } from './shop-maintenance.ts';
import { hideExpiredSession, queryShop } from './shop-query.ts';
import { SHOP_COMMANDS, SHOP_REQUESTS } from './shop-requests.ts';
import type { ShopCommand, ShopResult } from './shop-types.ts';
import {
  applySubscriptionCommand,
  continueSubscriptionBackfill,
  findQueuesOverBudget,
  sendOrderJobs,
} from './subscriptions.ts';
import { getUser, readLastUserDeletion } from './user-records.ts';
import { applyUserCommand } from './users.ts';

/**
 * Creates the state machine `shop`: the users, products and orders of a shop, each implemented in its own file. A command
 * that is not possible returns a `refused` result with a reason. The state machine does no authorization.
 *
 * @param queues - receives the jobs of subscriptions
 */
export function createShop(queues: JobQueues): MachineOf<typeof SHOP_REQUESTS> {
  return defineBuiltInMachine(SHOP_REQUESTS, {
    apply: (records, command, at) => applyShop(records, command, queues, at),
    query: queryShop,
    hideExpired: hideExpiredSession,
    spacesFor: ({ kind }) => [
      SHOP_REQUESTS.name,
      ...(kind === 'read-order' || kind === 'find-orders' ? ['root'] : []),
      ...(kind === 'read-restore' ? [BACKUPS] : []),
    ],
    expire: (records, at) => expireShop(records, queues, at),
    nextDeadlineMs: nextShopDeadlineMs,
    upgrade: upgradeShop,
    mayGrow: ({ kind }) => SHOP_COMMANDS[kind].space !== 'none',
    usesReserve: ({ kind }) => SHOP_COMMANDS[kind].space === 'reserve',
    actorOf: (command) => ('actor' in command ? command.actor : undefined),
    // Among the due tasks may be the removal of a deleted user's address from orders.
    pendingRemoval: (records, timeMs) =>
      (SHOP_DEADLINES.firstMs(records) ?? Infinity) <= timeMs ? 'orders' : undefined,
    lastPersonalDeletion: readLastUserDeletion,
    queuesOverBudget: (tree, stateBytesMax) => findQueuesOverBudget(tree, queues, stateBytesMax),
  });
}

/** A record that a command changes, and its name in error messages. */
interface Subject {
  readonly name: string;
  /** The record to change; undefined if it does not exist, in which case the command's own handler rejects the command. */
  readonly record: { readonly modRevision?: number } | undefined;
}

function applyShop(records: Records, command: ShopCommand, queues: JobQueues, at: At): Applied<ShopResult> {
  if (at.clusterVersion < SINCE.idempotencyKeys) return applyOne(records, command, at);
  const known = replayResult(records, command, at);
  if (known !== undefined) return known;
  const before = 'orderId' in command ? readOrder(records, command.orderId) : undefined;
  const applied = checkRevisions(records, command) ?? applyOne(records, command, at);
  cacheResult(records, command, applied.result, at);
  appendToChangeLog(records, applied.events, at, 'reason' in command ? command.reason : undefined);
  const jobs =
    command.kind === 'subscribe' && command.existing === true
      ? continueSubscriptionBackfill(records, queues, at)
      : sendOrderJobs(records, { events: applied.events, before }, queues, at);
  return jobs.length === 0 ? applied : { result: applied.result, events: [...applied.events, ...jobs] };
}

function applyOne(records: Records, command: ShopCommand, at: At): Applied<ShopResult> {
  switch (command.kind) {
    case 'register-user':
    case 'update-user':
    case 'delete-user':
    case 'start-session':
    case 'renew-session':
    case 'end-session':
    case 'end-sessions':
    case 'issue-reset':
    case 'reset-password':
      return applyUserCommand(records, command, at);
    case 'add-product':
    case 'update-product':
    case 'delete-product':
      return applyProductCommand(records, command, at);
    case 'archive-orders':
      return archiveOrders(records, command, at);
    case 'set-currency':
      return applySettingsCommand(records, command);
    case 'subscribe':
    case 'unsubscribe':
      return applySubscriptionCommand(records, command, at);
    default:
      return applyOrderCommand(records, command, at);
  }
}

/** Optimistic concurrency control: rejects a command if its record has none of the revisions that the command expects. */
function checkRevisions(records: ReadRecords, command: ShopCommand): Refused | undefined {
  const { ifRevisions = 'ifRevision' in command ? [command.ifRevision] : undefined } = command;
  if (ifRevisions === undefined) return undefined;
  const { name, record } = subjectOf(records, command);
  if (record === undefined || ifRevisions.includes(record.modRevision ?? 0)) return undefined;
  const since = ifRevisions.length === 0 ? '' : ` since revision ${ifRevisions.join(' or ')}`;
  return createRefusal('changed', `${name} has changed${since}`);
}

function subjectOf(records: ReadRecords, command: ShopCommand): Subject {
  const { subject } = SHOP_COMMANDS[command.kind];
  if (subject === 'order' && 'orderId' in command)
    return { name: `order ${command.orderId}`, record: readOrder(records, command.orderId) };
  if (subject === 'product' && 'productId' in command)
    return { name: `product ${command.productId}`, record: readProduct(records, command.productId) };
  if (subject === 'user' && 'userId' in command)
    return { name: `user ${command.userId}`, record: getUser(records, command.userId) };
  return { name: '', record: undefined };
}
