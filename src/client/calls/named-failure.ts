import { StoreError } from '../../lib/base/errors.ts';

/**
 * Returns a promise that rejects with a call's error. The message starts with the name of the call, and the async stack
 * trace leads to the line that awaits the call. This avoids capturing a stack when each call starts, which would cost
 * as much as a put.
 *
 * Resolve the call's promise with the returned promise, so that V8 finds the callers by following the promise chain.
 * Call this at most once per call: a second rejected promise would have no handler, and crash the process.
 *
 * @param name - name of the call; empty if the message is sufficient
 */
export async function namedFailure(thrown: unknown, name: string): Promise<never> {
  // Rethrows TOO_BUSY errors unchanged, since a stack trace is too costly under overload; see `tooBusyError`.
  if (!(thrown instanceof StoreError) || thrown.code === 'TOO_BUSY') throw thrown;
  // Waits two microtasks, in which V8 links the callers and then the call's promise into the async stack trace.
  await Promise.resolve();
  await Promise.resolve();
  const { code, message, outcome, advice, reason, cause, compactedRevision, indexName, issues } = thrown;
  const options = { outcome, advice, reason, cause, compactedRevision, indexName, issues };
  const named = new StoreError(code, name === '' ? message : `${name}: ${message}`, options);
  throw thrown.key === undefined ? named : Object.assign(named, { key: thrown.key });
}
