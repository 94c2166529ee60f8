import { randomUUID } from 'node:crypto';
import type { ShopReply } from '../../../../src/client/shop/shop-channel.ts';
import type { NewOrder } from '../../../../src/core/machine/features/shop/order-types.ts';
import type { Order } from '../../../../src/core/machine/features/shop/shop-types.ts';
import { StoreError } from '../../../../src/lib/base/errors.ts';
import { refused } from '../history.ts';
import type { CallResult } from '../history.ts';
import type { WorkloadClient, Workload } from './workload.ts';

export const STOCK = 50;
const PASSWORD = 'correct horse';
/** So short that some reservations expire before they are paid. */
const RESERVE_MS = 2_000;

/** Each client is a customer with its own orders, and all buy the same few products. */
export function shopWorkload(seats: number): Workload {
  return {
    name: 'shop',
    seats,
    async run(seat: WorkloadClient): Promise<void> {
      const userId = await retryUntilDone(seat, () => signUp(seat));
      if (userId === undefined) return;
      while (!seat.stopped) {
        const products = await seat.call({ op: 'list', key: 'products', reads: true }, () => list(seat));
        await seat.pause();
        if (products.outcome !== 'ok') continue;
        const ids = (products.output as readonly [number, number][]).map(([id]) => id);
        if (ids.length < 3) await addProduct(seat);
        else await buy(seat, userId, ids);
      }
    },
  };
}

/** Retries an action until it succeeds or the run ends. */
async function retryUntilDone<T>(seat: WorkloadClient, act: () => Promise<T>): Promise<T | undefined> {
  while (!seat.stopped) {
    try {
      return await act();
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      await seat.pause();
    }
  }
  return undefined;
}

async function signUp({ client, name }: WorkloadClient): Promise<number> {
  const known = await client.shop.users.find(name);
  if (known !== undefined) return known.userId;
  const email = `${name}@example.org`;
  const reply = await client.shop.users.register({ name, email, password: PASSWORD });
  if (reply.kind === 'refused') throw new StoreError('BAD_REQUEST', reply.message);
  return reply.user.userId;
}

async function list({ client }: WorkloadClient): Promise<CallResult> {
  const found: [number, number][] = [];
  for await (const { productId, stock } of client.shop.products.list()) found.push([productId, stock]);
  return { output: found };
}

async function addProduct(seat: WorkloadClient): Promise<void> {
  await seat.call({ op: 'add-product', key: 'products', value: STOCK }, async () => {
    const reply = await seat.client.shop.products.add({ name: seat.name, priceMinor: 100, stock: STOCK });
    return reply.kind === 'refused'
      ? refused()
      : { output: reply.product.productId, revision: reply.revision };
  });
  await seat.pause();
}

async function buy(seat: WorkloadClient, userId: number, productIds: readonly number[]): Promise<void> {
  const { random } = seat;
  const productId = random.pick(productIds);
  const key = `product/${productId}`;
  const quantity = random.integer(1, 3);
  let order: Order | undefined;
  let soldOut = false;
  await seat.call({ op: 'create-order', key, value: { userId, quantity } }, async () => {
    const reply = await sendOrder(seat, { userId, productId, quantity }, productIds);
    if (reply.kind === 'refused') {
      soldOut = reply.reason === 'out-of-stock';
      return refused();
    }
    ({ order } = reply);
    return { output: order.orderId, revision: reply.revision };
  });
  await seat.pause();
  if (soldOut) {
    await seat.call({ op: 'restock', key, value: 10 }, async () => {
      const reply = await seat.client.shop.products.update(productId, { restock: 10 });
      return reply.kind === 'refused' ? refused() : { revision: reply.revision };
    });
  }
  if (order !== undefined) await processOrder(seat, order);
}

/** Orders either one product, as the first release did, or two at once with a short stock reservation. */
async function sendOrder(
  { client, random }: WorkloadClient,
  { userId, productId, quantity }: NewOrder,
  productIds: readonly number[],
): Promise<ShopReply<'order'>> {
  if (random.chance(0.5)) return client.shop.orders.create({ userId, productId, quantity });
  const lines = [
    { productId, quantity },
    { productId: random.pick(productIds), quantity: 1 },
  ];
  const idempotencyKey = randomUUID();
  const order = { userId, lines, reserveMs: RESERVE_MS };
  const first = await client.shop.orders.place(order, { idempotencyKey });
  if (!random.chance(0.3)) return first;
  // A retry gets the same order. If the retry fails, the order still exists.
  return client.shop.orders.place(order, { idempotencyKey }).catch((error: unknown) => {
    if (error instanceof StoreError && first.kind !== 'refused') return first;
    throw error;
  });
}

async function processOrder(seat: WorkloadClient, { orderId, totalMinor }: Order): Promise<void> {
  const { orders } = seat.client.shop;
  const step = async (op: string, act: () => Promise<ShopReply<'order'>>): Promise<boolean> => {
    const { outcome } = await seat.call({ op, key: `order/${orderId}` }, async () => {
      const reply = await act();
      return reply.kind === 'refused' ? refused() : { output: reply.order.state, revision: reply.revision };
    });
    await seat.pause();
    return outcome === 'ok';
  };
  if (seat.random.chance(0.2)) {
    await step('cancel', () => orders.cancel(orderId));
    return;
  }
  if (seat.random.chance(0.5)) {
    const payment = { provider: 'card', reference: `${orderId}`, amountMinor: totalMinor } as const;
    const report = (): Promise<boolean> =>
      step('report', () => orders.recordPayment(orderId, { ...payment, state: 'captured' }));
    if (!(await report())) return;
    if (seat.random.chance(0.5)) await report();
  } else if (!(await step('pay', () => orders.pay(orderId, { paymentReference: `${orderId}` })))) return;
  if (seat.random.chance(0.2)) await step('cancel', () => orders.cancel(orderId));
  else if (seat.random.chance(0.9)) await step('confirm', () => orders.confirm(orderId));
}
