import type { ShopCommand } from '../../../../core/machine/features/shop/shop-types.ts';
import { ORDER_EVENT_KINDS } from '../../../../core/machine/features/shop/subscription-requests.ts';
import type { Random } from '../../../../lib/base/random.ts';

/** The queues that subscribe to orders. No other workload uses them. */
export const ORDER_QUEUES: readonly string[] = ['order-mails', 'order-parcels'];

/** Draws a command that adds, updates or removes a subscription. */
export function drawSubscriptionCommand(random: Random): ShopCommand {
  const subscription = { event: random.pick(ORDER_EVENT_KINDS), queue: random.pick(ORDER_QUEUES) };
  return random.chance(0.8)
    ? { kind: 'subscribe', ...subscription, attempts: random.integer(1, 9) }
    : { kind: 'unsubscribe', ...subscription };
}
