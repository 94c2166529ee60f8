import type { Subscriber } from '../watch.ts';
import type { Call } from './call.ts';

/**
 * Holds calls back until every watch that was opened before them knows its first revision, or has ended.
 *
 * Sending the frames in order is not enough. If the node refuses a watch, or its response is lost, the watch starts anew
 * at a later revision, and would miss the changes that those calls have made or have not read.
 */
export class WatchBarrier {
  /** Watches, and calls with the functions that release them, in program order. The first is always a watch. */
  readonly #waiting = new Map<Subscriber | Call, (() => void) | undefined>();

  /** Whether a new call has no watch to wait for. */
  get isOpen(): boolean {
    return this.#waiting.size === 0;
  }

  addWatch(watch: Subscriber): void {
    this.#waiting.set(watch, undefined);
  }

  /** Adds a call while the barrier is not open. */
  addCall(call: Call, release: () => void): void {
    this.#waiting.set(call, release);
  }

  /** Removes a watch that has started or ended, or a call that has failed. Releases the calls that need not wait any more. */
  delete(waiter: Subscriber | Call): void {
    if (!this.#waiting.delete(waiter)) return;
    for (const [next, release] of this.#waiting) {
      if (release === undefined) return;
      this.#waiting.delete(next);
      release();
    }
  }
}
