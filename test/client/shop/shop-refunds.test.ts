import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { expectKind } from '../../../src/client/machine-client.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { cases } from '../../support/cases.ts';

test('every view of an order shows how much of it is refunded', async () => {
  await using client = memoryStore();
  const { shop } = client;
  const { userId } = expectKind(
    await shop.users.register({ name: 'ada', email: 'ada@example.org', password: 'p' }),
    'user',
  ).user;
  await shop.products.add({ sku: 'mug', name: 'Mug', priceMinor: 3, stock: 1e6 });
  await fc.assert(
    fc.property(fc.nat(2), fc.array(fc.boolean()), async (excess, outcomes) => {
      const { order, revision } = expectKind(
        await shop.orders.place({ userId, lines: [{ sku: 'mug', quantity: 1 }] }),
        'order',
      );
      const { orderId } = order;
      const { cursor } = await shop.changes(undefined);
      await shop.orders.recordPayment(orderId, {
        provider: 'card',
        reference: `r${orderId}`,
        amountMinor: 3 + excess,
        state: 'captured',
      });
      let kept = 3 + excess;
      for (const [at, succeeded] of outcomes.entries()) {
        if (kept === 0) break;
        await shop.orders.refund(orderId, { amountMinor: 1, pending: true });
        kept -= Number(succeeded);
        const views = [
          expectKind(await shop.orders.settleRefund(orderId, at + 1, succeeded), 'order').order,
          await shop.orders.get(orderId),
          (await shop.orders.find({}, { newest: true, limit: 1 })).orders[0],
          (await shop.events(revision)).events[0]?.value,
          (await shop.changes(cursor)).events[0]?.value,
        ];
        for (const view of views)
          expect(Reflect.get(view!, 'refunded')).toBe(['fully', 'partly', 'partly'][kept]);
      }
    }),
    { numRuns: cases(60) },
  );
});
