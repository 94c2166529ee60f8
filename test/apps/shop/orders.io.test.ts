import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Reply, SERVICE_KEY, TestShop } from './shop-fixture.ts';

let shop: TestShop;

beforeAll(async () => {
  shop = await TestShop.start();
});

afterAll(async () => {
  expect(shop.bugs).toEqual([]);
  await shop[Symbol.asyncDispose]();
});

function euros(amountMinor: number) {
  return { amountMinor, currency: 'EUR' };
}

/** Records a payment with the service key. */
function pay(orderId: number, amountMinor: number, reference: string, key = reference): Promise<Reply> {
  const body = { provider: 'card', reference, amount: euros(amountMinor), state: 'captured' };
  return shop.request(`POST /v1/orders/${orderId}/payments`, {
    token: SERVICE_KEY,
    body,
    headers: { 'idempotency-key': key },
  });
}

test('a cart can be filled, checked out, paid, confirmed and partly refunded', async () => {
  const { id: userId, token } = await shop.user('ada');
  await shop.product('cup', 5, 300);
  const plate = await shop.product('plate', 5, 700);
  const opened = await shop.request('POST /v1/orders', {
    token,
    body: { lines: [{ sku: 'cup', quantity: 1 }] },
  });
  expect(opened).toMatchObject({ status: 201, body: { userId, state: 'cart', total: euros(300) } });
  const path = opened.headers.get('location') ?? '';
  await shop.request(`PUT ${path}/lines/CUP`, { token, body: { quantity: 2 } });
  const filled = await shop.request(`PUT ${path}/lines/${plate}?by=productId`, {
    token,
    body: { quantity: 1 },
  });
  expect(filled.body.total).toEqual(euros(1300));
  expect(await shop.request('GET /v1/orders?state=cart', { token })).toMatchObject({
    body: { items: [{ state: 'cart' }] },
  });
  expect((await shop.request('GET /v1/orders', { token })).body.items).toEqual([]);
  const stale = { token, body: { expectTotal: euros(1200) } };
  expect(await shop.request(`POST ${path}/checkout`, stale)).toMatchObject({
    status: 409,
    body: { code: 'price-changed' },
  });
  const address = { street: 'Große Straße 1', city: 'Łódź' };
  const order = await shop.request(`POST ${path}/checkout`, {
    token,
    body: { address, expectTotal: euros(1300) },
  });
  expect(order).toMatchObject({ status: 200, body: { state: 'created', address, payments: [] } });
  const { id } = order.body;
  expect(await shop.request(`POST ${path}/confirm`, { token: SERVICE_KEY })).toMatchObject({
    body: { code: 'not-paid' },
  });
  expect(await pay(id, 1300, 'first')).toMatchObject({ status: 200, body: { state: 'paid' } });
  expect(await shop.request(`POST ${path}/confirm`, { token: SERVICE_KEY })).toMatchObject({
    body: { state: 'confirmed' },
  });
  const refund = { amount: euros(300), restock: [{ sku: 'cup', quantity: 1 }], pending: true };
  const headers = { 'idempotency-key': 'refund' };
  const refunded = await shop.request(`POST ${path}/refunds`, { token: SERVICE_KEY, body: refund, headers });
  expect(refunded.body).toMatchObject({
    refunds: [{ id: 1, state: 'pending' }],
    lines: [{ returned: 1 }, {}],
  });
  const settled = { token: SERVICE_KEY, body: { state: 'done' } };
  expect(await shop.request(`PATCH ${path}/refunds/1`, settled)).toMatchObject({
    body: { refunds: [{ state: 'done' }] },
  });
});

