import { Type } from 'typebox';
import type { CallOptions } from '../../../client/options.ts';
import {
  DESCRIPTION_LENGTH_MAX,
  PRODUCT_NAME_LENGTH_MAX,
  REASON_LENGTH_MAX,
} from '../../../core/machine/features/shop/shop-limits.ts';
import type { Product } from '../../../core/machine/features/shop/shop-types.ts';
import { SUPPLIED_MAX } from '../../../core/machine/framework/limits.ts';
import { Problem } from '../../shared/problem.ts';
import { type RouteResponse, type Route, route } from '../../shared/route.ts';
import type { ShopCaller } from '../callers.ts';
import { conditionalResponse, conditionOf, etagHeader } from '../etags.ts';
import {
  CHANGE_HEADERS,
  ID,
  KEY_HEADER,
  MATCH_HEADERS,
  META,
  PAGE,
  pageOf,
  pageSize,
  PRICE,
  SKU,
  STRICT,
} from '../field-schemas.ts';
import { readCall } from '../read-call.ts';
import { expectAccepted, idempotencyOptions, type ShopDependencies } from '../shop-dependencies.ts';
import { PRODUCT, productBody } from './product-schema.ts';

const NAME = Type.String({ minLength: 1, maxLength: PRODUCT_NAME_LENGTH_MAX });
const DESCRIPTION = Type.String({ maxLength: DESCRIPTION_LENGTH_MAX });
const ACTIVE = Type.Boolean({
  description: 'Whether the product is on sale. Only staff see one that is not',
});

const NEW_PRODUCT = Type.Object(
  {
    sku: Type.Optional(SKU),
    name: NAME,
    description: Type.Optional(DESCRIPTION),
    price: PRICE,
    stock: Type.Integer({ minimum: 0, maximum: SUPPLIED_MAX }),
    active: Type.Optional(ACTIVE),
    meta: Type.Optional(META),
  },
  STRICT,
);

const CHANGE = Type.Object(
  {
    sku: Type.Optional(SKU),
    name: Type.Optional(NAME),
    description: Type.Optional(DESCRIPTION),
    price: Type.Optional(PRICE),
    active: Type.Optional(ACTIVE),
    meta: Type.Optional(META),
  },
  { ...STRICT, minProperties: 1, examples: [{ active: false }] },
);

const STOCK_CHANGE = Type.Object(
  {
    change: Type.Integer({
      minimum: -SUPPLIED_MAX,
      maximum: SUPPLIED_MAX,
      description: 'Units received; if negative, units to write off',
    }),
    reason: Type.Optional(Type.String({ minLength: 1, maxLength: REASON_LENGTH_MAX })),
  },
  STRICT,
);

const QUERY = {
  ...PAGE,
  search: Type.Optional(
    Type.String({
      minLength: 1,
      maxLength: PRODUCT_NAME_LENGTH_MAX,
      description: 'Prefix of the name, case-insensitive',
    }),
  ),
  sku: Type.Optional(SKU),
  active: Type.Optional(ACTIVE),
};

/** Public routes for reading products. */
export function productRoutes(shop: ShopDependencies): readonly Route[] {
  const { client, gates, currency } = shop;
  const { products } = client.shop;
  return [
    route({
      method: 'GET',
      path: '/v1/products',
      summary: 'List products',
      gate: gates.anyone,
      query: QUERY,
      responses: { 200: pageOf(PRODUCT) },
      handle: async ({ query, caller, call }) => {
        const view = { currency: await currency.read(call), isStaff: caller.isStaff };
        const { search, sku, after } = query;
        if (!caller.isStaff && query.active === false) return { status: 200, body: { items: [] } };
        const active = caller.isStaff ? query.active : true;
        if (sku !== undefined) {
          const product = await products.find(sku, readCall(call));
          const isWanted = product !== undefined && matchesQuery(product, search, active);
          return { status: 200, body: { items: isWanted ? [productBody(product, view)] : [] } };
        }
        const found = await products.page({
          ...readCall(call),
          limit: pageSize(query),
          ...(after !== undefined && { after: Number(after) }),
          ...(search !== undefined && { namePrefix: search }),
          ...(active !== undefined && { active }),
        });
        const items = found.products.map((each) => productBody(each, view));
        const last = found.more ? found.products.at(-1) : undefined;
        const next = last === undefined ? {} : { next: String(last.productId) };
        return { status: 200, body: { items, ...next } };
      },
    }),
    route({
      method: 'GET',
      path: '/v1/products/{id}',
      summary: 'Read a product',
      gate: gates.anyone,
      parameters: { id: ID },
      headers: MATCH_HEADERS,
      responses: { 200: PRODUCT, 304: undefined },
      problems: ['unknown-product', 'changed'],
      handle: async ({ path, headers, caller, call }) => {
        const product = await findProduct(shop, path.id, call);
        if (product.active === false && !caller.isStaff) throw unknownProduct(path.id);
        return conditionalResponse(headers, product, () => productResponse(shop, product, caller, call));
      },
    }),
  ];
}

