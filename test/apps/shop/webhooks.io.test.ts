/** A payment provider's reports reach the shop twice, late and shuffled, through the handler that the guide describes. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { movementsOf } from '../../../src/apps/shop/csv/format-orders.ts';
import { heldMinor, unsettledAmounts } from '../../../src/core/machine/features/shop/money.ts';
import type { Order } from '../../../src/core/machine/features/shop/shop-types.ts';
import { cases } from '../../support/cases.ts';
import { until } from '../../support/until.ts';
import { importFulfilment } from '../../system/manual/shipping-project.ts';
import { providerHistories, type Report, TOTAL_MINOR, UNIT_MINOR } from './provider-histories.ts';
import { type Reply, SERVICE_KEY, TestShop } from './shop-fixture.ts';

const history = fc.constantFrom('open', 'cancelled', 'shipped').chain((fate) =>
  providerHistories(fate === 'shipped').chain(({ reports, balances }) =>
    fc.record({
      fate: fc.constant(fate),
      balances: fc.constant(balances),
      steps: fc.subarray([...reports]).chain((again) => {
        const steps = [...reports, ...again, ...(fate === 'cancelled' ? (['cancel'] as const) : [])];
        return fc.shuffledSubarray(steps, { minLength: steps.length });
      }),
      // A duplicate that is more than a day late finds its idempotency key expired.
      areKeysExpired: fc.boolean(),
    }),
  ),
);

function post(shop: TestShop, orderId: number, report: Report, key = ''): Promise<Reply> {
  const { of, amountMinor, state, authorisation, units = 0, dispute, second = 0 } = report;
  const reference = `${orderId}-${report.reference}`;
  const fields =
    of === 'payment'
      ? { provider: 'card', state, authorisation: authorisation && `${orderId}-${authorisation}` }
      : {
          pending: state === 'pending',
          failed: state === 'failed',
          dispute,
          restock: units === 0 ? [] : [{ sku: 'mug', quantity: units }],
        };
  return shop.request(`POST /v1/orders/${orderId}/${of}s`, {
    token: SERVICE_KEY,
    headers: { 'idempotency-key': `${reference}-${state}-${second}-${key}` },
    body: {
      reference,
      amount: { amountMinor, currency: 'EUR' },
      occurredAt: new Date(second * 1_000).toISOString(),
      ...fields,
    },
  });
}

test("all amounts of an order end equal to the provider's balances", async () => {
  await using shop = await TestShop.start();
  const { token } = await shop.user('ada');
  await shop.product('mug', 1e6, UNIT_MINOR);
  const body = { lines: [{ sku: 'mug', quantity: TOTAL_MINOR / UNIT_MINOR }] };
  const close = (id: number, verb: string) =>
    shop.request(`POST /v1/orders/${id}/${verb}`, { token: SERVICE_KEY });
  const property = fc.property(history, async ({ fate, balances, steps, areKeysExpired }) => {
    const { id } = (await shop.request('POST /v1/orders?checkout=true', { token, body })).body;
    const firstMinor = fate === 'shipped' ? TOTAL_MINOR : 0;
    if (fate === 'shipped') {
      await post(shop, id, { of: 'payment', reference: 'first', amountMinor: firstMinor, state: 'captured' });
      await close(id, 'confirm');
    }
    // An export after each step books the rows that are new since the last one.
    let booked: readonly string[] = [];
    let bookedMinor = 0;
    for (const [at, step] of steps.entries()) {
      const reply = await (step === 'cancel'
        ? close(id, step)
        : post(shop, id, step, areKeysExpired ? `${at}` : ''));
      expect(reply.status).toBe(200);
      const rows = movementsOf((await shop.client.shop.orders.get(id))!).filter(
        ({ netMinor }) => netMinor !== 0,
      );
      const texts = rows.map(
        ({ row, recordedWallMs, netMinor }) => `${row.reference} ${recordedWallMs} ${netMinor}`,
      );
      expect(texts).toEqual(expect.arrayContaining([...booked]));
      booked = texts;
      bookedMinor = rows.reduce((sum, { netMinor }) => sum + netMinor, 0);
    }
    const order = (await shop.client.shop.orders.get(id))!;
    const unsettled = (wanted: string): number =>
      unsettledAmounts(order).reduce(
        (sum, [kind, amountMinor]) => (kind === wanted ? sum + amountMinor : sum),
        0,
      );
    const balanceMinor = firstMinor + balances.heldMinor;
    const priceMinor = fate === 'cancelled' ? 0 : TOTAL_MINOR - UNIT_MINOR * balances.returnedUnits;
    expect({
      held: heldMinor(order),
      booked: bookedMinor,
      due: order.refundDueMinor ?? 0,
      open: unsettled('authorised'),
      returned: order.lines![0]!.returned ?? 0,
    }).toEqual({
      held: balanceMinor,
      booked: balanceMinor,
      due: Math.max(0, balanceMinor - priceMinor),
      open: balances.openMinor,
      returned: balances.returnedUnits,
    });
    // Only a later refund of the same amount closes a failure.
    const failures = order.unplaced ?? [];
    if (!balances.hasFailedGoodwill) expect(failures).toEqual([]);
    else if (failures.length === 0) {
      const amounts = order.refunds!.map(({ amountMinor }) => amountMinor);
      expect(new Set(amounts).size).toBeLessThan(amounts.length);
    }
    if (fate !== 'open') expect(unsettled('unpaid')).toBe(Math.max(0, -balanceMinor));
    // If the total was captured but is no longer held, the state depends on the order of the reports.
    else if (balanceMinor >= TOTAL_MINOR) expect(order.state).toBe('paid');
    else if (balances.capturedMinor < TOTAL_MINOR) expect(order.state).toBe('created');
  });
  await fc.assert(property, { numRuns: cases(60) });
});

const isHeldBack = (order: Order) => heldMinor(order) <= 0 || order.unplaced !== undefined;

test("the guide's worker ships every paid order, unless it is fully refunded or has an unplaced report", async () => {
  await using shop = await TestShop.start();
  const { token } = await shop.user('ada');
  await shop.product('mug', 1e6, UNIT_MINOR);
  const body = { lines: [{ sku: 'mug', quantity: TOTAL_MINOR / UNIT_MINOR }] };
  const [{ orders }, queue] = [shop.client.shop, shop.client.queue('ship')];
  const booked: Order[] = [];
  const book = async (order: Order) => String(booked.push(order));
  await (
    await importFulfilment()
  )(shop.client, book, () => expect.unreachable());
  const runWorker = async (id: number): Promise<Order> => {
    await queue.resume();
    await until('an empty queue', async () =>
      Object.values(await queue.counts()).every((count) => count === 0),
    );
    await queue.pause();
    const order = (await orders.get(id))!;
    if (order.state === 'paid') expect(order).toSatisfy(isHeldBack);
    expect(booked.filter(isHeldBack)).toEqual([]);
    expect(booked.filter(({ orderId }) => orderId === id)).toHaveLength(Number(order.state === 'confirmed'));
    return order;
  };
  // The worker is slow, so that refunds overtake it.
  const reports = providerHistories(false).chain(({ reports: all }) =>
    fc.tuple(
      fc.oneof(fc.constant(all), fc.shuffledSubarray([...all], { minLength: all.length })),
      fc.nat(all.length),
    ),
  );
  const refund = { of: 'refund', reference: 'r', amountMinor: TOTAL_MINOR } as const;
  const bounced: Report[] = [
    { of: 'payment', reference: 'p', amountMinor: TOTAL_MINOR, state: 'captured' },
    { ...refund, state: 'done', second: 1 },
    { ...refund, state: 'failed', second: 2 },
  ];
  await queue.pause();
  const property = fc.property(reports, async ([steps, workerFrom]) => {
    const { id } = (await shop.request('POST /v1/orders?checkout=true', { token, body })).body;
    for (const [at, step] of steps.entries()) {
      expect((await post(shop, id, step)).status).toBe(200);
      if (at >= workerFrom) await runWorker(id);
    }
    await runWorker(id);
    await orders.writeOff(id);
    expect((await runWorker(id)).unplaced).toBeUndefined();
  });
  await fc.assert(property, { numRuns: cases(30), examples: [[[bounced, 1]]] });
});

test('a failed refund needs its reference, and a refund without one can fail after it was done', async () => {
  await using shop = await TestShop.start();
  const { token } = await shop.user('ada');
  await shop.product('mug', 1, TOTAL_MINOR);
  const lines = [{ sku: 'mug', quantity: 1 }];
  const { id } = (await shop.request('POST /v1/orders?checkout=true', { token, body: { lines } })).body;
  await post(shop, id, {
    of: 'payment',
    reference: 'c',
    authorisation: 'p',
    amountMinor: 100,
    state: 'captured',
  });
  const amount = { amountMinor: 30, currency: 'EUR' };
  const refund = (fields: object, key: string) =>
    shop.request(`POST /v1/orders/${id}/refunds`, {
      token: SERVICE_KEY,
      headers: { 'idempotency-key': key },
      body: { amount, ...fields },
    });
  expect((await refund({}, 'a')).body).toMatchObject({
    payments: [{ authorisation: `${id}-p` }],
    refunds: [{ state: 'done', credit: amount }],
  });
  expect(await refund({ failed: true }, 'b')).toMatchObject({
    status: 400,
    body: { detail: expect.stringContaining('needs its reference') },
  });
  const { body } = await shop.request(`PATCH /v1/orders/${id}/refunds/1`, {
    token: SERVICE_KEY,
    body: { state: 'failed' },
  });
  expect(body.refunds).toEqual([{ id: 1, amount, state: 'failed', recordedAt: expect.any(String) }]);
});
