import type {
  CheckoutDetails,
  Order,
  WantedLine,
} from '../../../../core/machine/features/shop/shop-types.ts';
import type { Random } from '../../../../lib/base/random.ts';
import { awkwardText } from '../awkward-text.ts';
import type { Submit } from '../workload.ts';
import { reportPayment } from './paying.ts';
import type { ShopChannel } from './shop-channel.ts';

/**
 * Places an order: via a cart, via `place-order`, or via `create-order`. Many customers pay immediately.
 */
export function buy(channel: ShopChannel, random: Random, submit: Submit): void {
  const userId = random.pick(channel.users).userId;
  const choice = random.integer(1, 4);
  if (choice === 1) {
    const productId = random.pick(channel.products);
    const quantity = random.integer(1, 4);
    channel.send(random, submit, { kind: 'create-order', userId, productId, quantity });
    return;
  }
  const lines = drawLines(channel, random);
  if (choice === 2) {
    const details = drawDetails(channel, random);
    channel.send(random, submit, { kind: 'place-order', userId, lines, ...details }, (result) => {
      if (result.kind === 'order' && random.chance(0.5)) reportPayment(channel, random, submit, result.order);
    });
    return;
  }
  channel.send(random, submit, { kind: 'open-cart', userId, lines }, (result) => {
    if (result.kind === 'order' && random.chance(0.7)) checkOut(channel, random, submit, result.order);
  });
}

/** Changes a line of a cart. The cart may already have been checked out. */
export function setLine(channel: ShopChannel, random: Random, submit: Submit, { orderId }: Order): void {
  const line = { ...drawLine(channel, random), quantity: random.integer(0, 4) };
  channel.send(random, submit, { kind: 'set-line', orderId, line });
}

/** Checks out a cart, or repeats the checkout of an order. */
export function checkOut(channel: ShopChannel, random: Random, submit: Submit, order: Order): void {
  const { orderId, totalMinor } = order;
  const expected = random.chance(0.2) ? { expectTotalMinor: totalMinor } : {};
  const details = { ...drawDetails(channel, random), ...expected };
  channel.send(random, submit, { kind: 'checkout', orderId, ...details }, (result) => {
    if (result.kind === 'order' && random.chance(0.5)) reportPayment(channel, random, submit, result.order);
  });
}

/** Draws a SKU. Some differ only in case. */
export function drawSku(random: Random): string {
  return random.pick(['a-1', 'A-1', 'a-2', 'b 3']);
}

function drawLines(channel: ShopChannel, random: Random): readonly WantedLine[] {
  return Array.from({ length: random.pick([0, 1, 1, 2, 3]) }, () => drawLine(channel, random));
}

function drawLine({ products }: ShopChannel, random: Random): WantedLine {
  const quantity = random.integer(1, 4);
  return random.chance(0.3)
    ? { sku: drawSku(random), quantity }
    : { productId: random.pick(products), quantity };
}

/** Draws checkout details. Many reservations are short, so that they expire during the run. */
function drawDetails(channel: ShopChannel, random: Random): CheckoutDetails {
  return {
    ...(random.chance(0.5) && { address: { street: awkwardText(random, `${channel.fresh()} Main Street`) } }),
    ...(random.chance(0.3) && { shippingMinor: random.integer(0, 500) }),
    ...(random.chance(0.3) && { taxMinor: random.integer(0, 500) }),
    ...(random.chance(0.7) && { reserveMs: random.pick([1000, 1000, 3000, 20_000]) }),
  };
}
