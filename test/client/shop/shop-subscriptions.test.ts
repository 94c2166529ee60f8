import { expect, test } from 'vitest';
import * as z from 'zod';
import type { Client } from '../../../src/client/client.ts';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import { op } from '../../../src/client/txn/operations.ts';
import { defineWorkflow } from '../../../src/client/workflows/define-workflow.ts';
import { ATTEMPTS_MAX, QUEUE_NAME_BYTES_MAX } from '../../../src/core/machine/features/queue/queue-limits.ts';
import * as limits from '../../../src/core/machine/features/shop/shop-limits.ts';
import { ORDER_EVENT_KINDS } from '../../../src/core/machine/features/shop/subscription-requests.ts';
import { field } from '../../../src/core/machine/framework/field.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { until } from '../../support/until.ts';
import { openShop } from '../shop-fixture.ts';

const fields = { kind: field.text(), orderId: field.integer() };
const ship = defineJob('ship', { fields });

async function waiting(client: Client): Promise<readonly unknown[]> {
  return (await Array.fromAsync(client.queue('ship').list())).map(({ body }) =>
    JSON.parse(Buffer.from(body).toString()),
  );
}

test('commands, transactions and timers each send one job, and those of an order run in sequence', async () => {
  await using store = memoryStore({ time: 'virtual' });
  const { shop } = store;
  const { place } = await openShop(store);
  await place({ reserveMs: 3_600_000 });
  for (const event of ORDER_EVENT_KINDS) await shop.subscribe(event, ship);
  const [sold, expired] = [await place({ address: { city: 'Bonn' }, meta: { gift: true } }), await place()];
  await shop.orders.pay(sold, { idempotencyKey: 'pay' });
  await shop.orders.pay(sold, { idempotencyKey: 'pay' });
  const confirm = shop.orders.op.confirm(sold);
  const refused = await store
    .txn()
    .do(confirm, store.queue('ship').op.acknowledge({ id: 1, receipt: 1 }))
    .commit();
  expect(refused.kind).toBe('refused');
  await store.txn().do(confirm, op.put('shipped', 'yes')).commit();
  store.advance(limits.RESERVE_MS);
  expect(await waiting(store)).toEqual([
    { kind: 'order-created', orderId: sold },
    { kind: 'order-created', orderId: expired },
    { kind: 'order-paid', orderId: sold },
    { kind: 'order-confirmed', orderId: sold },
    { kind: 'order-cancelled', orderId: expired },
  ]);
  expect(await store.queues()).toMatchObject([{ counts: { ready: 2, behind: 3 } }]);
});

test('`existing` sends the orders from before the subscription once, however often it is repeated', async () => {
  await using store = memoryStore({ time: 'virtual' });
  const { shop } = store;
  const { place } = await openShop(store);
  const [earlier, later] = [await place(), await place()];
  await shop.orders.pay(earlier);
  await shop.subscribe('order-paid', ship);
  await shop.orders.pay(later);
  expect(await shop.subscribe('order-paid', ship, { existing: true })).toMatchObject({ backfill: 'running' });
  store.advance(1_000);
  for (const existing of [false, true])
    expect(await shop.subscribe('order-paid', ship, { existing })).toMatchObject({ backfill: 'done' });
  store.advance(1_000);
  expect(await waiting(store)).toEqual([later, earlier].map((orderId) => ({ kind: 'order-paid', orderId })));
});

test('a job wakes a worker that waits', async () => {
  await using store = memoryStore({ time: 'virtual' });
  const { place } = await openShop(store);
  await store.shop.subscribe('order-paid', ship);
  const shipped: number[] = [];
  store.job(ship).work(({ orderId }) => void shipped.push(orderId));
  await store.runDueJobs();
  const orderId = await place();
  await store.shop.orders.pay(orderId);
  await until('the job', () => shipped.length > 0);
  expect(shipped).toEqual([orderId]);
});

test('subscribing again updates the settings, and unsubscribing keeps the waiting jobs', async () => {
  await using store = memoryStore({ time: 'virtual' });
  const { shop } = store;
  const { place } = await openShop(store);
  await shop.subscribe('order-created', ship);
  await shop.subscribe('order-created', defineJob('Päckchen'));
  const once = defineJob('ship', { fields, attempts: 1, history: 'summary' });
  const subscription = { event: 'order-created', queue: 'ship', attempts: 1, history: 'summary' };
  expect(await shop.subscribe('order-created', once)).toEqual(subscription);
  expect(await shop.subscriptions()).toEqual([
    { event: 'order-created', queue: 'Päckchen', attempts: 30 },
    subscription,
  ]);
  await place();
  expect(await shop.unsubscribe('order-created', ship)).toBe(true);
  expect(await shop.unsubscribe('order-created', 'ship')).toBe(false);
  expect(await shop.unsubscribe('order-created', 'Päckchen')).toBe(true);
  await place();
  expect([await shop.subscriptions(), (await waiting(store)).length]).toEqual([[], 1]);
  store.job(ship).work(() => Promise.reject(new Error('the carrier is down')));
  await store.runDueJobs();
  expect(await store.queues()).toMatchObject([{ counts: { ready: 1 } }, { counts: { failed: 1 } }]);
});

test.for([
  ['a workflow', defineWorkflow('ship'), 'not a workflow'],
  ['a name', 'ship', 'defineJob()'],
  ['a limit', defineJob('ship', { fields, limit: { by: 'kind', concurrency: 1 } }), 'has a limit'],
  ['a further field', defineJob('ship', { fields: { to: field.text() } }), 'rejects the input'],
  [
    'another event',
    defineJob('ship', { fields: { kind: field.oneOf('order-created') } }),
    'rejects the input',
  ],
  ['IDs of 32 bits', defineJob('ship', { fields: z.object({ orderId: z.int32() }) }), 'rejects the input'],
  [
    'a strict schema',
    defineJob('ship', { fields: z.strictObject({ orderId: z.int() }) }),
    'rejects the input',
  ],
] as const)('subscribe refuses %s', async ([, job, message]) => {
  await using store = memoryStore();
  await expect(store.shop.subscribe('order-paid', job as never)).rejects.toMatchObject({
    code: 'BAD_REQUEST',
    message: expect.stringContaining(message),
  });
  expect(await store.shop.subscriptions()).toEqual([]);
});

test('the number of subscriptions is limited, but an existing one can be updated', async () => {
  await using store = memoryStore();
  const subscribe = (name: string) =>
    store.shop.subscribe('order-paid', defineJob(name, { fields: z.object({ orderId: z.int() }) }));
  for (let count = 0; count < limits.SUBSCRIPTIONS_MAX; count++) await subscribe(`job-${count}`);
  await expect(subscribe('surplus')).rejects.toThrow('at most 32 subscriptions');
  expect(await subscribe('job-0')).toMatchObject({ queue: 'job-0' });
});

test('a subscription sends only jobs that a client could send too', () => {
  expect(limits.SUBSCRIBED_ATTEMPTS_MAX).toBe(ATTEMPTS_MAX);
  expect(limits.SUBSCRIBED_QUEUE_BYTES_MAX).toBeLessThanOrEqual(QUEUE_NAME_BYTES_MAX);
});
