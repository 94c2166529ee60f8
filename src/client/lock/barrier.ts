import { HOLDERS_MAX } from '../../core/machine/store/lock/lock-requests.ts';
import { checkArguments } from '../calls/option-names.ts';
import type { HeldLock } from './held-lock.ts';
import type { LockOptions, LockSource } from './lock-acquirer.ts';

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
    checkArguments(arguments, { call: 'hold()', effect: 'read', optionsAt: 0 });
    return this.#source.lock({ name: this.name, holders: 1 }, options);
  }

  /** Waits until the barrier is open. */
  async wait(options: LockOptions = {}): Promise<void> {
    checkArguments(arguments, { call: 'wait()', effect: 'read', optionsAt: 0 });
    const passed = await this.#source.lock({ name: this.name, holders: HOLDERS_MAX }, options);
    await passed.release();
  }
}