/** Staff routes for changing products. */
export function productStaffRoutes(shop: ShopDependencies): readonly Route[] {
  const { client, gates, currency } = shop;
  const { products } = client.shop;
  const parameters = { id: ID };
  return [
    route({
      method: 'POST',
      path: '/v1/products',
      summary: 'Add a product',
      gate: gates.staff,
      headers: KEY_HEADER,
      body: NEW_PRODUCT,
      responses: { 201: PRODUCT },
      problems: ['sku-taken', 'key-reused'],
      handle: async ({ body: { price, ...fields }, headers, caller, call }) => {
        const priceMinor = await currency.toMinorUnits(price, '/price', call);
        const options = { ...call, ...idempotencyOptions(headers, caller) };
        const { product } = expectAccepted(await products.add({ ...fields, priceMinor }, options));
        return productResponse(shop, product, caller, call, 201);
      },
    }),
    route({
      method: 'PATCH',
      path: '/v1/products/{id}',
      summary: 'Update a product, except for its stock',
      gate: gates.staff,
      parameters,
      headers: MATCH_HEADERS,
      body: CHANGE,
      responses: { 200: PRODUCT },
      problems: ['unknown-product', 'sku-taken', 'changed'],
      handle: async ({ path, body: { price, ...fields }, headers, caller, call }) => {
        const priced =
          price === undefined ? {} : { priceMinor: await currency.toMinorUnits(price, '/price', call) };
        const options = { ...call, ...(await conditionOf(headers, () => findProduct(shop, path.id, call))) };
        const { product } = expectAccepted(await products.update(path.id, { ...fields, ...priced }, options));
        return productResponse(shop, product, caller, call);
      },
    }),
    route({
      method: 'DELETE',
      path: '/v1/products/{id}',
      summary: 'Delete a product; orders still show it',
      gate: gates.staff,
      parameters,
      headers: MATCH_HEADERS,
      responses: { 204: undefined },
      problems: ['unknown-product', 'product-in-use', 'changed'],
      handle: async ({ path, headers, call }) => {
        const condition = await conditionOf(headers, () => findProduct(shop, path.id, call));
        expectAccepted(await products.delete(path.id, { ...call, ...condition }));
        return { status: 204 };
      },
    }),
  ];
}

/** Staff route for adding stock or writing it off. */
export function stockRoutes(shop: ShopDependencies): readonly Route[] {
  const { client, gates } = shop;
  return [
    route({
      method: 'POST',
      path: '/v1/products/{id}/stock',
      summary: 'Add units to the stock, or write some off',
      gate: gates.staff,
      parameters: { id: ID },
      headers: CHANGE_HEADERS,
      body: STOCK_CHANGE,
      responses: { 200: PRODUCT },
      problems: ['unknown-product', 'out-of-stock', 'stock-limit', 'key-reused', 'changed'],
      handle: async ({ path, body: { change, ...reason }, headers, caller, call }) => {
        const condition = await conditionOf(headers, () => findProduct(shop, path.id, call));
        const options = { ...call, ...idempotencyOptions(headers, caller), ...condition };
        const { product } = expectAccepted(
          await client.shop.products.update(path.id, { restock: change, ...reason }, options),
        );
        return productResponse(shop, product, caller, call);
      },
    }),
  ];
}

/** Returns whether a product found by SKU also matches the rest of the query. */
function matchesQuery(
  { name, active: isActive }: Product,
  search: string | undefined = '',
  active?: boolean,
): boolean {
  return (
    (active ?? isActive ?? true) === (isActive ?? true) && name.toLowerCase().startsWith(search.toLowerCase())
  );
}

async function findProduct(
  { client }: ShopDependencies,
  productId: number,
  call: CallOptions,
): Promise<Product> {
  const product = await client.shop.products.get(productId, readCall(call));
  if (product === undefined) throw unknownProduct(productId);
  return product;
}

function unknownProduct(productId: number): Problem {
  return new Problem('unknown-product', `there is no product ${productId}`);
}

async function productResponse(
  { currency }: ShopDependencies,
  product: Product,
  { isStaff }: ShopCaller,
  call: CallOptions,
  status = 200,
): Promise<RouteResponse> {
  const created = status === 201 ? { location: `/v1/products/${product.productId}` } : {};
  const body = productBody(product, { currency: await currency.read(call), isStaff });
  return { status, headers: { ...etagHeader(product), ...created }, body, text: String(product.productId) };
}
