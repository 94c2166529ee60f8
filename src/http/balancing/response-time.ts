/** Decay time constant in ms: after this time, the weight of a response time measurement has decayed to 1/e. */
const DECAY_MS = 10_000;
/** Cap on the response time penalty for a failure, in ms. Equals the total timeout of a request. */
const FAILURE_MAX_MS = 15_000;

/**
 * Estimates an instance's next response time. The estimate is a moving average that follows slow responses immediately
 * and fast ones gradually ("peak EWMA", as in Finagle).
 *
 * An instance that gets no requests cannot show that it has recovered, so its estimate decays until it is tried again.
 * While requests are outstanding, the estimate is at least the time since the last response. So a hung instance gets
 * few requests, long before the first of them times out.
 */
export class ResponseTime {
  #valueMs: number;
  /** Time at which `#valueMs` was last set. */
  #atMs: number;
  /** Number of outstanding requests. */
  #outstanding = 0;
  /**
   * Since when the instance has not responded: the time of its last response or, if it was idle after that, of the
   * next request sent to it.
   */
  #waitingSinceMs = 0;
  #consecutiveFailures = 0;

  /** @param meanMs - mean response time of the service, used as the initial estimate */
  constructor(meanMs: number, nowMs: number) {
    this.#valueMs = meanMs;
    this.#atMs = nowMs;
  }

  expectedMs(nowMs: number): number {
    if (this.#outstanding > 0) return Math.max(this.#valueMs, nowMs - this.#waitingSinceMs);
    return this.#valueMs * this.#decayFactor(nowMs);
  }

  requestSent(nowMs: number): void {
    if (this.#outstanding === 0) {
      this.#valueMs = this.expectedMs(nowMs);
      this.#atMs = nowMs;
      this.#waitingSinceMs = nowMs;
    }
    this.#outstanding++;
  }

  succeeded(durationMs: number, nowMs: number): void {
    this.#consecutiveFailures = 0;
    this.#recordResponse(durationMs, nowMs);
  }

  /**
   * Counts a failure as a slow response, so that an instance that fails fast does not look like the fastest. The n-th
   * consecutive failure counts as `meanMs × 2^n`, capped at `FAILURE_MAX_MS`, or as `durationMs` if that is larger. The
   * penalty starts small because a single failure may be caused by the request.
   */
  failed(durationMs: number, meanMs: number, nowMs: number): void {
    this.#consecutiveFailures++;
    const countedMs = Math.min(meanMs * 2 ** this.#consecutiveFailures, FAILURE_MAX_MS);
    this.#recordResponse(Math.max(durationMs, countedMs), nowMs);
  }

  /** Records that the caller stopped waiting. The response would have taken at least `waitedMs`. */
  abandoned(waitedMs: number, nowMs: number): void {
    this.#outstanding--;
    if (waitedMs <= this.#valueMs) return;
    this.#valueMs = waitedMs;
    this.#atMs = nowMs;
  }

  /** Discards all measurements. */
  restart(meanMs: number, nowMs: number): void {
    this.#valueMs = meanMs;
    this.#atMs = nowMs;
    this.#consecutiveFailures = 0;
  }

  #recordResponse(durationMs: number, nowMs: number): void {
    const above = Math.max(0, this.#valueMs - durationMs);
    this.#valueMs = durationMs + above * this.#decayFactor(nowMs);
    this.#atMs = nowMs;
    this.#waitingSinceMs = nowMs;
    this.#outstanding--;
  }

  #decayFactor(nowMs: number): number {
    return Math.exp((this.#atMs - nowMs) / DECAY_MS);
  }
}