test('an order can be placed without a JSON tool, and only once for each idempotency key', async () => {
  const { token } = await shop.user('grace');
  await shop.product('lamp', 3, 4900);
  const headers = { accept: 'text/plain', 'idempotency-key': 'basket' };
  const body = { lines: [{ sku: 'lamp', quantity: 2 }] };
  const first = await shop.request('POST /v1/orders?checkout=true', { token, body, headers });
  const again = await shop.request('POST /v1/orders?checkout=true', { token, body, headers });
  expect(first.text).toMatch(/^\d+\n$/);
  expect(again.text).toBe(first.text);
  const other = { lines: [{ sku: 'lamp', quantity: 1 }] };
  expect(await shop.request('POST /v1/orders?checkout=true', { token, body: other, headers })).toMatchObject({
    status: 422,
  });
  // Each user has separate idempotency keys.
  const second = await shop.user('hedy');
  const own = await shop.request('POST /v1/orders?checkout=true', {
    token: second.token,
    body: other,
    headers,
  });
  expect(own.status).toBe(201);
  expect(own.text).not.toBe(first.text);
  const short = await shop.request('POST /v1/orders?checkout=true', { token, body: other });
  expect(short).toMatchObject({
    status: 409,
    body: { code: 'out-of-stock', short: [{ sku: 'lamp', stock: 0 }] },
  });
});

test('a rejected order lists every line that cannot be sold', async () => {
  const { token } = await shop.user('annie');
  await shop.product('in-stock');
  await shop.product('too-few', 1);
  const productId = await shop.product('recalled');
  await shop.client.shop.products.update(productId, { active: false });
  const order = (...skus: readonly string[]): Promise<Reply> =>
    shop.request('POST /v1/orders?checkout=true', {
      token,
      body: { lines: [...skus.map((sku) => ({ sku, quantity: 2 })), { productId, quantity: 1 }] },
    });
  expect(await order('in-stock', 'nowhere', 'too-few')).toMatchObject({
    status: 404,
    body: {
      code: 'unknown-product',
      lines: [
        { sku: 'nowhere', reason: 'unknown-product' },
        { sku: 'too-few', reason: 'out-of-stock', stock: 1 },
        { productId, reason: 'not-on-sale' },
      ],
    },
  });
  const short = await shop.request('POST /v1/orders?checkout=true', {
    token,
    body: { lines: [{ sku: 'too-few', quantity: 2 }] },
  });
  expect(short.body).toMatchObject({ code: 'out-of-stock', lines: [{ sku: 'too-few', stock: 1 }] });
});

test("a customer gets 404 for another customer's order", async () => {
  const [owner, other] = [await shop.user('alan'), await shop.user('bertrand')];
  await shop.product('pen');
  const body = { lines: [{ sku: 'pen', quantity: 1 }] };
  const order = await shop.request('POST /v1/orders', { token: owner.token, body });
  const path = `/v1/orders/${order.body.id}`;
  const { token } = other;
  for (const reply of [
    await shop.request(`GET ${path}`, { token }),
    await shop.request(`PUT ${path}/lines/pen`, { token, body: { quantity: 9 } }),
    await shop.request(`DELETE ${path}/lines/pen`, { token }),
    await shop.request(`POST ${path}/checkout`, { token }),
    await shop.request(`POST ${path}/cancel`, { token }),
  ])
    expect(reply).toMatchObject({ status: 404, body: { code: 'unknown-order' } });
  expect(await shop.request(`GET /v1/orders?userId=${owner.id}`, { token })).toMatchObject({ status: 404 });
  expect(await shop.request('POST /v1/orders', { token, body: { ...body, userId: owner.id } })).toMatchObject(
    {
      status: 403,
    },
  );
  expect(await shop.request(`GET ${path}`)).toMatchObject({ status: 401 });
  expect(await shop.request(`POST ${path}/cancel`, { token: owner.token })).toMatchObject({ status: 200 });
});

test('customers cannot record payments, refund, confirm, or set the shipping costs', async () => {
  const { token } = await shop.user('katherine');
  await shop.product('ruler', 10, 100);
  const body = { lines: [{ sku: 'ruler', quantity: 1 }] };
  const { body: order } = await shop.request('POST /v1/orders?checkout=true', { token, body });
  const path = `/v1/orders/${order.id}`;
  const headers = { 'idempotency-key': 'mine' };
  const payment = { provider: 'card', reference: 'r', amount: euros(100), state: 'captured' };
  expect(await shop.request(`POST ${path}/payments`, { token, body: payment, headers })).toMatchObject({
    status: 403,
  });
  expect(
    await shop.request(`POST ${path}/refunds`, { token, body: { amount: euros(1) }, headers }),
  ).toMatchObject({ status: 403 });
  expect(await shop.request(`POST ${path}/confirm`, { token })).toMatchObject({ status: 403 });
  const free = { ...body, shipping: euros(0) };
  expect(await shop.request('POST /v1/orders?checkout=true', { token, body: free })).toMatchObject({
    status: 403,
  });
});

