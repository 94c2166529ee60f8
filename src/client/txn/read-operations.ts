import { types } from 'node:util';
import { StoreError } from '../../lib/base/errors.ts';
import { isObject } from '../../lib/base/is-object.ts';
import { describeType } from '../../lib/base/require-argument.ts';
import type { Operation } from './operations.ts';

/**
 * Returns the operations that a method of a transaction was given, as its arguments or as one list.
 *
 * @param call - name of the method, such as `do()`
 * @throws StoreError BAD_REQUEST if one of them is no operation
 */
export function readOperations(call: string, args: readonly unknown[]): readonly Operation<unknown>[] {
  const [first] = args;
  const all: readonly unknown[] = args.length === 1 && Array.isArray(first) ? [...first] : args;
  for (const each of all) if (!isObject(each) || !('request' in each)) throw notOperation(call, each);
  return all as readonly Operation<unknown>[];
}

function notOperation(call: string, value: unknown): StoreError {
  const message = `${call} takes operations, such as op.put(…) or job.op.send(…), not ${describeType(value)}`;
  const advice = types.isPromise(value)
    ? 'The call that returned this promise runs outside the transaction, and is not undone. Write op.put(…) instead of client.kv.put(…).'
    : "Import `op` from 'kvorum', and pass each operation as an argument, or all of them as one list.";
  return new StoreError('BAD_REQUEST', message, { outcome: 'not-applied', advice });
}
