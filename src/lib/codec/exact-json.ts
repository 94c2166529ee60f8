import { errorMessage, StoreError } from '../base/errors.ts';
import { fromTypedJson, toTypedJson } from './typed-json.ts';

const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.e+-]*/gi;

/**
 * Parses typed JSON that a person has written. It refuses text that would silently become another value.
 *
 * @throws StoreError BAD_REQUEST
 */
export function parseExactJson(text: string): unknown {
  try {
    const plain = JSON.stringify(JSON.parse(text));
    refuseRoundedIntegers(text);
    const value = fromTypedJson(text);
    if (toTypedJson(value) !== plain)
      throw new Error(
        'a number is too large, or a tagged value is not written like {"$date":"2030-01-31T12:00:00.000Z"}, ' +
          '{"$bigint":"1"} or {"$bytes":"AP8="}',
      );
    return value;
  } catch (error) {
    throw new StoreError('BAD_REQUEST', `the value is not valid typed JSON: ${errorMessage(error)}`, {
      outcome: 'not-applied',
    });
  }
}

/** @throws Error if JSON text has an integer that `JSON.parse` would round */
export function refuseRoundedIntegers(text: string): void {
  const rounded = findRoundedInteger(text);
  if (rounded !== undefined) throw new Error(`${rounded} would be rounded, so store it as a bigint`);
}

/** Returns the first integer in JSON text that `JSON.parse` would round. */
export function findRoundedInteger(text: string): string | undefined {
  return text.match(STRING_OR_NUMBER)?.find(isRoundedInteger);
}

function isRoundedInteger(token: string): boolean {
  return /^-?\d{16,}$/.test(token) && String(Number(token)) !== token;
}
