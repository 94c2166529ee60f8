import { onTestFinished } from 'vitest';
import { performance as clientClock } from '../../src/lib/process/node-globals.ts';

/**
 * A monotonic clock that moves only when the test advances it, so that the host's speed decides no deadline.
 *
 * Timers stay real. Code that reads the clock when its timer fires sets the timer again until the test has advanced
 * the clock, so keep such timeouts short. Declare the clock with `using`: it must run again before clients and servers
 * are closed.
 */
export class StoppedClock implements Disposable {
  readonly #source: { now: () => number };
  readonly #realNow: () => number;
  #nowMs: number;

  private constructor(source: { now: () => number }) {
    this.#source = source;
    this.#realNow = source.now;
    this.#nowMs = Math.ceil(source.now());
    source.now = () => this.#nowMs;
    // A test that times out never leaves its block.
    onTestFinished(() => this[Symbol.dispose]());
  }

  /** Stops the clock of this process's store clients, which decides their calls' deadlines and their leases. */
  static ofClients(): StoppedClock {
    return new StoppedClock(clientClock);
  }

  /** Stops `performance.now()`, which gateways and services read. Store clients are unaffected. */
  static ofServers(): StoppedClock {
    return new StoppedClock(performance);
  }

  get nowMs(): number {
    return this.#nowMs;
  }

  advance(timeMs: number): void {
    this.#nowMs += timeMs;
  }

  [Symbol.dispose](): void {
    this.#source.now = this.#realNow;
  }
}
