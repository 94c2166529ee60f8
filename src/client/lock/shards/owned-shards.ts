import { StoreError } from '../../../lib/base/errors.ts';
import { AbortScope } from '../../../lib/process/abort-scope.ts';
import { performance, setImmediate } from '../../../lib/process/node-globals.ts';
import { onAbort } from '../../../lib/process/on-abort.ts';
import { Backoff, sleep } from '../../../lib/process/retry.ts';
import { toBinary } from '../../bytes.ts';
import type { ScheduleClock } from '../../cluster-channel.ts';
import { retryTransient } from '../../jobs/retry-transient.ts';
import type { HeldLock } from '../held-lock.ts';
import { waitForGrant } from '../lock-acquirer.ts';
import type { LockSession } from '../lock-session.ts';
import type { LockScope } from '../run-with-lock.ts';
import type { ShardGroup } from './shard-group.ts';

/** Minimum and maximum backoff in ms before a function that has thrown is called again. */
const BACKOFF_MIN_MS = 100;
const BACKOFF_MAX_MS = 30_000;
/** Delay in ms before a function that has returned is called again. */
const REPEAT_MS = 1_000;

/** What a function gets while it owns a shard. Pass it as the options of a write to fence that write. */
export interface ShardScope extends LockScope {
  /** Number of the shard, from 0 to `count - 1`. */
  readonly shard: number;
}

/** What one member does with its shards. */
export interface ShardDuty {
  readonly group: ShardGroup;
  readonly id: string;
  readonly work: (scope: ShardScope) => unknown;
  readonly stopMs: number;
  readonly report: (error: unknown, shard: number) => void;
  /** Aborted when the client's channel closes. No lock can be released then, so no function is waited for. */
  readonly closed: AbortSignal;
  /** The clock of an in-memory store, whose `advance` shortens the delays. */
  readonly clock: ScheduleClock | undefined;
}

/**
 * The shards of one lease. For each shard that is assigned to the member, it waits for the shard's lock, and keeps the
 * member's function running. It releases a lock only after that function has ended, or `stopMs` after aborting it.
 */
export class OwnedShards {
  readonly #duty: ShardDuty;
  readonly #session: LockSession;
  readonly #onFailure: (error: unknown) => void;
  readonly #assigned = new Map<number, AbortController>();
  /** One task for each shard that is assigned, or whose function is still stopping. */
  readonly #tasks = new Set<Promise<void>>();

  /** @param onFailure - called if the cluster refuses a lock for good */
  constructor(duty: ShardDuty, session: LockSession, onFailure: (error: unknown) => void) {
    this.#duty = duty;
    this.#session = session;
    this.#onFailure = onFailure;
  }

