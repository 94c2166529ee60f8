import { TIMER_MS_MAX } from '../../lib/base/cap-timer-delays.ts';
import { clearTimeout, setTimeout } from '../../lib/process/node-globals.ts';
import type { Attempt } from './attempt.ts';

/** An attempt holds the lane for at most this multiple of the duration of its call's previous attempt. */
const HOLD_FACTOR = 2;
/** Lower bound of that time limit, in ms. */
const HOLD_MS_MIN = 1_000;

/**
 * Serializes the retries of a run's steps after a conflict: only the attempt that holds the lane runs. If they started
 * together, all but one would conflict again. A slow attempt loses the lane, because it may be waiting for an attempt
 * that is queued behind it, which would be a deadlock.
 */
export class ConflictLane {
  /** For each call whose last attempt had a conflict, the duration of that attempt. */
  readonly #conflictedMs = new Map<number, number>();
  readonly #waiting = new Map<Attempt, () => void>();
  #current: Attempt | undefined;
  #timer: NodeJS.Timeout | undefined;

  /** Calls `start` at once, unless the call's last attempt had a conflict. Then the attempt waits for the lane. */
  enter(attempt: Attempt, start: () => void): void {
    if (!this.#conflictedMs.has(attempt.begun.call)) return start();
    this.#waiting.set(attempt, start);
    if (this.#current === undefined) this.#startNext();
  }

  /** Called once the cluster has recorded the end of an attempt. Passes the lane on if that attempt holds it. */
  leave(attempt: Attempt): void {
    if (attempt.end?.kind === 'conflict') this.#conflictedMs.set(attempt.begun.call, attempt.durationMs);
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
      const holdMs = Math.max(HOLD_MS_MIN, HOLD_FACTOR * (this.#conflictedMs.get(attempt.begun.call) ?? 0));
      const onTimeout = (): void => {
        // An attempt that has finished keeps the lane until it is committed. If the next attempt started before that
        // commit, it would read outdated values, and conflict again.
        if (attempt.end === undefined) this.#startNext();
      };
      this.#current = attempt;
      this.#timer = setTimeout(onTimeout, Math.min(holdMs, TIMER_MS_MAX));
      return start();
    }
  }
}
