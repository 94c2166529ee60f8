import type { Fence } from '../../core/machine/store/keys/kv-types.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { checkArguments } from '../../lib/base/read-options.ts';
import type { Lease } from '../lease/lease.ts';

/** Called when the cluster grants a lock request (`isHeld` is true), or when the request or its lock is lost (false). */
export type LockStateListener = (isHeld: boolean) => void;

/** Manages the locks of one lease. */
export interface LockHost {
  readonly lease: Lease;
  /** Keeps the process alive until the returned function is called. */
  hold?(): () => void;
  /** Calls `listener` on each subsequent state change of a request. */
  listen(token: number, listener: LockStateListener): void;
  /**
   * Releases a lock, or withdraws a waiting request. Resolves once the cluster has done so, or once the lease has ended.
   *
   * @param onGone - called if the cluster no longer had the request
   */
  release(name: string, token: number, onGone?: () => void): Promise<void>;
}

/**
 * A distributed lock that this client holds. `release` releases it, as does the end of an `await using` block. If the
 * process dies, the next waiter gets the lock once the lease's TTL has expired.
 */
export class HeldLock implements AsyncDisposable {
  readonly name: string;
  /** Fencing token, which increases with each new holder of the lock. */
  readonly token: number;
  /**
   * Fencing token to pass to any write. The cluster rejects that write with LOCK_GONE once the lock is no longer held.
   * A held lock that is passed as the options of a write fences it too.
   */
  readonly fence: Fence;
  readonly #session: LockHost;
  readonly #lost = new AbortController();
  readonly #releaseProcess: (() => void) | undefined;
  #released: Promise<void> | undefined;
  #wasGone = false;

  /** @param key - lock name as a binary string */
  constructor(session: LockHost, name: string, key: string, token: number) {
    this.name = name;
    this.token = token;
    this.fence = { lock: key, token };
    this.#session = session;
    this.#releaseProcess = session.hold?.();
    session.listen(token, (isHeld) => {
      if (!isHeld) this.lose();
    });
  }

  /**
   * Aborted before the cluster can give the lock to another client, according to this client's clock. Also aborted if
   * an operator breaks the lock or revokes its lease, and by `Election.resign`, but not by `release`.
   *
   * A paused process cannot notice this in time, so protect data with a `fence`.
   */
  get signal(): AbortSignal {
    if (this.#released === undefined && this.#session.lease.signal.aborted) this.lose();
    return this.#lost.signal;
  }

  /** @internal Whether the release has found the lock already broken or revoked. The signal may not have shown that yet. */
  get wasGone(): boolean {
    return this.#wasGone;
  }

  /** Releases the lock. Resolves once the next waiter can acquire it, or once the lease has ended. */
  async release(): Promise<void> {
    checkArguments(arguments, { call: 'release()', count: 0 });
    this.#released ??= this.#session
      .release(this.fence.lock, this.token, () => (this.#wasGone = true))
      .finally(this.#releaseProcess);
    return this.#released;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  /** @internal Aborts the signal. */
  lose(): void {
    if (!this.#lost.signal.aborted)
      this.#lost.abort(
        new StoreError('LOCK_GONE', `the lock ${JSON.stringify(this.name)} is no longer held`),
      );
  }
}
