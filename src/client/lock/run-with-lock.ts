import type { Fence } from '../../core/machine/store/keys/kv-types.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { onAbort } from '../../lib/process/on-abort.ts';
import { waitAtMost } from '../../lib/process/retry.ts';
import type { HeldLock } from './held-lock.ts';

/** Maximum time in ms that a cancelled call waits for the cluster to withdraw its request, or to release its lock. */
export const WITHDRAW_MS = 1_000;

/** What a function gets while it holds a lock. Pass it as the options of a write to fence that write. */
export interface LockScope {
  /** Fencing token for writes. The cluster rejects them with LOCK_GONE once the lock is no longer held. */
  readonly fence: Fence;
  /** The number of the fencing token, for other databases. It increases with each new holder. */
  readonly token: number;
  /** Aborted when the lock is lost or released, when the client is closed, and when the caller's own signal aborts. */
  readonly signal: AbortSignal;
}

/** A function that runs while a lock is held. It must stop once its `signal` is aborted. */
export type LockedWork<Result> = (scope: LockScope) => Result | PromiseLike<Result>;

/** A result, or the error that reports a lock which was lost before the work ended. */
export type LockOutcome<Result> =
  | { readonly kind: 'done'; readonly result: Result }
  | { readonly kind: 'lost'; readonly error: StoreError };

/**
 * Runs `work`, and then releases the lock. An error of `work` is thrown, unless the lock was lost before.
 *
 * @param signal - the caller's signal, which asks `work` to stop
 */
export async function runWithLock<Result>(
  lock: HeldLock,
  work: LockedWork<Result>,
  signal: AbortSignal | undefined,
): Promise<LockOutcome<Result>> {
  const stop = new AbortController();
  const sources = signal === undefined ? [lock.signal] : [lock.signal, signal];
  const unlisteners = sources.map((source) => onAbort(source, () => stop.abort(source.reason)));
  const isLost = (): boolean => lock.signal.aborted;
  const run = async (): Promise<Result> => {
    // The lock may have been lost, or the caller may have aborted, since the grant.
    if (isLost() || signal?.aborted === true) throw abortedError(lock.name, signal);
    return work({ fence: lock.fence, token: lock.token, signal: stop.signal });
  };
  const [settled] = await Promise.allSettled([run()]);
  const wasLost = isLost();
  for (const unlisten of unlisteners) unlisten();
  stop.abort(new StoreError('LOCK_GONE', `the lock ${JSON.stringify(lock.name)} was released`));
  await release(lock, signal);
  // A fenced write can fail before the notification of the loss arrives.
  if (wasLost || lock.wasGone)
    return lostOutcome(lock, settled.status === 'rejected' ? settled.reason : undefined);
  if (settled.status === 'rejected') throw settled.reason;
  return { kind: 'done', result: settled.value };
}

/**
 * Like `runWithLock`, for a caller that does not try again.
 *
 * @throws StoreError LOCK_GONE once `work` has ended, if the lock was lost before
 */
export async function runOnce<Result>(
  lock: HeldLock,
  work: LockedWork<Result>,
  signal: AbortSignal | undefined,
): Promise<Result> {
  const outcome = await runWithLock(lock, work, signal);
  if (outcome.kind === 'lost') throw outcome.error;
  return outcome.result;
}

/** During an outage, a release lasts until the lease ends. After the caller's abort, it continues in the background. */
async function release(lock: HeldLock, signal: AbortSignal | undefined): Promise<void> {
  const released = lock.release();
  if (signal === undefined) return released;
  let unlisten: (() => void) | undefined;
  const aborted = new Promise<void>((resolve) => {
    if (signal.aborted) resolve();
    else unlisten = onAbort(signal, resolve);
  });
  await Promise.race([released, aborted]).finally(unlisten);
  await waitAtMost(released, WITHDRAW_MS);
}

/** @throws StoreError BAD_REQUEST */
export function checkWork(work: unknown, example: string): void {
  if (typeof work === 'function') return;
  throw new StoreError('BAD_REQUEST', 'the work must be a function', { advice: `Call it as in ${example}.` });
}

/** Returns the error of a lock call that its caller has aborted. */
export function abortedError(name: string, signal: AbortSignal | undefined): StoreError {
  const message = `lock ${JSON.stringify(name)}: the call was aborted`;
  return new StoreError('ABORTED', message, { outcome: 'not-applied', cause: signal?.reason });
}

function lostOutcome({ name }: HeldLock, cause: unknown): LockOutcome<never> {
  const message = `the lock ${JSON.stringify(name)} was lost before its work ended`;
  return { kind: 'lost', error: new StoreError('LOCK_GONE', message, { outcome: 'unknown', cause }) };
}
