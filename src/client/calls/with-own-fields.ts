import { inspect } from 'node:util';
import { StoreError } from '../../lib/base/errors.ts';
import { isOptions } from './option-names.ts';

/**
 * Builds a request from a caller's fields and those that the method sets, such as the kind and the ID. The caller's
 * fields may come from an untrusted request body, so they may repeat the method's fields, but never override them.
 *
 * @throws StoreError BAD_REQUEST if a caller's field contradicts one of the method, or `given` is no object
 */
export function withOwnFields<const Own extends object, Given extends object>(
  own: Own,
  given: Given,
): Own & Given {
  // A spread would drop it, so that `orders.find(userId)` would list the orders of all users.
  if (given && !isOptions(given))
    throw new StoreError('BAD_REQUEST', `the fields of ${Object.values(own).join(' ')} must be an object`, {
      outcome: 'not-applied',
    });
  const request = { ...own, ...given };
  for (const name in own) {
    const value: unknown = request[name];
    if (value === undefined || Object.is(value, own[name])) continue;
    const message = `the field ${name} is ${inspect(value)}, but the call is for ${name} ${inspect(own[name])}`;
    throw new StoreError('BAD_REQUEST', message, {
      outcome: 'not-applied',
      advice: `Remove ${name} from the fields.`,
    });
  }
  return Object.assign(request, own);
}
