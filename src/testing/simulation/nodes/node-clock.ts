import type { Now } from '../../../core/replica/shared/input.ts';

/** A node's monotonic and wall clocks. They start at arbitrary times and drift, and the wall clock can also jump. */
export class NodeClock {
  #sinceUs = 0;
  #monotonicMs: number;
  #wallOffsetMs: number;
  #rate = 1;
  #slowest = 1;

  constructor(monotonicMs: number, wallOffsetMs: number) {
    this.#monotonicMs = monotonicMs;
    this.#wallOffsetMs = wallOffsetMs;
  }

  get rate(): number {
    return this.#rate;
  }

  /** Lowest rate (clock seconds per second of virtual time) that the clock ever had. */
  get slowest(): number {
    return this.#slowest;
  }

  now(nowUs: number): Now {
    const monotonicMs = this.#monotonicMs + ((nowUs - this.#sinceUs) * this.#rate) / 1000;
    return { monotonicMs, wallMs: Math.floor(this.#wallOffsetMs + monotonicMs) };
  }

  /** Changes the rate: from now on, the clock advances by `rate` seconds in one second of virtual time. */
  drift(nowUs: number, rate: number): void {
    this.#monotonicMs = this.now(nowUs).monotonicMs;
    this.#sinceUs = nowUs;
    this.#rate = rate;
    this.#slowest = Math.min(this.#slowest, rate);
  }

  jumpWall(byMs: number): void {
    this.#wallOffsetMs += byMs;
  }
}
