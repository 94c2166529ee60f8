import { MINUTE_MS } from '../../../lib/base/time-units.ts';

const SKIPPED_MS_MAX = MINUTE_MS;
const PERIOD_MS = 10 * MINUTE_MS;
/** Skips that end within this time of each other share one record. */
const RESOLUTION_MS = 1_000;

/** Limits how much of a leader's stalls log time skips in any period, so that TTLs still end under a leader that keeps stalling. */
export class StallBudget {
  #skips: { readonly untilMs: number; ms: number }[] = [];

  /** Returns the part of a stall that may be skipped, and records it. */
  take(stallMs: number, nowMs: number): number {
    this.#skips = this.#skips.filter(({ untilMs }) => nowMs - untilMs < PERIOD_MS);
    const ms = Math.min(
      stallMs,
      this.#skips.reduce((left, skip) => left - skip.ms, SKIPPED_MS_MAX),
    );
    if (ms <= 0) return 0;
    const last = this.#skips.at(-1);
    if (last !== undefined && nowMs <= last.untilMs) last.ms += ms;
    else this.#skips.push({ untilMs: nowMs + RESOLUTION_MS, ms });
    return ms;
  }
}
