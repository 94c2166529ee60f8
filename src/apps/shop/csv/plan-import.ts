import type { NewProduct, ProductChange } from '../../../core/machine/features/shop/product-types.ts';
import type { Product } from '../../../core/machine/features/shop/shop-types.ts';
import { SUPPLIED_MAX } from '../../../core/machine/framework/limits.ts';
import { withoutUndefined } from '../../../lib/base/without-undefined.ts';
import { type ExportedRow, fingerprint, fingerprintOfSku, plainText } from './exported-row.ts';
import { type ListError, quote } from './list-error.ts';
import { editedFields, mergeRow, type ReimportedRow } from './merge-row.ts';
import type { ListedProduct } from './read-products.ts';

/** Effect of one CSV row on the shop. */
export type ImportStep =
  | { readonly kind: 'add'; readonly line: number; readonly product: NewProduct }
  | {
      readonly kind: 'change';
      readonly line: number;
      readonly before: Product;
      readonly change: ProductChange;
      /**
       * The row with its exported state, if it came from an export. If the product changes before the write, the row is
       * merged again.
       */
      readonly returned?: ReimportedRow;
    }
  | { readonly kind: 'keep'; readonly line: number; readonly before: Product }
  /** The product was deleted since the export, and the row was not edited. */
  | { readonly kind: 'gone'; readonly line: number; readonly row: ListedProduct };

export interface ImportPlan {
  readonly steps: readonly ImportStep[];
  /** Errors of rows that conflict with the shop or with each other. */
  readonly faults: readonly ListError[];
  /** Whether the CSV file is an unedited export of this shop. */
  readonly isCopy: boolean;
}

export interface PlanOptions {
  /** Id of the cluster that holds the products. Rows exported from this cluster change only what was edited. */
  readonly clusterId?: string;
  /** The id of this cluster without its cluster number, which is all that some exported lists record. */
  readonly earlierId?: string;
  /** Whether edited cells win over changes that the shop has made since the export. */
  readonly overwrite?: boolean;
}

const NO_SKU: string = fingerprintOfSku();

/**
 * Compares the rows of a CSV file with the shop's products. A row matches the product that has the same SKU, ignoring
 * case. A product without a SKU is matched by name, and gets the row's SKU. So importing the same file again matches
 * every product.
 *
 * In a row that was exported from this shop, only the edited cells are applied.
 */
export function planImport(
  listed: readonly ListedProduct[],
  products: readonly Product[],
  { clusterId = '', earlierId = clusterId, overwrite = false }: PlanOptions = {},
): ImportPlan {
  const returned = new ReimportedRows(listed, [clusterId, earlierId]);
  const shelf = new ProductMatcher(products, returned, overwrite);
  const steps: ImportStep[] = [];
  const faults: ListError[] = [];
  for (const row of listed) {
    const found = shelf.find(row);
    if ('kind' in found) steps.push(found);
    else faults.push(...found);
  }
  return { steps, faults, isCopy: returned.isCopy };
}

/** Indexes the shop's products, and tracks which rows have matched them. */
class ProductMatcher {
  readonly #byId = new Map<number, Product>();
  readonly #bySku = new Map<string, Product>();
  /** Products without a SKU, by name. */
  readonly #byName = new Map<string, Product[]>();
  /** Numeric SKUs, keyed by their digits without leading zeros. */
  readonly #byNumber = new Map<string, string>();
  readonly #lineOfSku = new Map<string, number>();
  readonly #lineOfProduct = new Map<number, number>();
  readonly #returned: ReimportedRows;
  readonly #overwrite: boolean;

  constructor(products: readonly Product[], returned: ReimportedRows, overwrite: boolean) {
    this.#returned = returned;
    this.#overwrite = overwrite;
    for (const product of products) {
      const { productId, sku, name } = product;
      this.#byId.set(productId, product);
      if (sku === undefined)
        this.#byName.set(name.trim(), [...(this.#byName.get(name.trim()) ?? []), product]);
      else this.#bySku.set(sku.toLowerCase(), product);
      if (sku !== undefined && /^\d+$/.test(sku)) this.#byNumber.set(sku.replace(/^0+/, ''), sku);
    }
  }

