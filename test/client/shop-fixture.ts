import { expect } from 'vitest';
import type { Client } from '../../src/client/client.ts';
import type { ShopReply } from '../../src/client/shop/shop-channel.ts';
import type { CheckoutDetails, Order, User } from '../../src/core/machine/features/shop/shop-types.ts';
import { passwordHash } from '../core/machine/features/shop/shop-store.ts';

export interface OpenedShop {
  readonly userId: number;
  /** Orders one mug for the user, and returns the order's ID. */
  readonly place: (details?: CheckoutDetails) => Promise<number>;
}

/** Adds the user ada and the product mug, which costs 100. */
export async function openShop(client: Client): Promise<OpenedShop> {
  const ada = { kind: 'register-user', name: 'ada', email: 'ada@example.org', passwordHash };
  const { userId } = ((await client.machine('shop').command(ada)).result as { readonly user: User }).user;
  await client.shop.products.add({ sku: 'mug', name: 'Mug', priceMinor: 100, stock: 10_000 });
  const lines = [{ sku: 'mug', quantity: 1 }];
  return {
    userId,
    place: async (details) => orderOf(await client.shop.orders.place({ userId, lines, ...details })).orderId,
  };
}

export function orderOf(reply: ShopReply<'order'>): Order {
  return reply.kind === 'order' ? reply.order : expect.unreachable(reply.message);
}
