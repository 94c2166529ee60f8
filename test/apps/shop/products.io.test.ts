import { afterAll, beforeAll, expect, test } from 'vitest';
import { SERVICE_KEY, TestShop } from './shop-fixture.ts';

let shop: TestShop;

beforeAll(async () => {
  shop = await TestShop.start();
});

afterAll(async () => {
  expect(shop.bugs).toEqual([]);
  await shop[Symbol.asyncDispose]();
});

const PRICE = { amountMinor: 1250, currency: 'EUR' };
const token = SERVICE_KEY;

test('staff can add, change and delete a product, and everyone can read it', async () => {
  const staff = await shop.user('ada', 'staff');
  const body = { sku: 'mug-1', name: 'Blaue Tasse', price: PRICE, stock: 40 };
  const added = await shop.request('POST /v1/products', { token: staff.token, body });
  expect(added).toMatchObject({
    status: 201,
    body: { ...body, description: '', active: true, reserved: 0, sold: 0 },
  });
  const path = added.headers.get('location') ?? '';
  expect(path).toBe(`/v1/products/${added.body.id}`);
  const read = await shop.request(`GET ${path}`);
  expect(read).toMatchObject({ status: 200, body });
  expect(read.body).not.toHaveProperty('sold');
  const change = { token, body: { price: { ...PRICE, amountMinor: 999 }, active: false } };
  expect(await shop.request(`PATCH ${path}`, change)).toMatchObject({
    body: { price: { amountMinor: 999 }, active: false },
  });
  const old = { ...change, headers: { 'if-match': read.headers.get('etag') ?? '' } };
  expect(await shop.request(`PATCH ${path}`, old)).toMatchObject({ status: 412 });
  expect(await shop.request(`DELETE ${path}`, { token })).toMatchObject({ status: 204 });
  expect(await shop.request(`GET ${path}`)).toMatchObject({ status: 404, body: { code: 'unknown-product' } });
});

test('the audit log names the employee, and not only the shop', async () => {
  const eva = await shop.user('eva', 'staff');
  const path = `/v1/products/${await shop.product('changed-by-eva')}`;
  await shop.client.auth.setMode('observe');
  await shop.request(`PATCH ${path}`, { token: eva.token, body: { name: 'Mug' } });
  const noted = await fetch(`http://${shop.cluster.address(1)}/audit?user=eva`);
  expect(await noted.json()).toMatchObject({
    user: 'anonymous',
    actor: 'eva',
    command: 'shop update-product',
  });
});

test('every change of a product honors If-Match, including lists and weak ETags', async () => {
  const path = `/v1/products/${await shop.product('matched', 5)}`;
  const tag = async (): Promise<string> => (await shop.request(`GET ${path}`)).headers.get('etag') ?? '';
  const old = await tag();
  await shop.request(`PATCH ${path}`, { token, body: { name: 'Changed by a colleague' } });
  const changes = [
    [`PATCH ${path}`, { name: 'Mine' }],
    [`POST ${path}/stock`, { change: 1 }],
    [`DELETE ${path}`, undefined],
  ] as const;
  for (const [what, body] of changes) {
    const ask = async (headers: Readonly<Record<string, string>>): Promise<number> =>
      (await shop.request(what, { token, body, headers })).status;
    for (const wrong of [old, `W/${old}`, `"another", ${old}`, '"another"'])
      expect([what, wrong, await ask({ 'if-match': wrong })]).toEqual([what, wrong, 412]);
    for (const excluded of ['*', `${old}, W/${await tag()}`])
      expect([what, excluded, await ask({ 'if-none-match': excluded })]).toEqual([what, excluded, 412]);
    expect(await ask({ 'if-match': 'no tag' })).toBe(400);
    const right = `${old}, W/${(await tag()).replace(/"$/, '-gzip"')}`;
    expect([what, await ask({ 'if-match': right })]).toEqual([what, what.startsWith('DELETE') ? 204 : 200]);
  }
  expect(await shop.request(`DELETE ${path}`, { token, headers: { 'if-match': '*' } })).toMatchObject({
    status: 404,
  });
});

test('a conditional GET of an unchanged product gets 304', async () => {
  const path = `/v1/products/${await shop.product('cached', 5)}`;
  const first = (await shop.request(`GET ${path}`)).headers.get('etag') ?? '';
  const read = async (headers: Readonly<Record<string, string>>): Promise<number> =>
    (await shop.request(`GET ${path}`, { headers })).status;
  expect(await read({ 'if-none-match': `"1", W/${first}` })).toBe(304);
  expect(await read({ 'if-match': first })).toBe(200);
  await shop.request(`POST ${path}/stock`, { token, body: { change: 1 } });
  expect(await read({ 'if-none-match': first })).toBe(200);
  expect(await read({ 'if-match': first })).toBe(412);
});

