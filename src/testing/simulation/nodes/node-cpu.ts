import type { Watchdog } from '../../../core/machine/root/time-limit/time-limit.ts';
import type { Random } from '../../../lib/base/random.ts';

/** Time of one run of custom code on a healthy node. Each node draws one. */
const USUAL_RUN_MS: readonly number[] = [0, 0, 0.1, 2];
/** Time that passes before the code runs. It is enough to keep further commands from sharing the run. */
const FIRST_PART_MS = 20;
/** Probability that a slow node gets no CPU time at all for a run, so that the run exceeds its time limit. */
const STARVED_CHANCE = 0.02;

/** A node's CPU, and the watchdog of its custom state machines. Only their code takes virtual time. */
export class NodeCpu implements Watchdog {
  readonly #random: Random;
  readonly #usualRunMs: number;
  readonly #nowMs: () => number;
  #slowRunMs: number | undefined;
  #turnMs = 0;
  #cpuMs = 0;

  /** @param nowMs - returns the virtual time, which stands still during a turn */
  constructor(random: Random, nowMs: () => number) {
    this.#random = random;
    this.#usualRunMs = random.pick(USUAL_RUN_MS);
    this.#nowMs = nowMs;
  }

  get isSlow(): boolean {
    return this.#slowRunMs !== undefined;
  }

  /** Makes each run of custom code take this long; with undefined, as long as usual. */
  slow(runMs: number | undefined): void {
    this.#slowRunMs = runMs;
  }

  /** Returns the time that the turn has taken. */
  endTurn(): number {
    const turnMs = this.#turnMs;
    this.#turnMs = 0;
    return turnMs;
  }

  run(timeoutMs: number, work: () => void): boolean {
    if (this.isSlow && this.#random.chance(STARVED_CHANCE)) {
      this.#turnMs += timeoutMs;
      return false;
    }
    const runMs = this.#slowRunMs ?? this.#usualRunMs;
    const firstMs = Math.min(runMs, FIRST_PART_MS);
    this.#turnMs += firstMs;
    work();
    this.#turnMs += runMs - firstMs;
    this.#cpuMs += runMs;
    return true;
  }

  nowMs(): number {
    return this.#nowMs() + this.#turnMs;
  }

  cpuMs(): number {
    return this.#cpuMs;
  }
}