test('a payment needs an idempotency key, and is recorded once', async () => {
  const { token } = await shop.user('mary');
  await shop.product('book', 10, 1000);
  const body = { lines: [{ sku: 'book', quantity: 1 }] };
  const { body: order } = await shop.request('POST /v1/orders?checkout=true', { token, body });
  const payment = { provider: 'card', reference: 'once', amount: euros(1000), state: 'captured' };
  const path = `POST /v1/orders/${order.id}/payments`;
  expect(await shop.request(path, { token: SERVICE_KEY, body: payment })).toMatchObject({
    status: 400,
    body: { code: 'key-missing' },
  });
  expect(await pay(order.id, 1000, 'once', 'a')).toMatchObject({ body: { state: 'paid' } });
  expect(await pay(order.id, 1000, 'once', 'b')).toMatchObject({ status: 200, body: { payments: [{}] } });
  expect(await pay(order.id, 900, 'once', 'a')).toMatchObject({ status: 422 });
  expect(await pay(order.id, 900, 'once', 'c')).toMatchObject({
    status: 200,
    body: { payments: [{ amount: euros(1000) }], unplaced: [{ of: 'payment', amount: euros(900) }] },
  });
  const text = { ...payment, amount: { amountMinor: '1000', currency: 'EUR' } };
  const headers = { 'idempotency-key': 'd' };
  expect(await shop.request(path, { token: SERVICE_KEY, body: text, headers })).toMatchObject({
    status: 400,
    body: { errors: [{ pointer: '/amount/amountMinor', detail: 'must be an integer' }] },
  });
  expect(await shop.request(`POST /v1/orders/${order.id}/cancel`, { token })).toMatchObject({
    body: { refundDue: euros(1000) },
  });
  const due = await shop.request('GET /v1/orders?refundDue=true', { token: SERVICE_KEY });
  expect(due.body.items).toMatchObject([{ id: order.id }]);
  const unsettled = await shop.request('GET /v1/orders?unsettled=true', { token });
  expect(unsettled.body.items).toMatchObject([{ id: order.id }]);
});

test('staff list the orders of all users by state and time, page by page', async () => {
  const staff = await shop.user('joan', 'staff');
  const customer = await shop.user('radia');
  await shop.product('card', 100, 1);
  const body = { lines: [{ sku: 'card', quantity: 1 }] };
  const ids: number[] = [];
  const days: string[] = [];
  for (let count = 0; count < 3; count++) {
    const { body: order } = await shop.request('POST /v1/orders?checkout=true', {
      token: customer.token,
      body,
    });
    ids.push(order.id);
    days[count === 0 ? 0 : 1] = order.createdAt.slice(0, 10);
  }
  for (const id of ids) await pay(id, 1, `card-${id}`);
  for (const [who, query] of [
    [staff, `state=paid&userId=${customer.id}`],
    [staff, 'state=paid&from=2020-01-01&until=2999-01-01T00:00:00%2B02:00'],
    [customer, 'state=paid'],
    [customer, 'from=2020-01-01T00:00:00+02:00'],
  ] as const) {
    const found: number[] = [];
    let after = '';
    do {
      const { body: page } = await shop.request(`GET /v1/orders?${query}&limit=2${after}`, {
        token: who.token,
      });
      expect(page.items.length).toBeLessThanOrEqual(2);
      found.push(...page.items.map(({ id }: { readonly id: number }) => id));
      after = page.next === undefined ? '' : `&after=${page.next}`;
    } while (after !== '');
    expect(found.slice(-3)).toEqual(ids);
  }
  const never = await shop.request('GET /v1/orders?until=2020-01-01', { token: staff.token });
  expect(never.body).toEqual({ items: [] });
  const [first, last] = days;
  const ofToday = `GET /v1/orders?userId=${customer.id}&from=${first}&until=${last}`;
  expect((await shop.request(ofToday, { token: staff.token })).body.items).toHaveLength(3);
  const newest = await shop.request('GET /v1/orders?newest=true&limit=2', { token: customer.token });
  expect(newest.body.items.map(({ id }: { readonly id: number }) => id)).toEqual(
    ids.toReversed().slice(0, 2),
  );
  for (const wrong of ['from=2026-02-31', 'until=2026-02-31T12:00:00Z', 'until=2026-01-31T25:00:00Z'])
    expect(await shop.request(`GET /v1/orders?${wrong}`, { token: staff.token })).toMatchObject({
      status: 400,
    });
  expect(await shop.request('GET /v1/orders?from=yesterday', { token: staff.token })).toMatchObject({
    status: 400,
  });
  expect(await shop.request('GET /v1/orders?from=2020-13-01', { token: staff.token })).toMatchObject({
    status: 400,
  });
});