  /** Takes these shards, and gives up all others. */
  set(shards: readonly number[]): void {
    const wanted = new Set(shards);
    const moved = new StoreError('LOCK_GONE', 'the member gives up the shard');
    for (const [shard, stop] of this.#assigned) {
      if (wanted.has(shard)) continue;
      this.#assigned.delete(shard);
      stop.abort(moved);
    }
    for (const shard of wanted) {
      if (this.#assigned.has(shard)) continue;
      const stop = new AbortController();
      this.#assigned.set(shard, stop);
      const task: Promise<void> = this.#own(shard, stop.signal)
        .catch(this.#onFailure)
        .finally(() => this.#tasks.delete(task));
      this.#tasks.add(task);
    }
  }

  /** Gives up all shards. Resolves once their functions have ended or had `stopMs`; the releases may still be in flight. */
  async close(): Promise<void> {
    this.set([]);
    await Promise.all(this.#tasks);
  }

  /** Repeats, because an operator may break the lock. A shard that returns while it stops queues behind its old lock. */
  async #own(shard: number, stop: AbortSignal): Promise<void> {
    while (!stop.aborted && !this.#session.lease.signal.aborted) {
      const lock = await this.#acquire(shard, stop);
      if (lock === undefined) continue;
      await this.#keepWorking(shard, lock, AbortSignal.any([stop, lock.signal]));
      void lock.release();
    }
  }

  /** Waits for a shard's lock. Resolves to undefined if the request is lost, or at once when `stop` aborts. */
  #acquire(shard: number, stop: AbortSignal): Promise<HeldLock | undefined> {
    const session = this.#session;
    const name = this.#duty.group.lockName(shard);
    const key = toBinary(name);
    const fields = { name: key, holders: 1, wait: true, process: this.#duty.id };
    const requested = retryTransient(stop, () => session.acquire(fields));
    const granted = requested.then((result) =>
      stop.aborted ? 'lost' : waitForGrant(session, name, key, result),
    );
    return new Promise((resolve, reject) => {
      const unlisten = onAbort(stop, () => withdraw());
      const withdraw = (): void => {
        resolve(undefined);
        // A lock that was granted in the same moment also keeps the process alive, until it is released.
        void granted.then((held) => (typeof held === 'object' ? held.release() : undefined), ignore);
        void requested.then(
          (result) => ('token' in result ? session.release(key, result.token) : undefined),
          ignore,
        );
      };
      granted
        .then((held) => (typeof held === 'object' ? resolve(held) : withdraw()))
        .catch((error: unknown) => (session.lease.signal.aborted ? resolve(undefined) : reject(error)))
        .finally(unlisten);
    });
  }

  /** Calls the function again whenever it ends. The lock stays meanwhile, since another member would fail too. */
  async #keepWorking(shard: number, lock: HeldLock, owning: AbortSignal): Promise<void> {
    const backoff = new Backoff(BACKOFF_MIN_MS, BACKOFF_MAX_MS);
    // Reading the lock's signal checks the lease's clock, whose timer fires late in a process that was paused.
    const isOwner = (): boolean => !lock.signal.aborted && !owning.aborted;
    while (isOwner()) {
      const startMs = performance.now();
      const outcome = await this.#call(shard, lock, owning);
      if (outcome === 'abandoned' && !this.#duty.closed.aborted) {
        const message = `the function has not ended ${this.#duty.stopMs} ms after its signal aborted, so the shard moves on`;
        this.#duty.report(
          new StoreError('TIMEOUT', message, { advice: 'Stop when `signal` aborts.' }),
          shard,
        );
      }
      if (outcome === 'abandoned' || !isOwner()) return;
      if (outcome.status === 'fulfilled' || performance.now() - startMs > BACKOFF_MAX_MS) backoff.reset();
      if (outcome.status === 'rejected') this.#duty.report(outcome.reason, shard);
      await this.#sleep(outcome.status === 'rejected' ? backoff.nextMs() : REPEAT_MS, owning);
    }
  }

  async #call(
    shard: number,
    { fence, token }: HeldLock,
    owning: AbortSignal,
  ): Promise<PromiseSettledResult<unknown> | 'abandoned'> {
    using call = new AbortScope(owning);
    using grace = new AbortScope(this.#duty.closed);
    const abandoned = Promise.withResolvers<'abandoned'>();
    const abandon = async (): Promise<void> => {
      await this.#sleep(this.#duty.stopMs, grace.signal);
      // If time has jumped, as after a pause, the function has not yet had a turn in which to see its signal.
      setImmediate(() => abandoned.resolve('abandoned'));
    };
    const unlisten = onAbort(call.signal, () => void abandon());
    const called = Promise.try(this.#duty.work, { shard, fence, token, signal: call.signal });
    const ended = Promise.allSettled([called]).then(([outcome]) => outcome);
    return await Promise.race([ended, abandoned.promise]).finally(unlisten);
  }

  async #sleep(delayMs: number, signal: AbortSignal): Promise<void> {
    const { clock } = this.#duty;
    using scope = new AbortScope(signal);
    const slept = sleep(delayMs, { signal: scope.signal });
    await (clock === undefined
      ? slept
      : Promise.race([slept, clock.until(clock.nowMs() + delayMs, scope.signal)]));
  }
}

function ignore(): void {}
