import { TIMER_MS_MAX } from '../../lib/base/cap-timer-delays.ts';
import {
  clearImmediate,
  clearTimeout,
  performance,
  setImmediate,
  setTimeout,
} from '../../lib/process/node-globals.ts';

/** Throttles the scans for expired calls: the pause after a scan is at least this factor × the scan's duration. */
const SCAN_PAUSE_FACTOR = 10;

/**
 * A single timer for the deadlines of many calls, so that no call needs a timer of its own. The timer fires at the
 * earliest known deadline and runs `scan`, which fails the expired calls and returns the next deadline.
 *
 * A scan visits all calls, so scans are throttled to at most a tenth of the time. If many calls expire in quick
 * succession, some of them wait for the next scan.
 */
export class Deadlines {
  readonly #scan: () => number;
  #timer: NodeJS.Timeout | undefined;
  #late: NodeJS.Immediate | undefined;
  #dueMs = Infinity;
  /** Earliest time for the next scan. */
  #nextScanMs = 0;

  /** @param scan - fails the expired calls, and returns the earliest remaining deadline, or Infinity */
  constructor(scan: () => number) {
    this.#scan = scan;
  }

  /** Adds a deadline on the clock of `performance.now()`. */
  add(deadlineMs: number): void {
    if (deadlineMs >= this.#dueMs) return;
    const dueMs = Math.max(deadlineMs, this.#nextScanMs);
    if (dueMs >= this.#dueMs) return;
    clearTimeout(this.#timer);
    clearImmediate(this.#late);
    this.#dueMs = dueMs;
    // Defers the scan with `setImmediate`, so that Node first reads replies that arrived while the process was suspended.
    this.#timer = setTimeout(
      () => {
        this.#late = setImmediate(() => this.#onDue());
      },
      Math.min(Math.max(0, dueMs - performance.now() + 1), TIMER_MS_MAX),
    );
  }

  /** Discards all deadlines. New deadlines can still be added. */
  close(): void {
    clearTimeout(this.#timer);
    clearImmediate(this.#late);
    this.#timer = undefined;
    this.#dueMs = Infinity;
  }

  #onDue(): void {
    this.#timer = undefined;
    this.#dueMs = Infinity;
    const sinceMs = performance.now();
    const nextMs = this.#scan();
    const nowMs = performance.now();
    this.#nextScanMs = nowMs + SCAN_PAUSE_FACTOR * (nowMs - sinceMs);
    this.add(nextMs);
  }
}
