import { ROUND_TRIP_SAMPLES } from '../transport/round-trips.ts';

/** Ping intervals without load after which a ping has certainly been measured. */
const CALM_PINGS = 3;
/** Ping intervals of continuous load after which a longer round trip is verified by a probe. */
const HOLD_PINGS = 120;
/** Duration of a probe, in ping intervals: the queues drain, and then a ping is measured. */
const PROBE_PINGS = CALM_PINGS + 1;
/** A round trip that has grown by less than this factor is not worth a probe. */
const PROBE_FACTOR = 1.5;

/** `busy`: enough requests are in flight to delay pings. `saturated`: they also reach the in-flight target. */
export type LoadLevel = 'calm' | 'busy' | 'saturated';

/**
 * Estimates the round trip to a majority without queueing delay, like BBR's `min_rtt`.
 *
 * Pings queue behind requests. If their time raised the in-flight target, the queue would grow, and raise it again. So a
 * longer time counts only if it was measured without load. If the load never pauses, a probe drains the queues: the
 * estimate is 0 for a few pings (BBR's ProbeRTT).
 */
export class BaseRoundTrip {
  readonly #pingMs: number;
  #baseMs: number | undefined;
  #lastLoadMs = -Infinity;
  /** When the current load began. */
  #loadSinceMs = 0;
  #probedMs = -Infinity;
  #isProbing = false;

  constructor(pingMs: number) {
    this.#pingMs = pingMs;
  }

  /** The estimate; 0 while it is unknown, and during a probe. */
  get timeMs(): number {
    return this.#isProbing ? 0 : (this.#baseMs ?? 0);
  }

  /** @param measuredMs - the minimum of the last `ROUND_TRIP_SAMPLES` pings; undefined if no majority is reachable */
  update(measuredMs: number | undefined, level: LoadLevel, nowMs: number): void {
    const pingsSince = (timeMs: number): number => (nowMs - timeMs) / this.#pingMs;
    if (pingsSince(this.#lastLoadMs) >= CALM_PINGS) this.#loadSinceMs = nowMs;
    if (level !== 'calm') this.#lastLoadMs = nowMs;
    if (measuredMs === undefined) return;
    const hasCalmSample = pingsSince(this.#loadSinceMs) < ROUND_TRIP_SAMPLES - CALM_PINGS;
    const hasProbed = this.#isProbing && pingsSince(this.#probedMs) >= PROBE_PINGS;
    if (this.#baseMs === undefined || measuredMs <= this.#baseMs || hasCalmSample || hasProbed) {
      this.#baseMs = measuredMs;
      this.#isProbing = false;
    }
    const isProbeDue = pingsSince(Math.max(this.#loadSinceMs, this.#probedMs)) >= HOLD_PINGS;
    if (isProbeDue && level === 'saturated' && measuredMs > this.#baseMs * PROBE_FACTOR) {
      this.#isProbing = true;
      this.#probedMs = nowMs;
    }
  }
}
