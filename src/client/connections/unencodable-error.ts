import { StoreError } from '../../lib/base/errors.ts';

/** Creates the error for a request that the codec has rejected, such as one with a symbol. */
export function unencodableError(cause: unknown): StoreError {
  if (cause instanceof StoreError) return new StoreError('BAD_REQUEST', cause.message);
  return new StoreError('BAD_REQUEST', `the request is not a plain value: ${String(cause)}`, { cause });
}
