import type { Order } from '../../../../../src/core/machine/features/shop/shop-types.ts';
import type { Application } from '../application.ts';
import type { Deadline } from '../plan.ts';
import { SKU, type StoreState } from '../store-state.ts';

/** Places an order, pays it, and refunds a part. No call has an idempotency key, so only the client can prevent a duplicate. */
export async function order(app: Application, deadline: Deadline): Promise<void> {
  const { orders } = app.client.shop;
  const { userId } = app.context.operator;
  // The quantity identifies the order, and is also its total.
  const quantity = app.context.nextId() + 1;
  const stored = (store: StoreState): readonly Order[] =>
    store.orders.filter(({ lines }) => lines?.[0]?.quantity === quantity);

  const placed = await app.call('order', deadline, (options) =>
    orders.place({ userId, lines: [{ sku: SKU, quantity }] }, options),
  );
  app.expectEffects(placed, (store) => stored(store).length, 'orders');
  if (placed.result?.kind !== 'order') return;
  const { orderId } = placed.result.order;

  const payment = {
    provider: 'bank',
    reference: `payment-${orderId}`,
    amountMinor: quantity,
    state: 'captured',
  } as const;
  const paid = await app.call('payment', deadline, (options) =>
    orders.recordPayment(orderId, payment, options),
  );
  app.expectEffects(paid, (store) => stored(store)[0]?.payments?.length ?? 0, 'orders');
  if (paid.result?.kind !== 'order') return;
  const { state } = paid.result.order;
  app.checker.check('orders', state !== 'paid' && `${paid.label} left its order ${state}`, 0);

  const refunded = await app.call('refund', deadline, (options) =>
    orders.refund(orderId, { amountMinor: 1 }, options),
  );
  app.expectEffects(refunded, (store) => stored(store)[0]?.refunds?.length ?? 0, 'orders');
}
