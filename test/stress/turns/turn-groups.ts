import { AUTH_CASES, OPERATION_CASES } from './admin-cases.ts';
import { HISTORY_CASES, KEPT_CASES, KEY_CASES, LEASE_CASES, LOCK_CASES } from './key-cases.ts';
import { QUEUE_CASES, WORKFLOW_CASES } from './queue-cases.ts';
import { COLLECTION_CASES, REGISTRY_CASES, SHOP_CASES } from './service-cases.ts';
import type { TurnCase } from './turn-case.ts';

/** Each group gets a new node. */
export const TURN_GROUPS: Readonly<Record<string, readonly TurnCase[]>> = {
  keys: KEY_CASES,
  history: HISTORY_CASES,
  kept: KEPT_CASES,
  leases: LEASE_CASES,
  locks: LOCK_CASES,
  registry: REGISTRY_CASES,
  shop: SHOP_CASES,
  collections: COLLECTION_CASES,
  queues: QUEUE_CASES,
  workflows: WORKFLOW_CASES,
  auth: AUTH_CASES,
  operations: OPERATION_CASES,
};

/**
 * The requests whose cost does not grow with the store. Each touches the records that it names, or a list that a limit
 * keeps to a few hundred small records, such as the lines of an order.
 */
export const CONSTANT_REQUESTS: Readonly<Record<string, string>> = {
  'kv command': 'compare-and-set delete touch add',
  'kvorum-alerts command': 'unsilence',
  'kvorum-auth command': 'use-token',
  'kvorum-auth query': 'mode last-change read-user read-role certificates',
  'kvorum-backup command':
    'retain adopt unplan begin-log extend-log correct-log check-log end-log prune-log announce',
  'kvorum-collection command': 'publish',
  'kvorum-gateway command': 'rollback',
  'kvorum-gateway query': 'read',
  'kvorum-hold command': 'hold release',
  'kvorum-hold query': 'list',
  'kvorum-leader command': 'prefer',
  'kvorum-leader query': 'read',
  'kvorum-lease query': 'count',
  'kvorum-past query': 'limits erasures',
  'kvorum-queue command': 'leave extend unschedule wait promote',
  'kvorum-quota command': 'free-requests',
  'kvorum-spare command': 'offer withdraw',
  'kvorum-spare query': 'list',
  'registry command': 'deregister heartbeat',
  'sessions command': 'keep-alive close',
  'sessions query': 'count',
  'shop command': `register-user update-user start-session renew-session end-session end-sessions issue-reset
    reset-password update-product delete-product set-currency create-order pay-order confirm-order cancel-order open-cart
    set-line checkout change-address confirm-receipt record-payment refund-order settle-refund write-off
    ensure-cart set-order-meta subscribe unsubscribe`,
  'shop query': `read-settings read-restore read-user find-user login read-session list-sessions read-product
    find-product read-order list-subscriptions`,
};
