import type { ProductChange } from '../../../core/machine/features/shop/product-types.ts';
import type { Product } from '../../../core/machine/features/shop/shop-types.ts';
import { type ExportedRow, fingerprint, fingerprintOfSku } from './exported-row.ts';
import { formatPrice } from './format-products.ts';
import { quote } from './list-error.ts';
import type { ListedProduct } from './read-products.ts';

/** A row that was exported, and may have been edited since. */
export interface ReimportedRow {
  readonly row: ListedProduct;
  readonly exported: ExportedRow;
}

const FIELDS = ['sku', 'name', 'description', 'priceMinor', 'supplied', 'active'] as const;
type Field = (typeof FIELDS)[number];
/** The values that are compared to detect a changed field. Texts are represented by fingerprints. */
type FieldValues = Pick<ExportedRow, Field>;

/** Returns the fields whose cells differ from the export. An empty cell changes nothing. */
export function editedFields({ row, exported }: ReimportedRow): readonly Field[] {
  const listed = valuesOfRow(row, exported);
  return FIELDS.filter((field) => listed[field] !== undefined && listed[field] !== exported[field]);
}

/**
 * Three-way merge: returns the change that the edited cells make to the current product. Changes by orders and other
 * users since the export are preserved, so units sold in the meantime are not restocked.
 *
 * @returns the change, and a conflict message for each edited cell whose field has also changed in the shop
 */
export function mergeRow(
  returned: ReimportedRow,
  product: Product,
): { readonly change: ProductChange; readonly conflicts: readonly string[] } {
  const { row, exported } = returned;
  const listed = valuesOfRow(row, exported);
  const now = valuesOfProduct(product);
  const isMoved = (field: Field): boolean => now[field] !== exported[field];
  const isDone = (field: Field): boolean =>
    listed[field] === now[field] || (field === 'supplied' && isMoved(field) && row.stock === product.stock);
  const changed = editedFields(returned).filter((field) => !isDone(field));
  const conflicts = changed.filter(isMoved);
  // Limit the reduction to the current stock, because sales since the export could otherwise make the stock negative.
  const restock = Math.max((listed.supplied ?? now.supplied) - now.supplied, -product.stock);
  const { sku, name, description, priceMinor, active } = row;
  const has = (field: Field): boolean => changed.includes(field);
  const change = {
    ...(has('sku') && sku !== undefined && { sku }),
    ...(has('name') && name !== undefined && { name }),
    ...(has('description') && description !== undefined && { description }),
    ...(has('priceMinor') && priceMinor !== undefined && { priceMinor }),
    ...(has('supplied') && restock !== 0 && { restock }),
    ...(has('active') && active !== undefined && { active }),
  };
  return { change, conflicts: conflicts.map((field) => describe(field, product, exported)) };
}

function valuesOfRow(
  row: ListedProduct,
  { supplied, stock: exportedStock }: ExportedRow,
): Partial<FieldValues> {
  const { sku, name, description, priceMinor, stock, active } = row;
  return {
    ...(sku !== undefined && { sku: fingerprintOfSku(sku) }),
    ...(name !== undefined && { name: fingerprint(name) }),
    ...(description !== undefined && { description: fingerprint(description) }),
    ...(priceMinor !== undefined && { priceMinor }),
    // Compare the edited stock as total units supplied, because orders change the stock but not that total.
    ...(stock !== undefined && { supplied: supplied + stock - exportedStock }),
    ...(active !== undefined && { active }),
  };
}

function valuesOfProduct({ sku, name, description, priceMinor, supplied, active }: Product): FieldValues {
  const texts = { name: fingerprint(name), description: fingerprint(description) };
  return { sku: fingerprintOfSku(sku), ...texts, priceMinor, supplied, active: active ?? true };
}

/** Describes a conflict between an edited cell and the shop's current value. */
function describe(field: Field, now: Product, { currency, priceMinor, supplied }: ExportedRow): string {
  const since = 'since the export, the shop has changed it';
  switch (field) {
    case 'sku':
      return `sku was edited, but ${since} to ${quote(now.sku ?? '')}`;
    case 'name':
      return `name was edited, but ${since} to ${quote(now.name)}`;
    case 'description':
    case 'active':
      return `${field} was edited, but ${since} too`;
    case 'priceMinor': {
      const [then, today] = [priceMinor, now.priceMinor].map((each) => formatPrice(each, currency));
      return `price was edited, but ${since} from ${then} to ${today}`;
    }
    case 'supplied': {
      const more = now.supplied - supplied;
      return `stock was edited, but ${since} by ${more > 0 ? '+' : ''}${more}, besides what was sold`;
    }
  }
}
