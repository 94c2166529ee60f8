import { HOLDERS_MAX } from '../../core/machine/store/lock/lock-requests.ts';
import { readOptions } from '../../lib/base/read-options.ts';
import type { HeldLock } from './held-lock.ts';
import { LOCK_OPTIONS, type LockOptions, type LockSource } from './lock-acquirer.ts';

/** A distributed barrier at which processes wait until its holder releases it. It also opens if the holder dies. */
export class Barrier {
  readonly name: string;
  readonly #source: LockSource;

  constructor(source: LockSource, name: string) {
    this.name = name;
    this.#source = source;
  }

  /** Closes the barrier until the returned lock is released. */
  async hold(options: LockOptions = {}): Promise<HeldLock> {
    options = readOptions(arguments, { call: 'hold()', at: 0, known: LOCK_OPTIONS });
    return this.#source.lock({ name: this.name, holders: 1 }, options);
  }

  /** Waits until the barrier is open. */
  async wait(options: LockOptions = {}): Promise<void> {
    options = readOptions(arguments, { call: 'wait()', at: 0, known: LOCK_OPTIONS });
    const passed = await this.#source.lock({ name: this.name, holders: HOLDERS_MAX }, options);
    await passed.release();
  }
}
