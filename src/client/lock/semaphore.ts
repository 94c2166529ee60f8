import { checkArguments } from '../calls/option-names.ts';
import type { HeldLock } from './held-lock.ts';
import type { LockOptions, LockSource } from './lock-acquirer.ts';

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

  /** Waits for one of the permits. */
  async acquire(options: LockOptions = {}): Promise<HeldLock> {
    checkArguments(arguments, { call: 'acquire()', effect: 'read', optionsAt: 0 });
    return this.#source.lock({ name: this.name, holders: this.permits }, options);
  }

  /** Acquires a permit if one is free; otherwise resolves to undefined. */
  async tryAcquire(options: LockOptions = {}): Promise<HeldLock | undefined> {
    checkArguments(arguments, { call: 'tryAcquire()', effect: 'read', optionsAt: 0 });
    return this.#source.acquire({ name: this.name, holders: this.permits, wait: false }, options);
  }
}
