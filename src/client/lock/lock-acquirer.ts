import type { LockRefusal, LockResult } from '../../core/machine/store/lock/lock-requests.ts';
import { StoreError } from '../../lib/base/errors.ts';
import type { Rules } from '../../lib/base/read-fields.ts';
import { performance } from '../../lib/process/node-globals.ts';
import { untilAborted } from '../../lib/process/on-abort.ts';
import { Backoff, sleep, waitAtMost } from '../../lib/process/retry.ts';
import { warnOnce } from '../../lib/process/warn-once.ts';
import { toBinary, toValue, type Bytes } from '../bytes.ts';
import { closedError } from '../calls/call-outcome.ts';
import { CALL_OPTIONS } from '../calls/option-rules.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import type { Lease } from '../lease/lease.ts';
import type { LeasesClient } from '../lease/leases-client.ts';
import { unexpectedKind } from '../machine-client.ts';
import type { CallOptions } from '../options.ts';
import { HeldLock } from './held-lock.ts';
import { LockSession } from './lock-session.ts';
import { WITHDRAW_MS } from './run-with-lock.ts';
import { WaitDeadline } from './wait-deadline.ts';

/** Default lease TTL in ms. If a lock's holder dies, the next waiter gets the lock after this time. */
export const LOCK_TTL_MS = 10_000;

/** Minimum and maximum backoff before requesting a lease again, in ms. */
const BACKOFF_MIN_MS = 20;
const BACKOFF_MAX_MS = 1_000;

/** Time in ms past the client's timeout for the grant of a lease to fail with its own error, which names the cause. */
const GRANT_FAILURE_MS = 100;

/** Number of leases in a row that expire without any renewal, after which the client warns that their TTL is too short. */
const UNRENEWED_LEASES_MAX = 3;

export const LOCK_OPTIONS: Rules<LockOptions> = { ...CALL_OPTIONS, ttlMs: 'number', program: 'string' };

/** Options of every call that acquires a lock. */
export interface LockOptions extends CallOptions {
  /**
   * Time after which the call fails with TIMEOUT. By default, `tryLock` and `tryAcquire` have the client's timeout, and
   * the others none. A call that gives up withdraws its request; without a response within a second, the request may
   * stay until its TTL expires.
   */
  readonly timeoutMs?: number;
  /** If the holder dies, the next waiter gets the lock after this time; 10 s by default. */
  readonly ttlMs?: number;
  /** Name of the holder's process in the list of locks. Defaults to the script name and process id. */
  readonly program?: string;
}

/** A request to acquire a lock. */
export interface LockAcquireRequest {
  readonly name: string;
  /** Maximum number of concurrent holders. */
  readonly holders: number;
  /** Whether to wait for the lock. */
  readonly wait: boolean;
  readonly value?: Bytes;
}

/** Acquires locks of any name for a client. */
export interface LockSource {
  /** Waits until a lock is acquired. */
  lock(request: Omit<LockAcquireRequest, 'wait'>, options: LockOptions): Promise<HeldLock>;
  /**
   * Acquires a lock. Resolves to undefined if the lock is taken and `wait` is false. A call that is aborted or times
   * out withdraws its request.
   */
  acquire(request: LockAcquireRequest, options: LockOptions): Promise<HeldLock | undefined>;
}

/** Acquires distributed locks for a client. All locks with the same TTL share one lease. */
export class LockAcquirer implements LockSource {
  readonly #channel: ClusterChannel;
  readonly #leases: LeasesClient;
  readonly #sessions = new Map<number, Promise<LockSession>>();
  readonly #pending = new Map<WaitDeadline, Promise<unknown>>();
  /** For each TTL, how many leases in a row have expired without a renewal. */
  readonly #unrenewedLeases = new Map<number, number>();
  #isClosed = false;

  constructor(channel: ClusterChannel, leases: LeasesClient) {
    this.#channel = channel;
    this.#leases = leases;
  }

