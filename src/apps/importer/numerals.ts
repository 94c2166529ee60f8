/** Keeps the digits of a number that JavaScript would round, until it is known which type its field gets. */

import { ownValue } from '../../client/collection/plain-objects.ts';

/** The one field of an object that stands for a number. No export has such a field. */
const NUMERAL = '\0numeral';
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d+(?:\.\d+)?(?:e[+-]?\d+)?/gi;
/** Number of digits that identify a double, and number of those that sqlite3 prints correctly for one. */
const DIGITS = { needed: 17, reliable: 19 } as const;

export function numeral(digits: unknown): object {
  return { [NUMERAL]: digits };
}

/** Returns the digits of a `numeral`; undefined for any other value. */
export function digitsOf(value: unknown): string | undefined {
  const digits = ownValue(value, NUMERAL);
  return typeof digits === 'string' ? digits : undefined;
}

/** Replaces the numbers in JSON text that `JSON.parse` would round by numerals. */
export function withNumerals(text: string): string {
  if (!/[\d.]{16}|\de-\d{3}/i.test(text)) return text;
  return text.replaceAll(STRING_OR_NUMBER, (token) =>
    token.startsWith('"') || !isRounded(token) ? token : JSON.stringify(numeral(token)),
  );
}

/** Whether a finite number differs from the digits from which it was parsed. */
export function isRounded(text: string): boolean {
  const number = Math.abs(Number(text));
  const digits = significant(text);
  if (!Number.isFinite(number) || digits === significant(String(number))) return false;
  if (/^[+-]?\d+$/.test(text)) return true;
  // A database may print a double with more digits than JavaScript does.
  const count = Math.min(digits.length, DIGITS.reliable);
  const exact = number.toExponential(count - 1).replaceAll(/\.|e.*/g, '');
  const difference = Math.abs(Number(BigInt(exact) - BigInt(digits.slice(0, count))));
  return difference > (digits.length > DIGITS.needed ? 1 : 0);
}

function significant(text: string): string {
  return text.replaceAll(/e.*|\D/gi, '').replaceAll(/^0+|0+$/g, '');
}