test('an application can place an order on behalf of a customer, who then owns it', async () => {
  const { id: userId } = await shop.user('sophie');
  await shop.product('chair', 3, 10_000);
  const body = { lines: [{ sku: 'chair', quantity: 1 }], shipping: euros(500) };
  const path = 'POST /v1/orders?checkout=true';
  expect(await shop.request(path, { token: SERVICE_KEY, body })).toMatchObject({
    status: 400,
    body: { errors: [{ pointer: '/userId' }] },
  });
  expect(await shop.request(path, { token: SERVICE_KEY, body: { ...body, userId } })).toMatchObject({
    status: 201,
    body: { userId, total: euros(10_500), shipping: euros(500) },
  });
  const early = { ...body, userId };
  expect(await shop.request('POST /v1/orders', { token: SERVICE_KEY, body: early })).toMatchObject({
    status: 400,
    body: { errors: [{ pointer: '/shipping' }] },
  });
});

test('a cart is cancelled once, and a retried request gets the first response', async () => {
  const [owner, other] = [await shop.user('vera'), await shop.user('rosalind')];
  const { body } = await shop.request('POST /v1/orders', { token: owner.token });
  const path = `POST /v1/orders/${body.id}/cancel`;
  const headers = { 'idempotency-key': 'cancel' };
  for (let count = 0; count < 2; count++)
    expect(await shop.request(path, { token: owner.token, headers })).toMatchObject({
      body: { state: 'cancelled' },
    });
  expect(await shop.request(path, { token: owner.token })).toMatchObject({ status: 404 });
  expect(await shop.request(path, { token: other.token, headers })).toMatchObject({ status: 404 });
  const later = `POST /v1/orders/${body.id + 1_000_000}/cancel`;
  expect(await shop.request(later, { token: other.token, headers })).toMatchObject({ status: 404 });
});

test('every change of an order honors If-Match, and a retried change gets its first response', async () => {
  const { token } = await shop.user('barbara');
  await shop.product('stool', 9, 1000);
  const opened = await shop.request('POST /v1/orders', {
    token,
    body: { lines: [{ sku: 'stool', quantity: 1 }] },
  });
  const path = `/v1/orders/${opened.body.id}`;
  const payment = { provider: 'card', reference: 'stool', amount: euros(2000), state: 'captured' };
  let old = opened.headers.get('etag') ?? '';
  const { headers } = await shop.request(`PUT ${path}/lines/stool`, { token, body: { quantity: 3 } });
  let now = headers.get('etag') ?? '';
  for (const [what, who, body] of [
    [`PUT ${path}/lines/stool`, token, { quantity: 2 }],
    [`POST ${path}/checkout`, token, {}],
    [`POST ${path}/payments`, SERVICE_KEY, payment],
    [`POST ${path}/confirm`, SERVICE_KEY, {}],
    [`POST ${path}/refunds`, SERVICE_KEY, { amount: euros(5), pending: true }],
    [`PATCH ${path}/refunds/1`, SERVICE_KEY, { state: 'failed' }],
  ] as const) {
    const ask = (tag: string): Promise<Reply> =>
      shop.request(what, {
        token: who,
        body,
        headers: { 'if-match': tag, 'idempotency-key': `${what} ${tag}` },
      });
    expect([what, (await ask(old)).status]).toEqual([what, 412]);
    const done = await ask(now);
    expect([what, done.status]).toEqual([what, 200]);
    if (what.startsWith('POST')) expect((await ask(now)).body).toEqual(done.body);
    old = now;
    now = done.headers.get('etag') ?? '';
  }
  const known = { token, headers: { 'if-none-match': now } };
  expect((await shop.request(`GET ${path}`, known)).status).toBe(304);
});

