/** The replies of the last one or two periods of this many ms are recent. */
const PERIOD_MS = 2_000;

/** Tracks how long the slowest recent reply took. */
export class SlowestReply {
  #period = 0;
  #currentMs = 0;
  #previousMs = 0;

  record(durationMs: number, nowMs: number): void {
    this.#advance(nowMs);
    this.#currentMs = Math.max(this.#currentMs, Math.ceil(durationMs));
  }

  /** Returns whole ms; 0 if there was no recent reply. */
  durationMs(nowMs: number): number {
    this.#advance(nowMs);
    return Math.max(this.#currentMs, this.#previousMs);
  }

  #advance(nowMs: number): void {
    const period = Math.floor(nowMs / PERIOD_MS);
    if (period <= this.#period) return;
    this.#previousMs = period === this.#period + 1 ? this.#currentMs : 0;
    this.#currentMs = 0;
    this.#period = period;
  }
}
