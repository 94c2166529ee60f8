import type { Product } from '../../../core/machine/features/shop/shop-types.ts';
import { minorDigits } from '../../../lib/text/minor-digits.ts';
import { decodeList } from './decode-list.ts';
import { unreadableList } from './list-error.ts';
import type { ListOptions, ProductList } from './read-products.ts';
import { readTable } from './read-table.ts';

const HEADINGS = ['sku', 'name', 'description', 'price', 'stock', 'active'];
const TWO_DECIMALS = /^\d+[.,]\d\d$/;

/**
 * Refuses an exported list whose prices have two decimals although the currency has not, so that 15.00 means 1,500 yen.
 * Such a list has exactly `HEADINGS`. A handwritten one may have them too, so the prices decide: whether more of them
 * equal the shop's in that unit, or on a tie, whether all have two decimals.
 *
 * @param list - what `readProducts` has made of `bytes`
 * @param products - those of the shop
 * @throws OperationError LIST_INVALID
 */
export function checkPriceUnit(
  bytes: Uint8Array,
  { encoding, currency = 'EUR' }: ListOptions,
  list: ProductList,
  products: readonly Product[],
): void {
  const digits = minorDigits(currency);
  if (digits === 2) return;
  const [header, ...rows] = readTable(decodeList(bytes, encoding)).rows;
  if (header?.cells.join() !== HEADINGS.join() || rows.length === 0) return;
  const prices = new Map(products.map(({ sku, priceMinor }) => [sku?.toLowerCase(), priceMinor]));
  const countEqual = (decimals: number): number =>
    list.products.filter(
      ({ sku = '', priceMinor = NaN }) =>
        prices.get(sku.toLowerCase()) === (priceMinor * 10 ** decimals) / 10 ** digits,
    ).length;
  const lead = countEqual(2) - countEqual(digits);
  const hasTwoDecimals = rows.every(({ cells }) => TWO_DECIMALS.test(cells[HEADINGS.indexOf('price')] ?? ''));
  if (lead < 0 || (lead === 0 && !hasTwoDecimals)) return;
  const meant = (1500 / 10 ** digits).toFixed(digits);
  throw unreadableList(
    `the column "price" is ambiguous: in an exported list with this heading, 15.00 means ${meant} ${currency}`,
    `Export the list again. Or make sure that its prices are in ${currency}, and name the column "price (${currency})".`,
  );
}
