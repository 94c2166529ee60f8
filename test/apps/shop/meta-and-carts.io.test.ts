import { afterAll, beforeAll, expect, test } from 'vitest';
import { EventReader } from './event-reader.ts';
import { SERVICE_KEY, TestShop } from './shop-fixture.ts';

const meta = { note: 'only for staff' };
let shop: TestShop;
const staff = (line: string, body?: unknown) => shop.request(line, { token: SERVICE_KEY, body });

beforeAll(async () => {
  shop = await TestShop.start();
  await shop.product('mug');
});

afterAll(async () => {
  expect(shop.bugs).toEqual([]);
  await shop[Symbol.asyncDispose]();
});

test('concurrent requests get one cart, which is that of the caller', async () => {
  const [ada, bob] = [await shop.user('ada'), await shop.user('bob')];
  const cartOf = (token: string, body?: object) => shop.request('POST /v1/orders/cart', { token, body });
  const [first, second] = await Promise.all([cartOf(ada.token), cartOf(ada.token)]);
  expect(first).toMatchObject({ status: 200, body: { userId: ada.id, state: 'cart' } });
  expect(second.body).toEqual(first.body);
  expect((await cartOf(SERVICE_KEY, { userId: ada.id })).body).toEqual(first.body);
  expect(await cartOf(bob.token, { userId: ada.id })).toMatchObject({ status: 403 });
});

test('only staff write or read meta, also in events', async () => {
  const { id, token } = await shop.user('eve');
  const customer = (line: string, body?: unknown) => shop.request(line, { token, body });
  const [own, all] = [await EventReader.open(shop, token), await EventReader.open(shop, SERVICE_KEY)];
  const product = await staff('POST /v1/products', {
    sku: 'cup',
    name: 'Cup',
    price: { amountMinor: 1, currency: 'EUR' },
    stock: 1,
    meta,
  });
  const cart = await staff('POST /v1/orders', { userId: id, lines: [{ sku: 'cup', quantity: 1 }], meta });
  const user = await staff(`PUT /v1/users/${id}/meta`, { meta });
  expect([product.body.meta, cart.body.meta, user.body.meta]).toEqual([meta, meta, meta]);
  const order = `/v1/orders/${cart.body.id}`;
  for (const line of [
    `PUT ${order}/meta`,
    `POST ${order}/checkout`,
    'POST /v1/orders',
    `PUT /v1/users/${id}/meta`,
    `PATCH /v1/products/${product.body.id}`,
  ])
    expect([line, (await customer(line, { meta })).status]).toEqual([line, 403]);
  expect((await customer('PATCH /v1/users/me', { meta })).text).toContain('/meta');
  const reads = [
    `/v1/products/${product.body.id}`,
    '/v1/products',
    order,
    '/v1/orders?state=cart',
    `/v1/users/${id}`,
  ];
  for (const path of reads) expect((await staff(`GET ${path}`)).text).toContain(meta.note);
  const replies = [
    ...(await Promise.all([...reads, '/v1/users/me'].map((path) => customer(`GET ${path}`)))),
    await customer('POST /v1/orders/cart'),
    await customer('PATCH /v1/users/me', { displayName: 'Eve' }),
    await customer('POST /v1/sessions', { name: 'eve', password: 'password of eve' }),
    await customer(`POST ${order}/checkout`, {}),
  ];
  expect(replies.filter(({ status, text }) => status > 201 || text.includes(meta.note))).toEqual([]);
  await Promise.all([own.next('order-created'), all.next('order-created')]);
  for (const kind of ['product-added', 'user-updated', 'order-created']) {
    expect((await all.next(kind)).data.value.meta).toEqual(meta);
    expect((await own.next(kind)).data.value).not.toHaveProperty('meta');
  }
  own.leave();
  all.leave();
  expect((await staff(`PUT ${order}/meta`, { meta: {} })).body).not.toHaveProperty('meta');
  const large = await staff(`PUT ${order}/meta`, { meta: { text: 'x'.repeat(4_096) } });
  expect([large.status, large.body.detail]).toEqual([400, expect.stringContaining('of at most 4096')]);
});

test('a fully refunded order is confirmed only by force', async () => {
  const { id: userId } = await shop.user('ian');
  const { body } = await staff('POST /v1/orders?checkout=true', {
    userId,
    lines: [{ sku: 'mug', quantity: 1 }],
  });
  await shop.client.shop.orders.pay(body.id);
  await shop.client.shop.orders.refund(body.id, { amountMinor: 500 });
  expect(await staff(`POST /v1/orders/${body.id}/confirm`)).toMatchObject({
    status: 409,
    body: { code: 'fully-refunded' },
  });
  expect(await staff(`POST /v1/orders/${body.id}/confirm?force=true`)).toMatchObject({
    body: { state: 'confirmed' },
  });
});

test('a different login with a used idempotency key gets key-reused', async () => {
  await shop.user('joe');
  const logIn = (label: string) =>
    shop.request('POST /v1/sessions', {
      body: { name: 'joe', password: 'password of joe', label },
      headers: { 'idempotency-key': 'k' },
    });
  expect(await logIn('phone')).toMatchObject({ status: 201 });
  expect(await logIn('laptop')).toMatchObject({ status: 422, body: { code: 'key-reused' } });
});
