import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { defineJob } from '../../../../../src/client/jobs/define-job.ts';
import { QUEUES } from '../../../../../src/core/machine/features/queue/queue-requests.ts';
import {
  BACKFILL_JOBS_MAX,
  BACKFILL_RETRY_MS,
  RESERVE_MS_MIN,
} from '../../../../../src/core/machine/features/shop/shop-limits.ts';
import type { OrderJob } from '../../../../../src/core/machine/features/shop/shop-types.ts';
import { field } from '../../../../../src/core/machine/framework/field.ts';
import { lengthPrefixed } from '../../../../../src/core/machine/framework/length-prefixed.ts';
import { SINCE } from '../../../../../src/core/machine/framework/since.ts';
import { prefixEnd } from '../../../../../src/core/records/records.ts';
import { memoryStore } from '../../../../../src/testing/memory/memory-store.ts';
import { openShop } from '../../../../client/shop-fixture.ts';
import { ShopStore } from './shop-store.ts';

/** More than one log entry sends. */
const ORDERS = 700;
const SUBSCRIBE = {
  kind: 'subscribe',
  event: 'order-created',
  queue: 'q',
  attempts: 1,
  existing: true,
} as const;

const change = fc.record({
  kind: fc.constantFrom('pay-order', 'cancel-order', 'place', 'subscribe', 'restart'),
  at: fc.nat({ max: ORDERS - 1 }).map((at) => ORDERS - 1 - at),
});

test('each order gets one job from the backfill or from its event, whatever changes meanwhile', async () => {
  const property = fc.property(fc.array(change, { maxLength: 4 }), fc.nat(ORDERS), (changes, expiring) => {
    const shop = new ShopStore(SINCE.subscriptionBackfills);
    const order = { userId: shop.register('ada'), lines: [{ productId: shop.add('mug', 1e6), quantity: 1 }] };
    const addOrder = (details = {}) => shop.order({ kind: 'place-order', ...order, ...details }).orderId;
    const ids = Array.from({ length: ORDERS }, (_, at) =>
      addOrder(at === expiring ? { reserveMs: RESERVE_MS_MIN } : {}),
    );
    shop.do({ kind: 'cancel-order', orderId: addOrder() });
    shop.wait(RESERVE_MS_MIN - 1);
    shop.do(SUBSCRIBE);
    for (const { kind, at } of changes) {
      shop.wait(1);
      if (kind === 'place') ids.push(addOrder());
      else if (kind === 'subscribe') shop.do(SUBSCRIBE);
      else if (kind === 'restart') shop.restart();
      else shop.do({ kind, orderId: ids[at]! });
    }
    shop.pass(1);
    expect(shop.do(SUBSCRIBE)).toMatchObject({ subscription: { backfill: 'done' } });
    shop.pass(1);
    const bodies = `b${lengthPrefixed('q')}`;
    const sent = Array.from(
      shop.tree.space(QUEUES).range<Uint8Array>(bodies, prefixEnd(bodies)),
      ([, body]) => (JSON.parse(Buffer.from(body).toString()) as OrderJob).orderId,
    );
    expect(sent.sort((one, other) => one - other)).toEqual(ids);
  });
  await fc.assert(property, { numRuns: 5, examples: [[[{ kind: 'pay-order', at: ORDERS - 1 }], 0]] });
});

test('a backfill waits while its queue has a backlog or is over budget, and holds up no other one', async () => {
  await using store = memoryStore({ time: 'virtual' });
  const { place } = await openShop(store);
  await place();
  const [busy, free, small] = [store.queue('busy'), store.queue('free'), store.queue('small')];
  const hundred = Array.from({ length: 100 }, () => busy.op.send('job'));
  for (let sent = 0; sent < BACKFILL_JOBS_MAX; sent += hundred.length) await store.txn().do(hundred).commit();
  await small.configure({ bytesMax: 1 });
  await small.send('job');
  for (const { name } of [busy, small, free])
    await store.shop.subscribe('order-created', defineJob(name, { fields: { orderId: field.integer() } }), {
      existing: true,
    });
  const statesLater = async () => {
    store.advance(BACKFILL_RETRY_MS);
    await store.settled();
    return (await store.shop.subscriptions()).map(({ backfill }) => backfill);
  };
  expect(await statesLater()).toEqual(['running', 'done', 'running']);
  await busy.acknowledge((await busy.receive())[0]!);
  expect(await statesLater()).toEqual(['done', 'done', 'running']);
  await small.acknowledge((await small.receive())[0]!);
  expect(await statesLater()).toEqual(['done', 'done', 'done']);
  expect(await Array.fromAsync(small.list())).toHaveLength(1);
});
