import { readOptions } from '../../lib/base/read-options.ts';
import type { HeldLock } from './held-lock.ts';
import { LOCK_OPTIONS, type LockOptions, type LockSource } from './lock-acquirer.ts';
import { checkWork, type LockedWork, runOnce } from './run-with-lock.ts';

const CALLBACK_ADVICE = 'To run a function while holding a permit, call semaphore.run(work).';

/** A distributed lock with a limited number of holders. If the holders specify different limits, the smallest applies. */
export class Semaphore {
  readonly name: string;
  /** Maximum number of concurrent holders. */
  readonly permits: number;
  readonly #source: LockSource;

  constructor(source: LockSource, name: string, permits: number) {
    this.name = name;
    this.permits = permits;
    this.#source = source;
  }

  /**
   * Waits for a permit, holds it while `work` runs, and resolves to the result of `work`. `timeoutMs` limits only the wait.
   *
   * @throws StoreError LOCK_GONE once `work` has ended, if the permit was lost before
   */
  async run<Result>(work: LockedWork<Result>, options: LockOptions = {}): Promise<Result> {
    checkWork(work, 'semaphore.run(async ({ fence, signal }) => …)');
    options = readOptions(arguments, { call: 'run()', at: 1, known: LOCK_OPTIONS });
    return runOnce(await this.acquire(options), work, options.signal);
  }

  /** Waits for one of the permits. */
  async acquire(options: LockOptions = {}): Promise<HeldLock> {
    options = readOptions(arguments, {
      call: 'acquire()',
      at: 0,
      known: LOCK_OPTIONS,
      advice: CALLBACK_ADVICE,
    });
    return this.#source.lock({ name: this.name, holders: this.permits }, options);
  }

  /** Acquires a permit if one is free; otherwise resolves to undefined. */
  async tryAcquire(options: LockOptions = {}): Promise<HeldLock | undefined> {
    options = readOptions(arguments, {
      call: 'tryAcquire()',
      at: 0,
      known: LOCK_OPTIONS,
      advice: CALLBACK_ADVICE,
    });
    return this.#source.acquire({ name: this.name, holders: this.permits, wait: false }, options);
  }
}