  async lock(request: Omit<LockAcquireRequest, 'wait'>, options: LockOptions): Promise<HeldLock> {
    for (;;) {
      const held = await this.acquire({ ...request, wait: true }, options);
      if (held !== undefined) return held;
    }
  }

  async acquire(request: LockAcquireRequest, options: LockOptions): Promise<HeldLock | undefined> {
    const { signal, timeoutMs = request.wait ? Infinity : this.#tryTimeoutMs } = options;
    const deadline = new WaitDeadline(request, signal, timeoutMs);
    if (this.#isClosed) deadline.giveUp(closedError());
    const releaseProcess = this.#channel.hold?.();
    const acquired = this.#acquire(request, options, deadline);
    this.#pending.set(deadline, acquired);
    try {
      return await acquired;
    } finally {
      this.#pending.delete(deadline);
      deadline.end();
      releaseProcess?.();
    }
  }

  /**
   * Fails the pending calls with CLOSED, and waits briefly until they have withdrawn their requests. Held locks stay, since
   * their holders need time to stop. Returns undefined if there is nothing to wait for.
   */
  close(): Promise<unknown> | undefined {
    this.#isClosed = true;
    for (const deadline of this.#pending.keys()) deadline.giveUp(closedError());
    if (this.#pending.size === 0 || this.#channel.isUnavailable === true) return undefined;
    return Promise.allSettled(this.#pending.values());
  }

  /** Opens a session with a lease of its own, which the caller revokes. Waits through an outage until `signal` aborts. */
  async openSession(ttlMs: number, signal: AbortSignal): Promise<LockSession> {
    const lease = await this.#leases.open({ ttlMs, signal, timeoutMs: Infinity });
    this.#warnIfNeverRenewed(lease);
    try {
      signal.throwIfAborted();
      return await untilAborted(LockSession.open(this.#channel, lease), signal);
    } catch (error) {
      await waitAtMost(lease.revoke({ timeoutMs: WITHDRAW_MS }), WITHDRAW_MS).catch(() => undefined);
      throw error;
    }
  }

  get #tryTimeoutMs(): number {
    return (this.#channel.timeoutMs ?? Infinity) + GRANT_FAILURE_MS;
  }

  async #acquire(
    { name, holders, wait, value }: LockAcquireRequest,
    { ttlMs = LOCK_TTL_MS, program }: LockOptions,
    deadline: WaitDeadline,
  ): Promise<HeldLock | undefined> {
    const key = toBinary(name);
    const fields = {
      name: key,
      holders,
      wait,
      ...(value !== undefined && { value: toValue(value) }),
      ...(program !== undefined && { process: program }),
    };
    let lost: number | undefined;
    // The signal was aborted before the call; see `rejectLater`.
    if (deadline.hasGivenUp) await sleep(0);
    for (;;) {
      const session = await this.#sessionFor(ttlMs, wait, deadline);
      // Releases the lost request first; otherwise it could get the lock and hold it until its lease expires.
      if (lost !== undefined) await deadline.during(session.release(key, lost));
      lost = undefined;
      if (deadline.hasGivenUp) await deadline.check();
      const acquiring = session.acquire(fields);
      // After the deadline, no caller would receive the lock. It is not waited for, since it would keep the process
      // alive.
      const grant = acquiring.then((result) =>
        deadline.hasGivenUp ? 'lost' : waitForGrant(session, name, key, result),
      );
      try {
        const held = await deadline.during(grant);
        if (held !== 'lost') {
          // A busy process may read the grant only after the lease has ended.
          if (held?.signal.aborted !== true) return held;
          void held.release();
        }
        const result = await acquiring;
        if ('token' in result) lost = result.token;
      } catch (error) {
        if (session.lease.signal.aborted && !deadline.hasGivenUp) continue;
        const withdrawn = acquiring.then(
          (result) => ('token' in result ? session.release(key, result.token) : undefined),
          () => undefined,
        );
        // Waits briefly for the withdrawal: if the caller closed its client first, the request would stay queued until its
        // lease expires.
        await waitAtMost(withdrawn, WITHDRAW_MS, { ref: false });
        throw error;
      }
    }
  }

  /** Finds or opens the lock session for this TTL. If `wait` is true, keeps retrying through a cluster outage. */
  async #sessionFor(ttlMs: number, wait: boolean, deadline: WaitDeadline): Promise<LockSession> {
    const backoff = new Backoff(BACKOFF_MIN_MS, BACKOFF_MAX_MS);
    for (;;) {
      try {
        if (deadline.hasGivenUp) await deadline.check();
        return await deadline.during(this.#session(ttlMs));
      } catch (error) {
        const mayPass = error instanceof StoreError && error.retryable && error.code !== 'CLOSED';
        if (!wait || deadline.hasGivenUp || !mayPass) throw error;
        deadline.lastError = error;
        await deadline.during(sleep(backoff.nextMs()));
        await deadline.during(this.#channel.ready({ timeoutMs: Infinity, signal: deadline.signal }));
      }
    }
  }

  #session(ttlMs: number): Promise<LockSession> {
    const known = this.#sessions.get(ttlMs);
    if (known !== undefined) return known;
    const forget = (): void => {
      if (this.#sessions.get(ttlMs) === opened) this.#sessions.delete(ttlMs);
    };
    const opened = this.#leases.open({ ttlMs }).then(async (lease) => {
      lease.signal.addEventListener('abort', forget);
      this.#warnIfNeverRenewed(lease);
      const session = await LockSession.open(this.#channel, lease);
      session.endWhenIdle();
      return session;
    });
    this.#sessions.set(ttlMs, opened);
    opened.catch(forget);
    return opened;
  }

  /** A lease that the cluster grants, but that expires before its first renewal, cannot hold a lock. */
  #warnIfNeverRenewed(lease: Lease): void {
    const { ttlMs, renewedMs: grantedMs, signal } = lease;
    const onEnd = (): void => {
      const hasExpiredUnrenewed = lease.renewedMs === grantedMs && performance.now() >= lease.endsMs;
      if (!hasExpiredUnrenewed) return void this.#unrenewedLeases.delete(ttlMs);
      const count = (this.#unrenewedLeases.get(ttlMs) ?? 0) + 1;
      this.#unrenewedLeases.set(ttlMs, count);
      if (count !== UNRENEWED_LEASES_MAX) return;
      const message = `a lock's TTL of ${ttlMs} ms is too short to be renewed in time: raise ttlMs, which is in milliseconds`;
      warnOnce(message, { code: 'KVORUM_TTL_TOO_SHORT' });
    };
    if (signal.aborted) onEnd();
    else signal.addEventListener('abort', onEnd);
  }
}

/** Waits until a request holds its lock. The result is undefined if the lock is taken, and the request did not wait. */
export function waitForGrant(
  session: LockSession,
  name: string,
  key: string,
  result: LockResult,
): Promise<HeldLock | undefined | 'lost'> | HeldLock | undefined | 'lost' {
  switch (result.kind) {
    case 'held':
      return new HeldLock(session, name, key, result.token);
    case 'waiting':
      return new Promise((resolve) => {
        const { token } = result;
        session.listen(token, (isHeld) => resolve(isHeld ? new HeldLock(session, name, key, token) : 'lost'));
      });
    case 'refused':
      if (result.reason === 'taken') return undefined;
      if (result.reason !== 'lease-gone') throw refusal(name, result.reason);
      session.lease.end('the cluster expired or revoked it');
      return 'lost';
    case 'released':
    default:
      throw unexpectedKind(result.kind);
  }
}

function refusal(name: string, reason: LockRefusal): StoreError {
  return reason === 'lease-full'
    ? new StoreError('TOO_BUSY', 'this client holds or waits for too many locks')
    : new StoreError('TOO_BUSY', `too many clients are waiting for the lock ${JSON.stringify(name)}`);
}
