import type { LockRefusal, LockResult } from '../../core/machine/store/lock/lock-requests.ts';
import { TIMER_MS_MAX } from '../../lib/base/cap-timer-delays.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { clearTimeout, setTimeout } from '../../lib/process/node-globals.ts';
import { onAbort } from '../../lib/process/on-abort.ts';
import { Backoff, sleep, waitAtMost } from '../../lib/process/retry.ts';
import { toBinary, toValue, type Bytes } from '../bytes.ts';
import { checkOptionNames } from '../calls/option-names.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import type { LeasesClient } from '../lease/leases-client.ts';
import { unexpectedKind } from '../machine-client.ts';
import type { CallOptions } from '../options.ts';
import { HeldLock } from './held-lock.ts';
import { LockSession } from './lock-session.ts';

/** Default lease TTL in ms. If a lock's holder dies, the next waiter gets the lock after this time. */
const TTL_MS = 10_000;

/** Maximum time in ms that a cancelled call waits for the cluster to withdraw its lock request. */
export const WITHDRAW_MS = 1_000;

/** Minimum and maximum backoff before requesting a lease again, in ms. */
const BACKOFF_MIN_MS = 20;
const BACKOFF_MAX_MS = 1_000;

/** Options of every call that acquires a lock. */
export interface LockOptions extends CallOptions {
  /** Time after which the call fails with TIMEOUT. By default it waits indefinitely. */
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

  async acquire(
    { name, holders, wait, value }: LockAcquireRequest,
    options: LockOptions,
  ): Promise<HeldLock | undefined> {
    const known = { signal: true, timeoutMs: true, ttlMs: true, program: true } as const;
    checkOptionNames(options, { call: 'a lock', known });
    const { signal, timeoutMs = Infinity, ttlMs = TTL_MS, program } = options;
    const key = toBinary(name);
    const wanted = {
      name: key,
      holders,
      wait,
      ...(value !== undefined && { value: toValue(value) }),
      ...(program !== undefined && { process: program }),
    };
    const deadline = new WaitDeadline(name, signal, timeoutMs);
    const releaseProcess = this.#channel.hold?.();
    let lost: number | undefined;
    try {
      // The signal was aborted before the call; see `rejectLater`.
      if (deadline.isOver) await sleep(0);
      for (;;) {
        const session = await this.#sessionFor(ttlMs, wait, deadline);
        // Releases the lost request first; otherwise it could get the lock and hold it until its lease expires.
        if (lost !== undefined) await deadline.during(session.release(key, lost));
        lost = undefined;
        const asked = session.acquire(wanted);
        const turn = asked.then((result) => waitForGrant(session, name, key, result));
        try {
          const held = await deadline.during(turn);
          if (held !== 'lost') {
            // A busy process may read the grant only after the lease has ended.
            if (held?.signal.aborted !== true) return held;
            void held.release();
          }
          const result = await asked;
          if ('token' in result) lost = result.token;
        } catch (error) {
          if (session.lease.signal.aborted && !deadline.isOver) continue;
          const withdrawn = asked.then(
            (result) => ('token' in result ? session.release(key, result.token) : undefined),
            () => undefined,
          );
          // Waits briefly for the withdrawal: if the caller closed its client first, the request would stay queued until its
          // lease expires.
          await waitAtMost(withdrawn, WITHDRAW_MS, { ref: false });
          throw error;
        }
      }
    } finally {
      deadline.end();
      releaseProcess?.();
    }
  }

  /** Finds or opens the lock session for this TTL. If `wait` is true, keeps retrying through a cluster outage. */
  async #sessionFor(ttlMs: number, wait: boolean, deadline: WaitDeadline): Promise<LockSession> {
    const backoff = new Backoff(BACKOFF_MIN_MS, BACKOFF_MAX_MS);
    for (;;) {
      try {
        return await deadline.during(this.#session(ttlMs));
      } catch (error) {
        const mayPass = error instanceof StoreError && error.retryable && error.code !== 'CLOSED';
        if (!wait || deadline.isOver || !mayPass) throw error;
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
    const opened = this.#leases.open({ ttlMs }).then((lease) => {
      lease.signal.addEventListener('abort', forget);
      return LockSession.open(this.#channel, lease);
    });
    this.#sessions.set(ttlMs, opened);
    opened.catch(forget);
    return opened;
  }
}

function waitForGrant(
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

/** Ends a caller's wait when it is aborted or times out. */
class WaitDeadline {
  readonly #over: Promise<never>;
  readonly #end = new AbortController();
  #timer: NodeJS.Timeout | undefined;
  #unlisten: (() => void) | undefined;
  isOver = false;
  /** Last error from the cluster, which explains a long wait. */
  lastError: StoreError | undefined;

  constructor(name: string, signal: AbortSignal | undefined, timeoutMs: number) {
    const what = `lock ${JSON.stringify(name)}`;
    this.#over = new Promise((_, reject) => {
      const giveUp = (error: StoreError): void => {
        this.isOver = true;
        reject(error);
      };
      const abort = (): void =>
        giveUp(
          new StoreError('ABORTED', `${what}: the call was aborted`, {
            outcome: 'not-applied',
            cause: signal?.reason,
          }),
        );
      if (signal?.aborted === true) abort();
      else if (signal !== undefined) this.#unlisten = onAbort(signal, abort);
      if (timeoutMs > TIMER_MS_MAX) return;
      this.#timer = setTimeout(
        () =>
          giveUp(
            new StoreError('TIMEOUT', `${what}: it could not be acquired within ${timeoutMs} ms`, {
              outcome: 'not-applied',
              cause: this.lastError,
              advice: 'Wait longer, or see who holds it: `npx kvorum lock list`.',
            }),
          ),
        timeoutMs,
      );
    });
    this.#over.catch(() => undefined);
  }

  /** Aborted when the call stops waiting. */
  get signal(): AbortSignal {
    return this.#end.signal;
  }

  during<T>(work: Promise<T>): Promise<T> {
    return Promise.race([work, this.#over]);
  }

  end(): void {
    clearTimeout(this.#timer);
    this.#unlisten?.();
    this.#end.abort();
  }
}
