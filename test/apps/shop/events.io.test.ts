import { afterAll, beforeAll, expect, test } from 'vitest';
import { DrillCluster } from '../../../cluster/drill-cluster.ts';
import { serveShop } from '../../../src/apps/shop/serve-shop.ts';
import { connect } from '../../../src/client/client.ts';
import { requestBackup } from '../../../src/client/cluster/request-backup.ts';
import { until } from '../../support/until.ts';
import { EventReader } from './event-reader.ts';
import { SERVICE_KEY, TestShop, TIMEOUT_MS } from './shop-fixture.ts';

let shop: TestShop;

beforeAll(async () => {
  shop = await TestShop.start({ limits: { eventStreamsMax: 3, heartbeatMs: 200 } });
});

afterAll(async () => {
  expect(shop.bugs).toEqual([]);
  await shop[Symbol.asyncDispose]();
});

async function order(token: string, sku: string): Promise<string> {
  const body = { lines: [{ sku, quantity: 1 }] };
  const { body: placed } = await shop.request('POST /v1/orders?checkout=true', { token, body });
  return `order/${placed.id}`;
}

test('staff see all changes, and customers only those that concern them', async () => {
  const [buyer, other] = [await shop.user('ada'), await shop.user('grace')];
  const product = await shop.product('globe');
  const [staff, customer] = [
    await EventReader.open(shop, SERVICE_KEY),
    await EventReader.open(shop, buyer.token),
  ];
  const foreign = await order(other.token, 'globe');
  const own = await order(buyer.token, 'globe');
  expect((await staff.next('order-created', foreign)).data.value).toMatchObject({ userId: other.id });
  expect((await customer.next('order-created', own)).data.value).toMatchObject({ userId: buyer.id });
  const stock = await customer.next('stock-changed', `product/${product}`);
  expect(stock.data.value).not.toHaveProperty('sold');
  expect(customer.events.filter(({ data }) => data.key === foreign)).toEqual([]);
  await staff.next('order-created', own);
  staff.leave();
  customer.leave();
});

test('a customer learns only that an inactive product is gone', async () => {
  const customer = await EventReader.open(shop, (await shop.user('rosalind')).token);
  const { products } = shop.client.shop;
  await products.add({ name: 'Prototype', priceMinor: 1, stock: 1, active: false });
  const productId = await shop.product('retired');
  await products.update(productId, { name: 'Prototype 2', active: false });
  await customer.next('product-deleted', `product/${productId}`);
  expect(JSON.stringify(customer.events)).not.toContain('Prototype');
  customer.leave();
});

test('a reader that reconnects gets every event after its last one', async () => {
  const { token } = await shop.user('hedy');
  await shop.product('radio');
  const first = await EventReader.open(shop, SERVICE_KEY);
  const seen = await order(token, 'radio');
  await first.next('order-created', seen);
  await first.next('stock-changed');
  const { lastId } = first;
  first.leave();
  const missed = [await order(token, 'radio'), await order(token, 'radio')];
  for (const options of [{ lastId }, { query: `?after=${lastId}` }]) {
    const second = await EventReader.open(shop, SERVICE_KEY, options);
    for (const key of missed) await second.next('order-created', key);
    expect(second.events.map(({ data }) => data.key)).not.toContain(seen);
    // Both events of the order have one revision, so the id comes with the second.
    expect(second.events.slice(0, 2).map(({ event, id }) => [event, id !== undefined])).toEqual([
      ['order-created', false],
      ['stock-changed', true],
    ]);
    second.leave();
  }
});

test('an idle event stream sends the latest revision as a heartbeat', async () => {
  const { token } = await shop.user('alan');
  const reader = await EventReader.open(shop, token);
  await shop.user('unseen');
  const { revision } = await shop.client.machine('shop').query({ kind: 'read-settings' });
  await until('a sign of life', () => Number(reader.lastId) >= revision);
  expect(reader.events).toEqual([]);
  reader.leave();
});

test('a reader that requests a future revision gets a reset event', async () => {
  const reader = await EventReader.open(shop, SERVICE_KEY, { query: '?after=999999999' });
  expect((await reader.next('reset')).data).toEqual({ revision: expect.any(Number) });
  reader.leave();
});

test('a reader that resumes in a restored cluster gets a reset event', async () => {
  const call = { timeoutMs: TIMEOUT_MS, signal: new AbortController().signal };
  const backup = await requestBackup({
    client: shop.client,
    call,
  });
  await using restored = await DrillCluster.start(backup);
  const lost = await shop.client.shop.products.add({ name: 'Lost', priceMinor: 1, stock: 1 });
  await using client = connect(restored.address, { timeoutMs: TIMEOUT_MS });
  const server = await serveShop({ client, signals: false, noticeMs: 1, serviceKey: SERVICE_KEY });
  try {
    const reader = await EventReader.open({ server }, SERVICE_KEY, { lastId: String(lost.revision) });
    expect((await reader.next('reset')).data.revision).toBeGreaterThan(lost.revision);
    reader.leave();
  } finally {
    await server.close();
  }
});

test('a reader gets a reset event after a second restore, which skips few revisions', async () => {
  const call = { timeoutMs: TIMEOUT_MS, signal: new AbortController().signal };
  const restore = async (client: typeof shop.client) =>
    DrillCluster.start(await requestBackup({ client, call }));
  await using first = await restore(shop.client);
  await using parent = connect(first.address, { timeoutMs: TIMEOUT_MS });
  await using second = await restore(parent);
  await using client = connect(second.address, { timeoutMs: TIMEOUT_MS });
  const product = { name: 'Tea', priceMinor: 1, stock: 1 };
  const [lost, kept] = [await parent.shop.products.add(product), await client.shop.products.add(product)];
  const server = await serveShop({ client, signals: false, noticeMs: 1, serviceKey: SERVICE_KEY });
  try {
    for (const [after, event] of [
      [lost.revision, 'reset'],
      [kept.revision - 1, 'product-added'],
    ] as const) {
      const reader = await EventReader.open({ server }, SERVICE_KEY, { lastId: String(after) });
      expect((await until('an event', () => reader.events[0])).event).toBe(event);
      reader.leave();
    }
  } finally {
    await server.close();
  }
});

test("an event stream closes when its user's session is revoked", async () => {
  const { token } = await shop.user('edsger');
  const reader = await EventReader.open(shop, token);
  await shop.request('DELETE /v1/sessions/current', { token });
  await reader.end();
});

test('a stream beyond the limit is rejected until another stream closes', async () => {
  const readers = await until('three free places', async () => {
    const opened = await Promise.allSettled([1, 2, 3].map(() => EventReader.open(shop, SERVICE_KEY)));
    const values = opened.flatMap((each) => (each.status === 'fulfilled' ? [each.value] : []));
    if (values.length === 3) return values;
    for (const each of values) each.leave();
    return undefined;
  });
  expect(await shop.request('GET /v1/events', { token: SERVICE_KEY })).toMatchObject({
    status: 503,
    body: { code: 'too-many-streams' },
  });
  readers[0]?.leave();
  const fourth = await until('a free place', () =>
    EventReader.open(shop, SERVICE_KEY).catch(() => undefined),
  );
  for (const each of [...readers, fourth]) each.leave();
});

test('closing the server closes its event streams, and lets the process exit', async () => {
  const own = await TestShop.start();
  const reader = await EventReader.open(own, SERVICE_KEY);
  await own[Symbol.asyncDispose]();
  await reader.end();
});
