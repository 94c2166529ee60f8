import { HOLDERS_MAX } from '../../core/machine/store/lock/lock-requests.ts';
import { readOptions } from '../../lib/base/read-options.ts';
import type { HeldLock } from './held-lock.ts';
import { LOCK_OPTIONS, type LockOptions, type LockSource } from './lock-acquirer.ts';

/** A distributed lock for many readers or one writer. Requests are granted in order, so readers cannot starve a writer. */
export class ReadWriteLock {
  readonly name: string;
  readonly #source: LockSource;

  constructor(source: LockSource, name: string) {
    this.name = name;
    this.#source = source;
  }

  /** Waits until the client holds the lock in shared mode. */
  async read(options: LockOptions = {}): Promise<HeldLock> {
    options = readOptions(arguments, { call: 'read()', at: 0, known: LOCK_OPTIONS });
    return this.#source.lock({ name: this.name, holders: HOLDERS_MAX }, options);
  }

  /** Waits until the client holds the lock exclusively. */
  async write(options: LockOptions = {}): Promise<HeldLock> {
    options = readOptions(arguments, { call: 'write()', at: 0, known: LOCK_OPTIONS });
    return this.#source.lock({ name: this.name, holders: 1 }, options);
  }
}
