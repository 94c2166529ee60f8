/** The symbols that denote currencies. */

const ALL_CODES = new Set(Intl.supportedValuesOf('currency'));
const NAMES: Readonly<Record<string, readonly string[]>> = { EUR: ['EURO'] };

/** Whether a word is the code or symbol of any currency, such as `EUR`, `€` or `US$`. */
export function isCurrency(word: string): boolean {
  const name = word.toUpperCase();
  return (
    /^[A-Z]{0,3}\p{Sc}$/u.test(name) || ALL_CODES.has(name) || Object.values(NAMES).flat().includes(name)
  );
}

/** Whether a word may denote this currency. `$` matches every dollar currency. */
export function namesCurrency(currency: string, word: string): boolean {
  return signsOf(currency).has(word.toUpperCase());
}

const cache = new Map<string, ReadonlySet<string>>();

/** Returns the symbols of a currency in English and in its country's language: `¥`, `￥` and `円` for the yen. */
function signsOf(currency: string): ReadonlySet<string> {
  const before = cache.get(currency);
  if (before !== undefined) return before;
  const { language } = new Intl.Locale(`und-${currency.slice(0, 2)}`).maximize();
  const signs = ['en', 'en-CA', language].flatMap((locale) =>
    (['symbol', 'narrowSymbol', 'name'] as const).flatMap((currencyDisplay) => {
      const format = new Intl.NumberFormat(locale, { style: 'currency', currency, currencyDisplay });
      return format.formatToParts(1).flatMap(({ type, value }) => (type === 'currency' ? [value] : []));
    }),
  );
  const all = new Set([currency, ...(NAMES[currency] ?? []), ...signs].map((each) => each.toUpperCase()));
  cache.set(currency, all);
  return all;
}

/** Follows the shop's currency in the refusal of another one. */
export const CURRENCY_HINT = '(before the first order, `npx kvorum shop currency` changes that)';