test('customers and anonymous clients cannot change products', async () => {
  const customer = await shop.user('grace');
  const id = await shop.product('fixed');
  const body = { name: 'Cup', price: PRICE, stock: 1 };
  expect(await shop.request('POST /v1/products', { body })).toMatchObject({ status: 401 });
  expect(await shop.request('POST /v1/products', { body, token: customer.token })).toMatchObject({
    status: 403,
  });
  const stock = { body: { change: 1 }, token: customer.token };
  expect(await shop.request(`POST /v1/products/${id}/stock`, stock)).toMatchObject({ status: 403 });
});

test('a change of stock applies once for each idempotency key, and never goes below zero', async () => {
  const path = `/v1/products/${await shop.product('stocked', 5)}/stock`;
  const more = {
    token,
    body: { change: 3, reason: 'delivery' },
    headers: { 'idempotency-key': 'delivery-1' },
  };
  expect(await shop.request(`POST ${path}`, more)).toMatchObject({ body: { stock: 8 } });
  expect(await shop.request(`POST ${path}`, more)).toMatchObject({ body: { stock: 8 } });
  const other = { ...more, body: { change: 4 } };
  expect(await shop.request(`POST ${path}`, other)).toMatchObject({
    status: 422,
    body: { code: 'key-reused' },
  });
  const less = { token, body: { change: -9 } };
  expect(await shop.request(`POST ${path}`, less)).toMatchObject({
    status: 409,
    body: { code: 'out-of-stock' },
  });
});

/** Returns the validation errors for a price. */
async function errorsFor(price: unknown): Promise<unknown> {
  const body = { name: 'Cup', price, stock: 1 };
  const reply = await shop.request('POST /v1/products', { token, body });
  expect(reply.status).toBe(400);
  return reply.body.errors;
}

function at(pointer: string): readonly unknown[] {
  return [expect.objectContaining({ in: 'body', pointer })];
}

test('a price is rejected if it is a string, a fraction, negative or in another currency', async () => {
  expect(await errorsFor('12.50')).toEqual(at('/price'));
  expect(await errorsFor(1250)).toEqual(at('/price'));
  expect(await errorsFor({ ...PRICE, amountMinor: '1250' })).toEqual(at('/price/amountMinor'));
  expect(await errorsFor({ ...PRICE, amountMinor: 12.5 })).toEqual(at('/price/amountMinor'));
  expect(await errorsFor({ ...PRICE, amountMinor: -1 })).toEqual(at('/price/amountMinor'));
  expect(await errorsFor({ ...PRICE, amountMinor: 1e30 })).toEqual(at('/price/amountMinor'));
  expect(await errorsFor({ ...PRICE, currency: 'USD' })).toEqual(at('/price/currency'));
  expect(await errorsFor({ amountMinor: 1 })).toEqual(at('/price/currency'));
});

test('a list of products can be read page by page, and searched', async () => {
  for (const sku of ['page-1', 'page-2', 'page-3']) await shop.product(sku);
  const skus: string[] = [];
  let after = '';
  do {
    const { body } = await shop.request(`GET /v1/products?search=product%20page&limit=2${after}`);
    skus.push(...body.items.map(({ sku }: { readonly sku: string }) => sku));
    after = body.next === undefined ? '' : `&after=${body.next}`;
  } while (after !== '');
  expect(skus).toEqual(['page-1', 'page-2', 'page-3']);
  expect((await shop.request('GET /v1/products?sku=PAGE-2')).body.items).toHaveLength(1);
  expect((await shop.request('GET /v1/products?sku=page-2&active=false')).body.items).toEqual([]);
  expect((await shop.request('GET /v1/products?sku=nothing')).body).toEqual({ items: [] });
});

test('invalid, unknown and repeated query parameters are rejected', async () => {
  const pointers = async (query: string): Promise<readonly string[]> => {
    const { status, body } = await shop.request(`GET /v1/products?${query}`);
    expect(status).toBe(400);
    return body.errors.map(
      (error: { readonly in: string; readonly pointer: string }) => error.in + error.pointer,
    );
  };
  expect(await pointers('limit=0')).toEqual(['query/limit']);
  expect(await pointers('limit=ten&active=yes')).toEqual(['query/limit', 'query/active']);
  expect(await pointers('limit=1&limit=2')).toEqual(['query/limit']);
  expect(await pointers('page=2')).toEqual(['query/page']);
  expect(await pointers('__proto__=2')).toEqual(['query/__proto__']);
  expect(await shop.request('GET /v1/products/mug')).toMatchObject({ status: 400 });
});

test('only staff see an inactive product', async () => {
  const body = { sku: 'draft', name: 'Draft', price: PRICE, stock: 1, active: false };
  const { id } = (await shop.request('POST /v1/products', { token, body })).body;
  for (const query of ['?sku=draft', '?search=draft', '?search=draft&active=false', `/${id}`]) {
    expect((await shop.request(`GET /v1/products${query}`)).text).not.toContain('Draft');
    expect((await shop.request(`GET /v1/products${query}`, { token })).text).toContain('Draft');
  }
});