  /** Returns the import step for a row, or the row's errors. */
  find(row: ListedProduct): ImportStep | readonly ListError[] {
    const { line, sku } = row;
    const key = sku?.toLowerCase();
    const lineBefore = key === undefined ? undefined : this.#lineOfSku.get(key);
    if (lineBefore !== undefined)
      return rowError(line, `sku ${quote(sku ?? '')} is on line ${lineBefore} too`);
    if (key !== undefined) this.#lineOfSku.set(key, line);
    const exported = this.#returned.find(row);
    if (typeof exported === 'string') return rowError(line, exported);
    if (exported !== undefined) return this.#merge({ row, exported });
    const step = this.#match(row);
    return typeof step === 'string' ? rowError(line, step) : step;
  }

  #match(row: ListedProduct): ImportStep | string {
    const { line, sku, name = '' } = row;
    const known = sku === undefined ? undefined : this.#bySku.get(sku.toLowerCase());
    const [before = known, ...more] = known === undefined ? (this.#byName.get(name) ?? []) : [];
    if (more.length > 0) return `${more.length + 1} products without a SKU have the name ${quote(name)}`;
    if (before === undefined) return this.#add(row);
    const other = this.#lineOfProduct.get(before.productId);
    if (other !== undefined)
      return `line ${other} also has the name ${quote(name)}, which belongs to one product without a SKU`;
    this.#lineOfProduct.set(before.productId, line);
    return compare(row, before);
  }

  /** Applies the edits made to a row since its export. */
  #merge(returned: ReimportedRow): ImportStep | readonly ListError[] {
    const { row, exported } = returned;
    const { line, sku } = row;
    const before = this.#byId.get(exported.productId);
    if (before === undefined) return this.#replace(returned);
    const other = this.#lineOfProduct.get(before.productId);
    if (other !== undefined) return rowError(line, `line ${other} is the same product`);
    this.#lineOfProduct.set(before.productId, line);
    const { change, conflicts } = mergeRow(returned, before);
    const owner = change.sku === undefined ? undefined : this.#bySku.get(change.sku.toLowerCase());
    if (owner !== undefined && owner !== before)
      return rowError(line, `sku ${quote(sku ?? '')} belongs to product ${owner.productId}`);
    if (conflicts.length > 0 && !this.#overwrite)
      return conflicts.map((message) => ({ line, message, isConflict: true }));
    const tooMuch = describeStockExcess(before, change);
    return tooMuch === undefined ? changeOf(line, before, change, returned) : rowError(line, tooMuch);
  }

  /**
   * Handles a row whose product was deleted since the export. If the whole file is unedited, the product is re-created,
   * because such a file can only be a backup from which the shop is being restored.
   */
  #replace(returned: ReimportedRow): ImportStep | readonly ListError[] {
    const { row } = returned;
    const { line, sku } = row;
    const isEdited = editedFields(returned).length > 0;
    const isReplaced = sku !== undefined && this.#bySku.has(sku.toLowerCase());
    if ((isEdited && this.#overwrite) || (this.#returned.isCopy && !isReplaced)) {
      const step = this.#match(row);
      return typeof step === 'string' ? rowError(line, step) : step;
    }
    if (!isEdited) return { kind: 'gone', line, row };
    const message = 'was edited, but the shop has deleted the product since the export';
    return [{ line, message, isConflict: true }];
  }

  #add({ line, sku, name, priceMinor, stock = 0, description, active }: ListedProduct): ImportStep | string {
    if (sku === undefined) return 'has no sku, and its name matches no product without a sku';
    const original = this.#byNumber.get(numberOf(sku));
    if (original !== undefined) {
      const advice = 'a spreadsheet may have changed it, so format the column as text';
      return `sku ${quote(sku)} is new, but the shop has ${quote(original)}: ${advice}`;
    }
    if (name === undefined) return `sku ${quote(sku)} is new, so it needs a name`;
    if (priceMinor === undefined) return `sku ${quote(sku)} is new, so it needs a price`;
    const more = withoutUndefined({ description, active });
    return { kind: 'add', line, product: { sku, name, priceMinor, stock, ...more } };
  }
}

