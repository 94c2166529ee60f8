import { InvalidArgumentError } from 'commander';
import { formatPrice } from '../../../../src/apps/shop/csv/format-products.ts';
import { CellFault, readPriceMinor } from '../../../../src/apps/shop/csv/product-cells.ts';
import { minorDigits } from '../../../../src/lib/text/minor-digits.ts';
import type { CliContext } from '../../../connection/data-command.ts';
import { context } from '../../../context.ts';
import { badUsage } from '../../../output/failure.ts';
import { readCurrency } from './shop-catalog.ts';

/** Help text for every price argument. */
export const PRICE_HELP: string = `with the currency's decimals, such as 12.50 or "12,50 EUR"`;

/** Parses a price as far as possible without the currency. {@link toMinor} completes the parsing. */
export function parsePrice(text: string): string {
  const plain = text.trim();
  if (/\d/.test(plain)) return plain;
  throw new InvalidArgumentError('It must be a price, such as 12.50.');
}

/** Returns a price in minor units. Throws CommandFailure BAD_USAGE if it is invalid or ambiguous. */
export async function toMinor(cli: CliContext, typed: string): Promise<number> {
  if (/^0+$/.test(typed)) return 0;
  const currency = await readCurrency(cli);
  const digits = minorDigits(currency);
  if (digits > 0 && /^\d+$/.test(typed)) {
    const readings = [1, 10 ** digits].map((unit) => (Number(typed) / unit).toFixed(digits));
    throw badUsage(`the price ${typed} lacks the decimals of ${currency}: write ${readings.join(' or ')}`);
  }
  try {
    return readPriceMinor(typed, { usualDecimal: '.', currency, digits });
  } catch (error) {
    if (!(error instanceof CellFault)) throw error;
    const { message, readings } = error;
    if (readings === undefined) throw badUsage(`the price ${JSON.stringify(typed)} ${message}`);
    const clear = readings.map((reading) => Number(reading).toFixed(digits)).join(' or ');
    const both = readings.join(' or ');
    throw badUsage(`the price ${JSON.stringify(typed)} may mean ${both}: write ${clear}`);
  }
}

/** How a table shows prices. */
export interface PriceStyle {
  /** Suffix for the column heading. */
  readonly unit: string;
  readonly format: (priceMinor: number) => string;
}

/** Returns the price format for tables: the shop's currency in a terminal, and minor units such as cents otherwise. */
export async function priceStyle(cli: CliContext): Promise<PriceStyle> {
  const currency = await readCurrency(cli).catch(() => undefined);
  // Fall back to minor units: the user may lack permission to read the shop's configuration.
  if (currency === undefined) return { unit: '_MINOR', format: String };
  // The heading stays one word, since scripts split it like the rows.
  if (!context().stdout.isTTY) return { unit: `_MINOR_${currency}`, format: String };
  return { unit: ` ${currency}`, format: (priceMinor) => formatPrice(priceMinor, currency) };
}

/** Returns the function that writes an amount with the shop's currency, such as `12.50 EUR`. */
export async function moneyFormat(cli: CliContext): Promise<(amountMinor: number) => string> {
  const currency = await readCurrency(cli).catch(() => undefined);
  return (amountMinor) =>
    currency === undefined
      ? `${amountMinor} in minor units`
      : `${formatPrice(amountMinor, currency)} ${currency}`;
}
