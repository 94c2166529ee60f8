import { checkArguments } from '../calls/option-names.ts';
import type { HeldLock } from './held-lock.ts';
import type { LockOptions, LockSource } from './lock-acquirer.ts';
import { checkWork, type LockedWork, runWithLock } from './run-with-lock.ts';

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
    checkArguments(arguments, { call: 'run()', effect: 'read', optionsAt: 1 });
    const held = await this.#source.lock({ name: this.name, holders: 1 }, options);
    const outcome = await runWithLock(held, work, options?.signal);
    if (outcome.kind === 'lost') throw outcome.error;
    return outcome.result;
  }

  /** Waits until the client holds the lock. */
  async lock(options: LockOptions = {}): Promise<HeldLock> {
    checkArguments(arguments, { call: 'lock()', effect: 'read', optionsAt: 0, advice: CALLBACK_ADVICE });
    return this.#source.lock({ name: this.name, holders: 1 }, options);
  }

  /** Acquires the lock if it is free; otherwise resolves to undefined. */
  async tryLock(options: LockOptions = {}): Promise<HeldLock | undefined> {
    checkArguments(arguments, { call: 'tryLock()', effect: 'read', optionsAt: 0, advice: CALLBACK_ADVICE });
    return this.#source.acquire({ name: this.name, holders: 1, wait: false }, options);
  }
}
