import { field } from '../../framework/field.ts';
import type { PermissionCheck } from '../../framework/requests.ts';
import { JOB_QUEUES } from '../../store/auth/auth-requests.ts';
import { type CommandDeclarations, optionalFlag, SHOP } from './shop-fields.ts';
import * as limits from './shop-limits.ts';
import type { OrderEventKind, SubscriptionCommand } from './subscription-types.ts';

export const ORDER_EVENT_KINDS: readonly OrderEventKind[] = [
  'order-created',
  'order-paid',
  'order-confirmed',
  'order-cancelled',
];

const subscription = {
  event: field.oneOf(ORDER_EVENT_KINDS),
  queue: field.key({ max: limits.SUBSCRIBED_QUEUE_BYTES_MAX }),
};

/** A full store accepts both commands, since subscriptions are few, and a worker that subscribes must be able to start. */
const rules = { space: 'none', subject: 'none', needs } as const;

/** Commands about subscriptions. */
export const SUBSCRIPTION_COMMANDS: CommandDeclarations<SubscriptionCommand> = {
  subscribe: {
    fields: {
      ...subscription,
      attempts: field.integer({ min: 1, max: limits.SUBSCRIBED_ATTEMPTS_MAX }),
      history: field.optional(field.oneOf('summary', 'full')),
      existing: optionalFlag,
    },
    ...rules,
  },
  unsubscribe: { fields: subscription, ...rules },
};

/** The jobs are sent without a user, so the subscriber needs the permissions to read orders and to send jobs. */
function needs({ queue }: { readonly queue: string }, check: PermissionCheck): void {
  check.key(SHOP, 'read', 'orders');
  check.key(JOB_QUEUES, 'write', queue);
}
