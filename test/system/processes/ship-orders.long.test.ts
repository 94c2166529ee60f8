/** The worker of the guide "Services and orders", with real nodes. */

import { expect, test } from 'vitest';
import { type Running, startNode } from '../../cli/run-cli.ts';
import { clientOf } from '../../client/fixture.ts';
import { openShop } from '../../client/shop-fixture.ts';
import { until } from '../../support/until.ts';
import { startCarrier, writeShippingProject } from '../manual/shipping-project.ts';
import { ProcessCluster } from './process-cluster.ts';

const ROUNDS = 5;
const ORDERS_PER_ROUND = 200;
/** The booking of each round during which all workers are killed, so that none of them learns its outcome. */
const FATAL_BOOKING = 50;

test('1,000 paid orders ship once each, while leaders and workers are killed', async () => {
  await using cluster = await ProcessCluster.start(3);
  const { endpoints } = cluster;
  const client = clientOf(endpoints);
  const { orders } = client.shop;
  const { place } = await openShop(client);
  const bookings: string[] = [];
  let killAt = Infinity;
  const workers: Running[] = [];
  const port = await startCarrier(({ headers }) => {
    if (bookings.push(String(headers['idempotency-key'])) < killAt) return;
    for (const worker of workers.splice(0)) worker.process.kill('SIGKILL');
  });
  const options = {
    cwd: writeShippingProject(),
    endpoints,
    env: { CARRIER_URL: `http://127.0.0.1:${port}` },
  };
  const startWorkers = (): void =>
    void workers.push(startNode(['worker.ts'], options), startNode(['worker.ts'], options));
  startWorkers();
  await until('the subscription', async () => (await client.shop.subscriptions()).length > 0);

  const orderIds: number[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const placed = await Promise.all(Array.from({ length: ORDERS_PER_ROUND }, () => place()));
    orderIds.push(...placed);
    const leader = await cluster.leader();
    killAt = bookings.length + FATAL_BOOKING;
    const payments = placed.map((orderId) => orders.pay(orderId));
    await Promise.race(payments);
    await cluster.local.kill(leader);
    await Promise.all(payments);
    await until('the death of the workers', () => workers.length === 0);
    killAt = Infinity;
    await cluster.local.restart(leader);
    startWorkers();
  }
  await until({ what: 'an empty queue', timeoutMs: 120_000 }, async () =>
    (await client.queues()).every(({ counts }) => Object.values(counts).every((count) => count === 0)),
  );

  // The carrier books one parcel for each key, and the killed workers have made it see some keys again.
  expect(new Set(bookings)).toEqual(new Set(orderIds.map((orderId) => `order-${orderId}-1`)));
  expect(bookings.length).toBeGreaterThan(orderIds.length);
  const confirmed: number[] = [];
  for (let after = 0, more = true; more;) {
    const page = await client.shop.events(after, { only: 'orders' });
    for (const { kind, value } of page.events) if (kind === 'order-confirmed') confirmed.push(value!.orderId);
    [after, more] = [page.readRevision!, page.more];
  }
  expect(confirmed.toSorted((one, other) => one - other)).toEqual(
    orderIds.toSorted((one, other) => one - other),
  );
  expect(await client.shop.products.find('mug')).toMatchObject({
    reserved: 0,
    sold: ROUNDS * ORDERS_PER_ROUND,
  });
});