test('a price change invalidates the ETag of a cart', async () => {
  const { token } = await shop.user('frances');
  const product = await shop.product('vase', 9, 1000);
  const { headers, body } = await shop.request('POST /v1/orders', {
    token,
    body: { lines: [{ sku: 'vase', quantity: 1 }] },
  });
  await shop.client.shop.products.update(product, { priceMinor: 900 });
  const known = { token, headers: { 'if-none-match': headers.get('etag') ?? '' } };
  expect(await shop.request(`GET /v1/orders/${body.id}`, known)).toMatchObject({
    body: { total: euros(900) },
  });
  const old = { token, headers: { 'if-match': '"1"' } };
  for (const what of [`DELETE /v1/orders/${body.id}/lines/vase`, `POST /v1/orders/${body.id}/cancel`])
    expect([what, (await shop.request(what, old)).status]).toEqual([what, 412]);
});

test("an archived order gets 410, which does not reveal whether another user's order exists", async () => {
  const [owner, other] = [await shop.user('archie'), await shop.user('arlene')];
  await shop.product('old', 5, 300);
  const createOrder = async (): Promise<number> => {
    const body = { lines: [{ sku: 'old', quantity: 1 }] };
    return (await shop.request('POST /v1/orders?checkout=true', { token: owner.token, body })).body.id;
  };
  const [first, open, last] = [await createOrder(), await createOrder(), await createOrder()];
  const { orders } = shop.client.shop;
  const cancelled = [await orders.cancel(first), await orders.cancel(last)];
  const file = { fileId: 'f', host: 'db1', path: '/archive/f', sha256: '0'.repeat(64) };
  await orders.archive(
    file,
    cancelled.flatMap((reply) => (reply.kind === 'order' ? [reply.order] : [])),
  );
  const gone = { status: 410, body: { code: 'order-archived' } };
  expect(await shop.request(`GET /v1/orders/${first}`, { token: owner.token })).toMatchObject(gone);
  expect(await pay(last, 300, 'late-for-archived')).toMatchObject(gone);
  expect(await shop.request(`GET /v1/orders/${open}`, { token: other.token })).toMatchObject(gone);
  expect(await shop.request(`GET /v1/orders/${open}`, { token: owner.token })).toMatchObject({ status: 200 });
  expect(await shop.request(`GET /v1/orders/${last + 1_000}`, { token: owner.token })).toMatchObject({
    status: 404,
  });
});

test('only staff set the reservation, only the customer confirms receipt, and a refund shows', async () => {
  const [{ token }, other] = [await shop.user('receiver'), await shop.user('neighbour')];
  await shop.product('parcel', 1, 100);
  const { id } = (
    await shop.request('POST /v1/orders', { token, body: { lines: [{ sku: 'parcel', quantity: 1 }] } })
  ).body;
  const post = async (step: string, as: string, more = {}) =>
    (await shop.request(`POST /v1/orders/${id}/${step}`, { token: as, ...more })).body;
  const body = { reserveMs: 86_400_000 };
  expect(await post('checkout', token, { body })).toMatchObject({ code: 'not-allowed' });
  const { createdAt, expiresAt } = await post('checkout', SERVICE_KEY, { body });
  expect(Date.parse(expiresAt) - Date.parse(createdAt)).toBe(body.reserveMs);
  expect(await post('checkout', token, { body: {} })).toMatchObject({ expiresAt });
  await pay(id, 100, 'parcel');
  expect(await post('receipt', token)).toMatchObject({ code: 'not-confirmed' });
  await post('confirm', SERVICE_KEY);
  expect(await post('receipt', other.token)).toMatchObject({ code: 'unknown-order' });
  expect(await post('receipt', SERVICE_KEY)).toMatchObject({ code: 'not-allowed' });
  const headers = { 'idempotency-key': 'arrived' };
  const received = await post('receipt', token, { headers });
  expect(received).toMatchObject({ state: 'confirmed', receivedAt: expect.any(String) });
  expect(await post('receipt', token, { headers })).toEqual(received);
  expect(await post('receipt', token)).toMatchObject({ code: 'already-received' });
  expect(await post('refunds', SERVICE_KEY, { headers, body: { amount: euros(100) } })).toMatchObject({
    refunded: 'fully',
  });
});
