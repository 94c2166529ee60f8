import { TIMER_MS_MAX } from '../../lib/base/cap-timer-delays.ts';
import { clearInterval, setInterval } from '../../lib/process/node-globals.ts';

/**
 * Keeps the process alive while the application holds a cluster resource, such as a lease. The connection alone
 * would not, since there is none while the cluster is unavailable.
 */
export class ProcessKeepAlive {
  #size = 0;
  #isFinished = false;
  #timer: NodeJS.Timeout | undefined;

  get size(): number {
    return this.#size;
  }

  /** Keeps the process alive until the returned function is called. */
  add(): () => void {
    this.#size++;
    if (!this.#isFinished) this.#timer ??= setInterval(() => undefined, TIMER_MS_MAX);
    let isHeld = true;
    return () => {
      if (!isHeld) return;
      isHeld = false;
      this.#size--;
      if (this.#size === 0) this.#clear();
    };
  }

  /** Lets the process exit from now on, regardless of what the application holds. */
  end(): void {
    this.#isFinished = true;
    this.#clear();
  }

  #clear(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
  }
}

/** No-op release function, for a channel that cannot keep the process alive. */
export const NO_KEEP_ALIVE = (): void => undefined;
