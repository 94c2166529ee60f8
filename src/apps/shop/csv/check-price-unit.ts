import type { Product } from '../../../core/machine/features/shop/shop-types.ts';
import { minorDigits } from '../../../lib/text/minor-digits.ts';
import { decodeList } from './decode-list.ts';
import { unreadableList } from './list-error.ts';
import type { ListOptions, ProductList } from './read-products.ts';
import { readTable } from './read-table.ts';

const HEADINGS = ['sku', 'name', 'description', 'price', 'stock', 'active'];
const TWO_DECIMALS = /^\d+[.,]\d\d$/;

/**
 * Refuses a list that may be an export with two decimals for every currency, in which 15.00 means 1,500 yen. Such a list
 * has exactly `HEADINGS`, and a price that has two decimals, or that equals the shop's price if it is read that way.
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
  if (header?.cells.join() !== HEADINGS.join()) return;
  const prices = new Map(products.map(({ sku, priceMinor }) => [sku?.toLowerCase(), priceMinor]));
  const isInHundredths = list.products.some(
    ({ sku = '', priceMinor = 0 }) =>
      priceMinor > 0 && prices.get(sku.toLowerCase()) === (priceMinor * 100) / 10 ** digits,
  );
  const hasTwoDecimals = rows.some(({ cells }) => TWO_DECIMALS.test(cells[HEADINGS.indexOf('price')] ?? ''));
  if (!isInHundredths && !hasTwoDecimals) return;
  const meant = (1500 / 10 ** digits).toFixed(digits);
  throw unreadableList(
    `the column "price" is ambiguous: in an exported list with this heading, 15.00 means ${meant} ${currency}`,
    `Export the list again. Or make sure that its prices are in ${currency}, and name the column "price (${currency})".`,
  );
}
