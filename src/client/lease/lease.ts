import { TIMER_MS_MAX } from '../../lib/base/cap-timer-delays.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { readOptions } from '../../lib/base/read-options.ts';
import { clearTimeout, performance, setTimeout } from '../../lib/process/node-globals.ts';
import { WAIT_OPTIONS, WRITE_OPTIONS } from '../calls/option-rules.ts';
import type { CallOptions, WriteOptions } from '../options.ts';
import { formatLeaseId, type LeaseId } from './lease-id.ts';

/** Allowed clock drift between client and leader, as a fraction of the TTL. Matches the nodes' `clockDriftMax`. */
export const CLOCK_DRIFT_SHARE = 0.1;

/** The TTL of a lease, and how much of it remains. */
export interface LeaseTime {
  readonly ttlMs: number;
  readonly leftMs: number;
}

/** Requests that a lease makes. */
export interface LeaseHost {
  revoke(id: LeaseId, options: CallOptions): Promise<unknown>;
  timeToLive(id: LeaseId, options: CallOptions): Promise<LeaseTime | undefined>;
  keys(id: LeaseId, options: CallOptions): Promise<readonly string[]>;
  /** Records that the application no longer needs the lease, so that the process may exit. */
  letGo(id: LeaseId): void;
}

/**
 * A lease that its client renews automatically. When it expires or is revoked, all keys attached to it are deleted in one
 * revision.
 *
 * `revoke` ends the lease, as does the end of an `await using` block. Until then the lease keeps the process alive, even
 * while the cluster is unavailable. If the process dies or the client is closed first, the lease expires after its TTL.
 */
export class Lease implements AsyncDisposable {
  readonly id: LeaseId;
  readonly ttlMs: number;
  readonly #host: LeaseHost;
  readonly #abortController = new AbortController();
  /** When the last acknowledged renewal was sent, on the clock of `performance.now()`. */
  #renewedMs: number;
  /** Whether a revocation has started but not yet succeeded. */
  #isRevoking = false;
  #timer: NodeJS.Timeout | undefined;

  /** @param sentMs - time at which the request that granted the lease was sent */
  constructor(id: LeaseId, ttlMs: number, sentMs: number, host: LeaseHost) {
    this.id = id;
    this.ttlMs = ttlMs;
    this.#renewedMs = sentMs;
    this.#host = host;
    this.#scheduleExpiry();
  }

  /**
   * Aborted before the cluster can expire the lease, so that the holder stops in time. Without a renewal, this happens
   * 0.9 × TTL after the last acknowledged renewal was sent, on the client's clock. The margin covers clock drift.
   *
   * A paused process cannot notice the abort, so use conditional writes for data that two holders must never change
   * concurrently.
   */
  get signal(): AbortSignal {
    // Checks the expiry here too, since the timer fires late if the process was busy or paused.
    if (performance.now() >= this.endsMs) this.end('it was not renewed in time');
    return this.#abortController.signal;
  }

  /** Fetches the remaining TTL from the cluster; undefined if the lease no longer exists. */
  async timeToLive(options: CallOptions = {}): Promise<LeaseTime | undefined> {
    options = readOptions(arguments, { call: 'timeToLive()', at: 0, known: WAIT_OPTIONS });
    return this.#host.timeToLive(this.id, options);
  }

  /** Lists the keys attached to the lease, as text. */
  async keys(options: CallOptions = {}): Promise<readonly string[]> {
    options = readOptions(arguments, { call: 'keys()', at: 0, known: WAIT_OPTIONS });
    return this.#host.keys(this.id, options);
  }

  /** Revokes the lease and deletes its keys. Does nothing if the lease is already lost. If this fails, call it again. */
  async revoke(options: WriteOptions = {}): Promise<void> {
    options = readOptions(arguments, { call: 'revoke()', at: 0, known: WRITE_OPTIONS });
    this.#host.letGo(this.id);
    if (this.signal.aborted && !this.#isRevoking) return;
    this.#isRevoking = true;
    await this.#host.revoke(this.id, options);
    this.#isRevoking = false;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.revoke();
  }

  /**
   * Time at which the client considers the lease expired, unless it is renewed first.
   *
   * @internal
   */
  get endsMs(): number {
    return this.#renewedMs + this.ttlMs * (1 - CLOCK_DRIFT_SHARE);
  }

  /** @internal */
  get renewedMs(): number {
    return this.#renewedMs;
  }

  /**
   * Records that a renewal was acknowledged.
   *
   * @param sentMs - when the renewal was sent
   * @internal
   */
  renewed(sentMs: number): void {
    this.#renewedMs = Math.max(this.#renewedMs, sentMs);
  }

  /**
   * Aborts the signal.
   *
   * @param reason - completes the error message
   * @internal
   */
  end(reason: string): void {
    clearTimeout(this.#timer);
    if (this.#abortController.signal.aborted) return;
    this.#abortController.abort(
      new StoreError('LEASE_GONE', `the lease ${formatLeaseId(this.id)} is gone: ${reason}`),
    );
  }

  /** Sets a timer for the lease's expiry. If a renewal has moved the expiry by the time it fires, the timer is set again. */
  #scheduleExpiry(): void {
    const leftMs = this.endsMs - performance.now();
    if (leftMs <= 0) return this.end('it was not renewed in time');
    this.#timer = setTimeout(() => this.#scheduleExpiry(), Math.min(leftMs, TIMER_MS_MAX));
    this.#timer.unref();
  }
}
