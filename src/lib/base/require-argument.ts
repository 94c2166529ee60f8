import { StoreError } from './errors.ts';
import { isObject } from './is-object.ts';

type ArgumentType = 'a function' | 'a list' | 'a string' | 'an object';

const TESTS: Readonly<Record<ArgumentType, (value: unknown) => boolean>> = {
  'a function': (value) => typeof value === 'function',
  'a list': Array.isArray,
  'a string': (value) => typeof value === 'string',
  'an object': isObject,
};

/**
 * Refuses an argument of the wrong type, which a caller without a compiler may pass.
 *
 * @param what - names the argument, such as `the handler of work()`
 * @param example - a correct call, which the error shows
 * @throws StoreError BAD_REQUEST
 */
export function requireArgument(value: unknown, type: ArgumentType, what: string, example: string): void {
  if (!TESTS[type](value)) throw wrongArgument(value, type, what, example);
}

/** Returns the error of `requireArgument`, for a check of the caller's own. */
export function wrongArgument(value: unknown, type: string, what: string, example: string): StoreError {
  return new StoreError('BAD_REQUEST', `${what} must be ${type}, not ${describeType(value)}`, {
    outcome: 'not-applied',
    advice: `Write it as in ${example}.`,
  });
}

/** Describes a value without showing it, since it may be a secret. */
export function describeType(value: unknown): string {
  if (value === undefined || value === null) return String(value);
  if (typeof value !== 'object') return `a ${typeof value}`;
  const name = Object.prototype.toString.call(value).slice('[object '.length, -1);
  if (name === 'Object') return 'an object';
  return ArrayBuffer.isView(value) || name === 'Array' ? 'a list' : `a ${name}`;
}
