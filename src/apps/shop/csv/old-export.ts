import type { Product } from '../../../core/machine/features/shop/shop-types.ts';
import { decodeList } from './decode-list.ts';
import type { ProductList } from './read-products.ts';
import { readTable } from './read-table.ts';

/** Number of decimals of all prices in exports up to version 0.7.0, regardless of the currency. */
export const OLD_DIGITS = 2;

const OLD_HEADER = 'sku name description price stock active';
const OLD_PRICE = /^\d+[.,]\d\d$/;

/**
 * Whether a CSV file was exported by an earlier release, which wrote 1500 yen as 15.00. True if more prices match the
 * shop's when parsed in the old format than in the current one. On a tie, true if all prices have two decimals.
 *
 * @param lists - the file parsed with the currency's number of decimals (`read`), and with `OLD_DIGITS` (`old`)
 */
export function isOldExport(
  bytes: Uint8Array,
  encoding: string | undefined,
  { read, old }: { readonly read: ProductList; readonly old: ProductList },
  products: readonly Product[],
): boolean {
  const [header, ...rows] = readTable(decodeList(bytes, encoding)).rows;
  if (header?.cells.join(' ') !== OLD_HEADER) return false;
  const prices = new Map(products.map(({ sku = '', priceMinor }) => [sku.toLowerCase(), priceMinor]));
  const [known = 0, knownAsOld = 0] = [read, old].map(
    (list) =>
      list.products.filter(
        ({ sku, priceMinor }) => sku !== undefined && prices.get(sku.toLowerCase()) === priceMinor,
      ).length,
  );
  if (known !== knownAsOld) return knownAsOld > known;
  return rows.every(({ cells }) => OLD_PRICE.test(cells[OLD_HEADER.split(' ').indexOf('price')] ?? ''));
}
