import {
  DESCRIPTION_LENGTH_MAX,
  PRICE_MINOR_MAX,
  PRODUCT_NAME_LENGTH_MAX,
  SKU_LENGTH_MAX,
} from '../../../core/machine/features/shop/shop-limits.ts';
import { bothReadings, type DecimalSign, parseDecimal } from '../../../lib/text/decimal-number.ts';
import { readYesNo } from '../../../lib/text/read-yes-no.ts';
import { CURRENCY_HINT, isCurrency, namesCurrency } from './currency.ts';

/** Error for an invalid CSV cell. The message has no subject, as in `is not a number`: the caller prepends the cell. */
export class CellFault extends Error {
  override readonly name: string = 'CellFault';
  /** Both interpretations of an ambiguous number such as `1.234`; undefined for other errors. */
  readonly readings: readonly [whole: string, fraction: string] | undefined;

  constructor(message: string, readings?: readonly [whole: string, fraction: string]) {
    super(message);
    this.readings = readings;
  }
}

/** German words for yes and no. */
const GERMAN: ReadonlyMap<string, boolean> = new Map([
  ['ja', true],
  ['j', true],
  ['wahr', true],
  ['nein', false],
  ['falsch', false],
]);
const FORMULA_ERROR = /^#(REF!|BEZUG!|N\/A|NV|VALUE!|WERT!|NAME\?|DIV\/0!|NUM!|ZAHL!|NULL!)$/;

/** Number format of a CSV file. */
export interface NumberStyle {
  /** The decimal separator, if known. */
  readonly decimal?: DecimalSign;
  /** The decimal separator that the list's prices show, if they agree on one. */
  readonly decimalOfPrices?: DecimalSign | undefined;
  /** The decimal separator that usually goes with the list's field separator. */
  readonly usualDecimal: DecimalSign;
  /** Currency of the shop. */
  readonly currency: string;
  /** Number of decimal places of a price. */
  readonly digits: number;
}

/** Parses a SKU. */
export function readSku(cell: string): string {
  const sku = readText(cell, SKU_LENGTH_MAX);
  if (/^\d([.,]\d+)?E\+\d+$/i.test(sku))
    throw new CellFault(
      'was shortened by a spreadsheet: format the column as text, and enter the number again',
    );
  if (!/^[\x20-\x7e]*$/.test(sku))
    throw new CellFault(
      'must contain only letters from A to Z, digits, spaces and the symbols of a US keyboard',
    );
  return sku;
}

export function readName(cell: string): string {
  return readText(cell, PRODUCT_NAME_LENGTH_MAX);
}

export function readDescription(cell: string): string {
  return readText(cell, DESCRIPTION_LENGTH_MAX);
}

/** Parses a price such as `€ 1.234,50` into minor units. */
export function readPriceMinor(
  cell: string,
  { decimal, usualDecimal, currency, digits }: NumberStyle,
): number {
  const amount = withoutCurrency(cell, currency);
  const { whole, fraction } = readNumber(amount, decimal ?? inferDecimalSign(amount, usualDecimal, digits));
  if (fraction.length > digits)
    throw new CellFault(
      digits === 2 ? 'has more than two decimals' : `has more decimals than ${currency}: ${digits}`,
    );
  const priceMinor = Number(whole + fraction.padEnd(digits, '0'));
  if (priceMinor > PRICE_MINOR_MAX) throw new CellFault(`is above ${PRICE_MINOR_MAX / 10 ** digits}`);
  return priceMinor;
}

/**
 * Infers the decimal separator of an amount like `1.500` from the currency's decimals: it means 1500 yen, but 1.5 dinars.
 */
function inferDecimalSign(amount: string, usual: DecimalSign, digits: number): DecimalSign | undefined {
  const [, sign] = /^\d+([.,])\d{3}$/.exec(amount) ?? [];
  if (sign === undefined) return undefined;
  if (digits === 0) return sign === ',' ? '.' : ',';
  return digits === 3 && sign === usual ? usual : undefined;
}

/** Parses a stock quantity. `1,500` is 1500 beside prices with a decimal point, but `1.000` stays ambiguous there. */
export function readStock(cell: string, { decimal, decimalOfPrices }: NumberStyle): number {
  const isGrouped =
    decimalOfPrices !== undefined && bothReadings(cell) !== undefined && !cell.includes(decimalOfPrices);
  const { whole, fraction } = readNumber(cell, decimal ?? (isGrouped ? decimalOfPrices : undefined));
  if (fraction !== '') throw new CellFault('is not a whole number of units');
  return Number(whole);
}

export function readActive(cell: string): boolean {
  const isActive = readYesNo(cell) ?? GERMAN.get(cell.toLowerCase());
  if (isActive === undefined) throw new CellFault('is neither yes nor no');
  return isActive;
}

function readText(cell: string, lengthMax: number): string {
  const text = cell.normalize('NFC');
  if (text.length > lengthMax)
    throw new CellFault(`has ${text.length} characters; the maximum is ${lengthMax}`);
  if (text.includes('\ufffd')) throw new CellFault('has lost characters: save the list again as "CSV UTF-8"');
  if (/[^\P{Cc}\t\r\n]/u.test(text)) throw new CellFault('contains a control character');
  if (FORMULA_ERROR.test(text)) throw new CellFault('is a formula error');
  return text;
}

function readNumber(text: string, decimal: DecimalSign | undefined): { whole: string; fraction: string } {
  const number = parseDecimal(text, decimal);
  if (typeof number === 'string')
    throw new CellFault(number, decimal === undefined ? bothReadings(text) : undefined);
  return number;
}

/** Strips a dash that means zero cents, as in `12,–`. The other separator then groups thousands, as in `1.250,-`. */
function withoutDash(amount: string): string {
  const [, whole, sign = ''] = /^(.*)([.,])(?:-{1,2}|–|—)$/s.exec(amount) ?? [];
  if (whole === undefined) return amount;
  return (whole.includes(sign) ? undefined : bothReadings(whole)?.[0]) ?? whole;
}

/** Strips the shop's currency symbol or code from either end of a price. */
function withoutCurrency(cell: string, currency: string): string {
  const [, before = '', amount = '', after = ''] = /^([^\d.,(−-]*)(.*?)([^\d.,–—-]*)$/su.exec(cell) ?? [];
  const words = [before, after].map((word) => word.trim()).filter((word) => word !== '');
  if (words.every((word) => namesCurrency(currency, word))) return withoutDash(amount.trim());
  if (words.some(isCurrency))
    throw new CellFault(`is not in the currency of the shop, which is ${currency} ${CURRENCY_HINT}`);
  return cell;
}
