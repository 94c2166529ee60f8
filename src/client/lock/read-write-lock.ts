import { HOLDERS_MAX } from '../../core/machine/store/lock/lock-requests.ts';
import { checkArguments } from '../calls/option-names.ts';
import type { HeldLock } from './held-lock.ts';
import type { LockOptions, LockSource } from './lock-acquirer.ts';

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
    checkArguments(arguments, { call: 'read()', effect: 'read', optionsAt: 0 });
    return this.#source.lock({ name: this.name, holders: HOLDERS_MAX }, options);
  }

  /** Waits until the client holds the lock exclusively. */
  async write(options: LockOptions = {}): Promise<HeldLock> {
    checkArguments(arguments, { call: 'write()', effect: 'read', optionsAt: 0 });
    return this.#source.lock({ name: this.name, holders: 1 }, options);
  }
}
