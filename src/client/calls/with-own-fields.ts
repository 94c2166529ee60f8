import { inspect } from 'node:util';
import { StoreError } from '../../lib/base/errors.ts';
import { isRecord } from '../../lib/base/is-object.ts';
import { describeType } from '../../lib/base/require-argument.ts';

/**
 * Builds a request from a caller's fields and those that the method sets, such as the kind and the ID. The caller's
 * fields may come from an untrusted request body, so they may repeat the method's fields, but never override them.
 *
 * @throws StoreError BAD_REQUEST if a caller's field contradicts one of the method, or `callerFields` is no object
 */
export function withOwnFields<const Own extends object, Given extends object>(
  methodFields: Own,
  callerFields: Given,
): Own & Given {
  // A spread would silently drop a value that is no object, so `orders.find(userId)` would list all users' orders.
  if (callerFields && (!isRecord(callerFields) || describeType(callerFields) !== 'an object'))
    throw new StoreError(
      'BAD_REQUEST',
      `the fields of ${Object.values(methodFields).join(' ')} must be an object`,
      {
        outcome: 'not-applied',
      },
    );
  const request = { ...methodFields, ...callerFields };
  for (const name in methodFields) {
    const value: unknown = request[name];
    if (value === undefined || Object.is(value, methodFields[name])) {
      request[name] = methodFields[name] as never;
      continue;
    }
    // An ID from a URL is text, while the body repeats it as a number.
    if (typeof value === 'number' && String(value) === methodFields[name]) continue;
    const message = `the field ${name} is ${inspect(value)}, but the call is for ${name} ${inspect(methodFields[name])}`;
    throw new StoreError('BAD_REQUEST', message, {
      outcome: 'not-applied',
      advice: `Remove ${name} from the fields.`,
    });
  }
  return request;
}
