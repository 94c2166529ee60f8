import type { Order, OrderState, ShopCommand } from '../../../../core/machine/features/shop/shop-types.ts';
import { type Change, claimAt, type ShopRule, type ShopStep } from './shop-step.ts';

/**
 * Legal state transitions of an order. A cancelled order can become paid only if it was cancelled by the expiry of
 * its reservation, and a late payment arrives. A paid order is created again only if a capture fails.
 */
const NEXT: Readonly<Record<OrderState | 'none', readonly (OrderState | 'none')[]>> = {
  // A free order is paid immediately.
  none: ['cart', 'created', 'paid'],
  cart: ['created', 'paid', 'cancelled', 'none'],
  created: ['paid', 'cancelled'],
  paid: ['created', 'confirmed', 'cancelled'],
  // A closed order leaves the store when it is archived.
  confirmed: ['none'],
  cancelled: ['paid', 'none'],
};

/** The states into which each command may move an order. */
const REACHES: Readonly<Partial<Record<ShopCommand['kind'], readonly OrderState[]>>> = {
  'create-order': ['created', 'paid'],
  'place-order': ['created', 'paid'],
  'open-cart': ['cart'],
  'ensure-cart': ['cart'],
  checkout: ['created', 'paid'],
  'pay-order': ['paid'],
  'record-payment': ['created', 'paid'],
  // A failed refund leaves money in the order, which may be enough to pay it.
  'settle-refund': ['paid'],
  'refund-order': ['paid'],
  'confirm-order': ['confirmed'],
  'cancel-order': ['cancelled'],
};

/** Commands that take effect at most once per order. */
const ONCE: readonly ShopCommand['kind'][] = ['pay-order', 'confirm-order', 'cancel-order'];

/** Rule: an order makes only legal state transitions, each caused by the matching command, and never makes one twice. */
export class OrdersTakeLegalSteps implements ShopRule {
  check(step: ShopStep): void {
    for (const change of step.orders) checkStep(step, change);
  }
}

function checkStep(step: ShopStep, { before, after }: Change<Order>): void {
  const { orderId } = after ?? before ?? { orderId: 0 };
  const from = before?.state ?? 'none';
  const to = after?.state ?? 'none';
  const command = commandFor(step, orderId);
  const what = (): string => `${command?.kind ?? 'time'} made order ${orderId} ${to} after ${from}`;
  if (command?.kind === 'change-address') claimAt(from === 'created' || from === 'paid', step, what);
  if (command?.kind === 'confirm-receipt')
    claimAt(from === 'confirmed' && before?.receivedWallMs === undefined, step, what);
  if (from === to) {
    claimAt(command === undefined || !ONCE.includes(command.kind), step, what);
    return;
  }
  claimAt(NEXT[from].includes(to), step, what);
  const hasExpired = after?.cancelledBy === 'expiry' && before?.cancelledBy !== 'expiry';
  if (after === undefined || hasExpired) return;
  claimAt(command !== undefined && REACHES[command.kind]?.includes(after.state) === true, step, what);
  if (from === 'paid' && to === 'created')
    claimAt(command?.kind === 'record-payment' && command.state === 'failed', step, what);
  claimAt(from !== 'cancelled' || before?.cancelledBy === 'expiry', step, what);
  if (from === 'cancelled')
    claimAt(step.shop.users.has(after.userId) && command?.kind.includes('refund') !== true, step, what);
}

/** Returns the entry's command, if it was accepted and concerns this order. */
function commandFor({ applied, first }: ShopStep, orderId: number): ShopCommand | undefined {
  if (applied?.result.kind !== 'order' || first !== undefined) return undefined;
  return applied.result.order.orderId === orderId ? applied.command : undefined;
}
