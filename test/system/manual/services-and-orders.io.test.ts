/** Runs the guide "Services and orders", and the README's sample of it. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { startNode } from '../../cli/run-cli.ts';
import { clientOf } from '../../client/fixture.ts';
import { openShop } from '../../client/shop-fixture.ts';
import { GuardedCluster, tokenOf } from '../../node/guarded-cluster.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { freePorts } from '../../support/free-ports.ts';
import { until } from '../../support/until.ts';
import { codeBlocks, SERVICES_AND_ORDERS } from './pages.ts';
import { shellIn } from './shell-in.ts';
import { importFulfilment, startCarrier, writeShippingProject } from './shipping-project.ts';

test('the storefront sells and the worker ships, each with its least privileges', async () => {
  await using guarded = await GuardedCluster.start(1, {});
  const [cwd, endpoints] = [writeShippingProject(), [guarded.cluster.address(1)]];
  await shellIn(cwd, { KVORUM_ENDPOINTS: endpoints.join(), KVORUM_TOKEN: tokenOf('root') })(
    SERVICES_AND_ORDERS,
    'role add',
  );
  const root = clientOf(endpoints, { token: tokenOf('root') });
  const { users, orders } = root.shop;
  await users.update((await openShop(root)).userId, { password: 'secret' });
  const { token } = (await users.startSession({ name: 'ada', password: 'secret' }))!;
  const keys: unknown[] = [];
  const carrier = await startCarrier(({ headers }) => keys.push(headers['idempotency-key']));
  const [port] = await freePorts(1);
  const source = codeBlocks(SERVICES_AND_ORDERS).find(({ file }) => file === 'storefront.ts')!.text;
  writeFileSync(join(cwd, 'storefront.ts'), source.replace('listen(0)', `listen(${port}, '127.0.0.1')`));
  const programs = [
    startNode(['storefront.ts'], { cwd, endpoints, env: { KVORUM_TOKEN_FILE: 'storefront.token' } }),
    startNode(['worker.ts'], {
      cwd,
      endpoints,
      env: { KVORUM_TOKEN_FILE: 'fulfilment.token', CARRIER_URL: `http://127.0.0.1:${carrier}` },
    }),
  ];
  await until('the storefront', async () => (await root.registry.lookup('storefront')).length > 0);
  await until('the subscription', async () => (await root.shop.subscriptions()).length > 0);
  const post = async (path: string, bearer = token) =>
    (
      await fetch(`http://127.0.0.1:${port}${path}`, {
        method: 'POST',
        headers: { authorization: `Bearer ${bearer}` },
      })
    ).json() as Promise<{ orderId: number; reason?: string }>;

  const [{ orderId }, second] = await Promise.all([post('/cart/mug'), post('/cart/mug')]);
  expect(second).toEqual({ orderId, state: 'cart', totalMinor: 100 });
  expect(await post('/checkout')).toMatchObject({ orderId, state: 'created' });
  await orders.pay(orderId);
  await until('the confirmation', async () => (await orders.get(orderId))?.state === 'confirmed');
  expect(keys).toEqual([`order-${orderId}-1`]);
  expect(await post('/checkout', 'unknown')).toEqual({ reason: 'login-needed' });
  await root.kv.put('flags/checkout', 'off');
  await until('the flag', async () => (await post('/checkout')).reason === 'checkout-closed');
  expect(programs.map((program) => program.stderr())).toEqual(['', '']);
});

test("the guide's test of a crashed worker passes", async () => {
  const { status, stdout } = await startNode(['--test', '--test-reporter=tap', 'fulfilment.test.ts'], {
    cwd: writeShippingProject(),
  }).ended;
  expect({ status, stdout }).toEqual({ status: 0, stdout: expect.stringContaining('# pass 1') });
});

test('one parcel goes to the confirmed address, whatever happens while the carrier is called', async () => {
  captureWarnings();
  const startFulfilment = await importFulfilment();
  const disturbance = fc.record({
    city: fc.constantFrom(undefined, 'Berlin', 'Hamburg', 'Bonn'),
    isRefundedInPart: fc.boolean(),
    isResponseLost: fc.boolean(),
  });
  const property = fc.property(fc.array(disturbance, { maxLength: 6 }), async (given) => {
    await using store = memoryStore({ time: 'virtual' });
    const { orders } = store.shop;
    const orderId = await (
      await openShop(store)
    ).place({ address: { city: 'Berlin' }, meta: { gift: true } });
    await orders.pay(orderId);
    const disturbances = [...given];
    const cities = new Set(['Berlin']);
    /** The city of each key's parcel; undefined once the key is void. */
    const parcels = new Map<string, string | undefined>();
    const disturb = async (): Promise<void> => {
      const { city, isRefundedInPart, isResponseLost } = disturbances.shift() ?? {};
      if (city !== undefined) await orders.changeAddress(orderId, { city }).then(() => cities.add(city));
      if (isRefundedInPart) await orders.refund(orderId, { amountMinor: 1 });
      if (isResponseLost) throw new Error('the response was lost');
    };
    await startFulfilment(
      store,
      ({ address }, key) => (parcels.getOrInsert(key, address?.['city']), disturb().then(() => key)),
      (key) => (parcels.set(key, undefined), disturb()),
    );
    await store.runAllJobs();
    const { state, address, meta } = (await orders.get(orderId))!;
    expect([state, meta?.['gift']]).toEqual(['confirmed', true]);
    expect([...parcels].filter(([, city]) => city !== undefined)).toEqual([
      [meta?.['tracking'], address?.['city']],
    ]);
    if (cities.size === 1) expect(parcels.size).toBe(1);
  });
  await fc.assert(property, { numRuns: 30 });
});

test("the README's sample has at most 15 lines, and ships an order through the registry", async () => {
  await using cluster = await InProcessCluster.start(1);
  const [cwd, endpoints] = [writeShippingProject(), [cluster.address(1)]];
  const { text } = codeBlocks('README.md').find(({ file }) => file === 'shipping.mjs')!;
  expect(text.trimEnd().split('\n').length).toBeLessThanOrEqual(15);
  writeFileSync(join(cwd, 'shipping.mjs'), text);
  const client = clientOf(endpoints);
  const bookings: string[] = [];
  const port = await startCarrier(({ method, url }) => bookings.push(`${method} ${url}`));
  await client.registry.registerOnce({
    service: 'carrier',
    id: '1',
    address: '127.0.0.1',
    port,
    ttlMs: 600_000,
  });
  const orderId = await (await openShop(client)).place();
  startNode(['shipping.mjs'], { cwd, endpoints });
  await until('the subscription', async () => (await client.shop.subscriptions()).length > 0);
  await client.shop.orders.pay(orderId);
  await until('the confirmation', async () => (await client.shop.orders.get(orderId))?.state === 'confirmed');
  expect(bookings).toEqual([`PUT /parcels/${orderId}`]);
});
