import { type Static, type TSchema, Type } from 'typebox';
import type { Product } from '../../../core/machine/features/shop/shop-types.ts';
import { ID, META, PRICE, STRICT } from '../field-schemas.ts';

const product = Type.Object(
  {
    id: ID,
    sku: Type.Optional(Type.String({ description: 'SKU (article number)' })),
    name: Type.String(),
    description: Type.String(),
    price: PRICE,
    stock: Type.Integer({ description: 'Units that can be ordered' }),
    active: Type.Boolean({ description: 'Whether it is on sale' }),
    reserved: Type.Optional(Type.Integer({ description: 'Units in open orders; only for staff' })),
    sold: Type.Optional(Type.Integer({ description: 'Units in confirmed orders; only for staff' })),
    meta: Type.Optional(META),
  },
  { ...STRICT, title: 'Product' },
);

export const PRODUCT: TSchema = product;

/** Returns the JSON representation of a product, in the shop's currency. Only staff see the reserved and sold quantities, and `meta`. */
export function productBody(
  { productId, sku, name, description, priceMinor, stock, active, reserved, sold, meta }: Product,
  { currency, isStaff }: { readonly currency: string; readonly isStaff: boolean },
): object {
  return {
    id: productId,
    ...(sku !== undefined && { sku }),
    name,
    description,
    price: { amountMinor: priceMinor, currency },
    stock,
    active: active ?? true,
    ...(isStaff && { reserved, sold }),
    ...(isStaff && meta !== undefined && { meta }),
  } satisfies Static<typeof product>;
}