/** Returns the digits of a SKU that a spreadsheet may have formatted as a number: `1001`, `1,001` or `1001.0`. */
function numberOf(sku: string): string {
  const digits = /^\d{1,3}([.,]\d{3})+$/.test(sku) ? sku.replaceAll(/[.,]/g, '') : sku;
  return digits.replace(/[.,]0$/, '');
}

function compare(row: ListedProduct, before: Product): ImportStep | string {
  const { line, sku, name, description, priceMinor, stock, active } = row;
  const restock = stock === undefined ? 0 : stock - before.stock;
  const change: ProductChange = {
    ...(sku !== undefined && before.sku === undefined && { sku }),
    ...(name !== undefined && !isSameText(name, before.name) && { name }),
    ...(description !== undefined && !isSameText(description, before.description) && { description }),
    ...(priceMinor !== undefined && priceMinor !== before.priceMinor && { priceMinor }),
    ...(restock !== 0 && { restock }),
    ...(active !== undefined && active !== (before.active ?? true) && { active }),
  };
  return describeStockExcess(before, change) ?? changeOf(line, before, change);
}

/** Returns an error message if the change would raise the product's total units supplied above `SUPPLIED_MAX`. */
function describeStockExcess(
  { supplied, stock }: Product,
  { restock = 0 }: ProductChange,
): string | undefined {
  if (supplied + restock <= SUPPLIED_MAX) return undefined;
  return `stock ${stock + restock} is too high: the total supply of a product is limited to ${SUPPLIED_MAX} units`;
}

function changeOf(
  line: number,
  before: Product,
  change: ProductChange,
  returned?: ReimportedRow,
): ImportStep {
  if (Object.keys(change).length === 0) return { kind: 'keep', line, before };
  return { kind: 'change', line, before, change, ...(returned !== undefined && { returned }) };
}

function rowError(line: number, message: string): readonly ListError[] {
  return [{ line, message }];
}

function isSameText(one: string, other: string): boolean {
  return plainText(one) === plainText(other);
}

/**
 * Finds the exported state of each row of a re-imported CSV file. Rows are matched to that state by SKU, because users
 * may sort single columns, or copy a row to add a similar product.
 */
class ReimportedRows {
  /** Whether the list is unedited since the export. Rows may have been removed. */
  readonly isCopy: boolean;
  readonly #clusters: ReadonlySet<string>;
  readonly #exported = new Map<string, ExportedRow>();
  readonly #listed: ReadonlySet<string>;

  /** @param clusterIds - every id of this cluster that an export may contain */
  constructor(rows: readonly ListedProduct[], clusterIds: readonly string[]) {
    this.#clusters = new Set(clusterIds.map(fingerprint));
    this.#listed = new Set(rows.flatMap(({ sku }) => (sku === undefined ? [] : [fingerprintOfSku(sku)])));
    for (const { exported } of rows) {
      if (exported !== undefined && this.#clusters.has(exported.cluster) && exported.sku !== NO_SKU)
        this.#exported.set(exported.sku, exported);
    }
    this.isCopy =
      rows.length > 0 &&
      rows.every((row) => {
        const exported = this.find(row);
        return typeof exported === 'object' && editedFields({ row, exported }).length === 0;
      });
  }

  /**
   * Returns the row's exported state. Returns undefined if the row is new or from another shop, and an error message if
   * it is ambiguous.
   */
  find({ sku, name, exported: exportedRow }: ListedProduct): ExportedRow | string | undefined {
    const known = sku === undefined ? undefined : this.#exported.get(fingerprintOfSku(sku));
    if (known !== undefined) return known;
    if (exportedRow === undefined || !this.#clusters.has(exportedRow.cluster)) return undefined;
    // The exported SKU is still in another row, so this row is a copy of that one and counts as new.
    if (exportedRow.sku !== NO_SKU && this.#listed.has(exportedRow.sku)) return undefined;
    if (sku === undefined || name === undefined || fingerprint(name) === exportedRow.name) return exportedRow;
    return `sku ${quote(sku)} and its name are new: for a new product, empty the last cell of the row, which export wrote`;
  }
}
