/**
 * ISO 4217 decimal places of the currencies that do not have two. `Intl` is not used, because it reports too few for
 * some currencies, such as the Iraqi dinar.
 */
const DIGITS: readonly (readonly [digits: number, currencies: string])[] = [
  [0, 'BIF CLP DJF GNF ISK JPY KMF KRW PYG RWF UGX UYI VND VUV XAF XOF XPF'],
  [3, 'BHD IQD JOD KWD LYD OMR TND'],
  [4, 'CLF UYW'],
];
const CENTS_DIGITS = 2;

/** Returns the number of decimal places: 2 for cents, 0 for a currency without a minor unit. */
export function minorDigits(currency: string): number {
  return DIGITS.find(([, currencies]) => currencies.split(' ').includes(currency))?.[0] ?? CENTS_DIGITS;
}
