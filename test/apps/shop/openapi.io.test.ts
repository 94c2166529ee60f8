import { afterAll, beforeAll, expect, test } from 'vitest';
import { PROBLEMS } from '../../../src/apps/shared/problem-codes.ts';
import { serveShop } from '../../../src/apps/shop/serve-shop.ts';
import { undocumentedFields } from '../shared/undocumented-fields.ts';
import { SERVICE_KEY, TestShop } from './shop-fixture.ts';

let shop: TestShop;

beforeAll(async () => {
  shop = await TestShop.start();
});

afterAll(() => shop[Symbol.asyncDispose]());

/** Every route of the shop. The other tests validate its responses against the document. */
const ROUTES = `
POST /v1/users
GET /v1/users
GET /v1/users/me
PATCH /v1/users/me
DELETE /v1/users/me
GET /v1/users/{id}
PATCH /v1/users/{id}
DELETE /v1/users/{id}
POST /v1/users/{id}/password-resets
POST /v1/password-resets
POST /v1/sessions
GET /v1/sessions
DELETE /v1/sessions/current
DELETE /v1/sessions/{id}
GET /v1/products
POST /v1/products
GET /v1/products/{id}
PATCH /v1/products/{id}
DELETE /v1/products/{id}
POST /v1/products/{id}/stock
GET /v1/orders
POST /v1/orders
GET /v1/orders/{id}
PATCH /v1/orders/{id}
PUT /v1/orders/{id}/lines/{product}
DELETE /v1/orders/{id}/lines/{product}
POST /v1/orders/{id}/checkout
POST /v1/orders/{id}/payments
POST /v1/orders/{id}/refunds
PATCH /v1/orders/{id}/refunds/{refundId}
POST /v1/orders/{id}/write-off
POST /v1/orders/{id}/confirm
POST /v1/orders/{id}/cancel
POST /v1/orders/{id}/receipt
POST /v1/orders/cart
PUT /v1/orders/{id}/meta
PUT /v1/users/{id}/meta
GET /v1/events
`;

test('the document has every route, and all its references can be resolved', () => {
  const { document } = shop.document;
  expect(document.openapi).toBe('3.1.0');
  const described = Object.entries(document.paths).flatMap(([path, operations]) =>
    Object.keys(operations).map((method) => `${method.toUpperCase()} ${path}`),
  );
  expect(described.toSorted()).toEqual(ROUTES.trim().split('\n').toSorted());
  const operations = Object.values(document.paths).flatMap((each) => Object.values(each));
  const ids = operations.map((each) => (each as { readonly operationId: string }).operationId);
  expect(new Set(ids).size).toBe(ids.length);
  const references = JSON.stringify(document).matchAll(/"\$ref":"#\/components\/schemas\/(\w+)"/g);
  const { schemas } = document.components as { readonly schemas: object };
  for (const [, name = ''] of references) expect(schemas).toHaveProperty(name);
});

test('the API page shows every route and problem, and loads only its own script', async () => {
  const response = await fetch(`${shop.server.url}/docs`);
  expect(response.headers.get('content-security-policy')).toContain("default-src 'none'");
  const page = await response.text();
  for (const line of ROUTES.trim().split('\n'))
    expect(page).toContain(`data-method="${line.split(' ')[0]}" data-path="${line.split(' ')[1]}"`);
  expect(await undocumentedFields(shop.server.url)).toEqual([]);
  expect(page).toContain('id="out-of-stock"');
  expect(page.match(/<script/g)).toHaveLength(1);
  expect(page).not.toMatch(/(?:src|href)="(?!openapi.json)/);
});

test('the document of a server lists only the resources that it serves', async () => {
  const products = await serveShop({
    client: shop.client,
    services: ['products'],
    signals: false,
    noticeMs: 1,
  });
  expect((await fetch(`${products.url}/v1/products`)).status).toBe(200);
  expect((await fetch(`${products.url}/v1/orders`)).status).toBe(404);
  const { paths } = (await (await fetch(`${products.url}/openapi.json`)).json()) as {
    readonly paths: object;
  };
  expect(Object.keys(paths).every((path) => path.startsWith('/v1/products'))).toBe(true);
  expect(await shop.client.registry.lookup('products')).toHaveLength(2);
  expect(await shop.client.registry.lookup('users')).toHaveLength(1);
  await products.close();
  expect(await shop.client.registry.lookup('products')).toHaveLength(1);
});

test('every problem says what to do next', () => {
  for (const [code, { status, advice }] of Object.entries(PROBLEMS))
    expect([code, status >= 400 && status < 600, /^[A-Z].*\.$/.test(advice)]).toEqual([code, true, true]);
});

test('the document declares int64 for each integer that is not limited to 32 bits', async () => {
  const formats = new Set<string>();
  JSON.parse(await (await fetch(`${shop.server.url}/openapi.json`)).text(), (_, schema) => {
    if (schema?.type === 'integer')
      formats.add(`${schema.maximum < 2 ** 31 ? 'small' : 'large'} ${schema.format}`);
    return schema;
  });
  expect([...formats].toSorted()).toEqual(['large int64', 'small undefined']);
});

test('the document says which routes require an idempotency key, a body or no token', () => {
  const needsKey = {
    post: {
      parameters: expect.arrayContaining([
        expect.objectContaining({ name: 'idempotency-key', required: true }),
      ]),
    },
  };
  expect(shop.document.document.paths).toMatchObject({
    '/v1/orders/{id}/payments': needsKey,
    '/v1/orders/{id}/refunds': needsKey,
    '/v1/users/me': { patch: { requestBody: { required: true } } },
    '/v1/sessions': { post: { security: [] } },
  });
});

const ADA = { name: 'ada', email: 'ada@example.org', password: 'a long password' };

test.each<[string, string, unknown?]>([
  ['body /displayName', 'POST /v1/users', { ...ADA, displayName: '' }],
  ['body /email', 'POST /v1/users', { ...ADA, email: 'a\u200b@example.org' }],
  ['body ', 'POST /v1/users', { ...ADA, displayName: '🙂'.repeat(51) }],
  ['query /name', `GET /v1/users?name=${'a'.repeat(255)}`],
  ['query ', 'GET /v1/products?after=1.5'],
  ['body /userId', 'POST /v1/orders', { userId: 2 ** 53 }],
  ['body /lines/0', 'POST /v1/orders', { lines: [{ quantity: 1 }] }],
  ['body /lines/0', 'POST /v1/orders', { lines: [{ sku: 'a', productId: 1, quantity: 1 }] }],
  ['body /address', 'PATCH /v1/orders/1', { address: { '': 'a' } }],
  ['path /product', 'PUT /v1/orders/1/lines/%C3%A4', { quantity: 1 }],
])('an invalid request has the error "%s"', async (expected, what, body) => {
  const { errors } = (await shop.request(what, { token: SERVICE_KEY, body })).body;
  expect(errors.map((each: Record<string, string>) => `${each['in']} ${each['pointer']}`)).toContain(
    expected,
  );
});
