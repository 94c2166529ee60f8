import type { Product } from '../../../core/machine/features/shop/shop-types.ts';
import type { DecimalSign } from '../../../lib/text/decimal-number.ts';
import { minorDigits } from '../../../lib/text/minor-digits.ts';
import { formatExportedRow } from './exported-row.ts';
import { EXPORTED_HEADING } from './list-columns.ts';
import { formatCsvRow, toSpreadsheetText } from './spreadsheet-text.ts';

export interface FormatOptions {
  readonly separator: string;
  readonly decimal: DecimalSign;
  readonly currency?: string;
  /** Id of the cluster that holds the products. */
  readonly clusterId?: string;
}

/**
 * Formats products as CSV (RFC 4180) that a spreadsheet displays unchanged and that `import` reads back. The last
 * column records each product's current state.
 */
export function formatProducts(
  products: readonly Product[],
  { separator, decimal, currency = 'EUR', clusterId = '' }: FormatOptions,
): string {
  // Currencies with two decimals keep the heading `price`, which existing tools expect. Other currencies get their code
  // in the heading, because their prices are ambiguous without it: see `checkPriceUnit`.
  const price = minorDigits(currency) === 2 ? 'price' : `price (${currency})`;
  const header = ['sku', 'name', 'description', price, 'stock', 'active', EXPORTED_HEADING];
  const rows = products.map((product) => {
    const { sku = '', name, description, priceMinor, stock, active = true } = product;
    return [
      ...[sku, name, description].map(toSpreadsheetText),
      formatPrice(priceMinor, currency, decimal),
      String(stock),
      active ? 'yes' : 'no',
      formatExportedRow(product, { currency, clusterId }),
    ];
  });
  return [header, ...rows].map((row) => formatCsvRow(row, separator)).join('');
}

/** Formats a price in minor units with its currency's number of decimals, such as `12.50`. */
export function formatPrice(priceMinor: number, currency: string, decimal: DecimalSign = '.'): string {
  const digits = minorDigits(currency);
  if (digits === 0) return String(priceMinor);
  const text = String(priceMinor).padStart(digits + 1, '0');
  return `${text.slice(0, -digits)}${decimal}${text.slice(-digits)}`;
}
