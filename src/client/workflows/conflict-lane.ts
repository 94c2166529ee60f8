import { TIMER_MS_MAX } from '../../lib/base/cap-timer-delays.ts';
import { clearTimeout, setTimeout } from '../../lib/process/node-globals.ts';
import type { Attempt } from './attempt.ts';

/** An attempt has the lane for this multiple of the time that its conflicted attempt took, and at least for the minimum. */
const TURN_FACTOR = 2;
const TURN_MS_MIN = 1_000;

/**
 * Starts the attempts of a run that follow a conflict one at a time. Started together, all but one would conflict again.
 * An attempt that takes long loses the lane, since it may be waiting for one behind it.
 */
export class ConflictLane {
  /** The duration of each call's last attempt, if that had a conflict. */
  readonly #conflictedMs = new Map<number, number>();
  readonly #waiting = new Map<Attempt, () => void>();
  #current: Attempt | undefined;
  #timer: NodeJS.Timeout | undefined;

  /** Calls `start` now, or once it is the attempt's turn. */
  enter(attempt: Attempt, start: () => void): void {
    if (!this.#conflictedMs.has(attempt.begun.call)) return start();
    this.#waiting.set(attempt, start);
    if (this.#current === undefined) this.#startNext();
  }

  /** Notes that the end of an attempt is recorded. */
  leave(attempt: Attempt): void {
    if (attempt.end?.kind === 'conflict') this.#conflictedMs.set(attempt.begun.call, attempt.tookMs);
    else this.#conflictedMs.delete(attempt.begun.call);
    if (attempt === this.#current) this.#startNext();
  }

  /** Starts no further attempt. */
  close(): void {
    clearTimeout(this.#timer);
    this.#waiting.clear();
  }

  #startNext(): void {
    clearTimeout(this.#timer);
    this.#current = undefined;
    for (const [attempt, start] of this.#waiting) {
      this.#waiting.delete(attempt);
      if (attempt.end !== undefined) continue;
      const turnMs = Math.max(TURN_MS_MIN, TURN_FACTOR * (this.#conflictedMs.get(attempt.begun.call) ?? 0));
      const onLate = (): void => {
        // One that has ended only waits for its commit.
        if (attempt.end === undefined) this.#startNext();
      };
      this.#current = attempt;
      this.#timer = setTimeout(onLate, Math.min(turnMs, TIMER_MS_MAX));
      return start();
    }
  }
}
