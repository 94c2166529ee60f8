import { readOptions } from '../../lib/base/read-options.ts';
import type { HeldLock } from './held-lock.ts';
import { LOCK_OPTIONS, type LockOptions, type LockSource } from './lock-acquirer.ts';
import { checkWork, type LockedWork, runOnce } from './run-with-lock.ts';

const CALLBACK_ADVICE = 'To run a function while holding the lock, call mutex.run(work).';

/** A fair distributed lock with one holder at a time. Clients acquire it in the order of their requests. */
export class Mutex {
  readonly name: string;
  readonly #source: LockSource;

  constructor(source: LockSource, name: string) {
    this.name = name;
    this.#source = source;
  }

  /**
   * Waits for the lock, holds it while `work` runs, and resolves to the result of `work`. `timeoutMs` limits only the wait.
   *
   * @throws StoreError LOCK_GONE once `work` has ended, if the lock was lost before
   */
  async run<Result>(work: LockedWork<Result>, options: LockOptions = {}): Promise<Result> {
    checkWork(work, 'mutex.run(async ({ fence, signal }) => …)');
    options = readOptions(arguments, { call: 'run()', at: 1, known: LOCK_OPTIONS });
    const held = await this.#source.lock({ name: this.name, holders: 1 }, options);
    return runOnce(held, work, options.signal);
  }

  /** Waits until the client holds the lock. */
  async lock(options: LockOptions = {}): Promise<HeldLock> {
    options = readOptions(arguments, { call: 'lock()', at: 0, known: LOCK_OPTIONS, advice: CALLBACK_ADVICE });
    return this.#source.lock({ name: this.name, holders: 1 }, options);
  }

  /** Acquires the lock if it is free; otherwise resolves to undefined. */
  async tryLock(options: LockOptions = {}): Promise<HeldLock | undefined> {
    options = readOptions(arguments, {
      call: 'tryLock()',
      at: 0,
      known: LOCK_OPTIONS,
      advice: CALLBACK_ADVICE,
    });
    return this.#source.acquire({ name: this.name, holders: 1, wait: false }, options);
  }
}
