import type { NodeLimits } from '../config.ts';
import { BaseRoundTrip, type LoadLevel } from './base-round-trip.ts';

type LoadLimits = Pick<
  NodeLimits,
  'requestsInFlightMax' | 'requestsAtOnce' | 'requestBytesAtOnce' | 'pingMs'
>;

const PERIOD_MS = 20;
/** Extra in-flight allowance in ms of throughput: target = `requestsAtOnce` + `SLACK_MS` × requests per ms. */
const SLACK_MS = 10;
/** Round trips of throughput that are added to the target. With only one, the throughput could never grow. */
const ROUND_TRIP_GAIN = 2;
/** The concurrency limit is unchanged while load / target load is between `LOAD_LOW` and `LOAD_HIGH`. */
const LOAD_LOW = 0.8;
const LOAD_HIGH = 1.25;
/** Factor by which the concurrency limit grows every `PERIOD_MS` while the load is low. */
const GROWTH = 1.2;
/** Approximate number of recent requests in the moving average of the request size. */
const MEAN_OF = 64;

/**
 * Adaptive concurrency limit: measures how much work is queued in a node, and derives how many requests each client may
 * have in flight.
 *
 * Excess in-flight requests do not make the node faster. They only queue up in the node, where the client can no longer
 * cancel them. All clients get the same limit, so a busy client cannot crowd out the others. Capacity that a client
 * does not use goes to the others.
 *
 * Requests that wait for the network are not queued, so the target includes the bandwidth-delay product. The target in
 * bytes does not grow with distance.
 */
export class LoadGauge {
  readonly #limits: LoadLimits;
  readonly #roundTrip: BaseRoundTrip;
  #waiting = 0;
  #bytes = 0;
  #inFlightMax: number;
  // The peak values of this period, each measured when a request arrived.
  #waitingMost = 0;
  #bytesMost = 0;
  #ofOneClient = 0;
  #answered = 0;
  /** Mean size of recent requests. */
  #requestBytes = 0;
  #sinceMs = 0;
  /** Throughput in requests per ms, averaged over recent periods. */
  #perMs = 0;

  constructor(limits: LoadLimits) {
    this.#limits = limits;
    this.#roundTrip = new BaseRoundTrip(limits.pingMs);
    this.#inFlightMax = limits.requestsInFlightMax;
  }

  /**
   * @param ofClient - this client's in-flight requests, including these
   * @param count - number of requests, which is above 1 for a batch
   */
  arrived(bytes: number, ofClient: number, count = 1): void {
    this.#waiting += count;
    this.#bytes += bytes;
    this.#requestBytes += (bytes - count * this.#requestBytes) / Math.max(MEAN_OF, count);
    this.#waitingMost = Math.max(this.#waitingMost, this.#waiting);
    this.#bytesMost = Math.max(this.#bytesMost, this.#bytes);
    this.#ofOneClient = Math.max(this.#ofOneClient, ofClient);
  }

  answered(bytes: number, count = 1): void {
    this.#waiting -= count;
    this.#bytes -= bytes;
    this.#answered += count;
  }

  /**
   * Returns how many requests each client may have in flight. The result changes at most once per period: 20 ms, or a
   * round trip if that is longer, because a busy client may send nothing for that long.
   *
   * @param roundTripMs - the measured round trip to a majority, if it is known
   */
  inFlightMax(nowMs: number, roundTripMs?: number): number {
    const periodMs = Math.max(PERIOD_MS, this.#roundTrip.timeMs);
    const elapsedMs = nowMs - this.#sinceMs;
    // Keep the limit if no request arrived in this period: the clients are still waiting for earlier responses.
    if (elapsedMs < periodMs || this.#ofOneClient === 0) return this.#inFlightMax;
    const { requestsInFlightMax, requestBytesAtOnce } = this.#limits;
    this.#perMs += (this.#answered / elapsedMs - this.#perMs) / 4;
    this.#roundTrip.update(roundTripMs, this.#level, nowMs);
    const load = this.#loadAt(this.#target);
    if (load > LOAD_HIGH) {
      this.#inFlightMax = Math.max(1, Math.min(this.#inFlightMax, Math.floor(this.#ofOneClient / load)));
    } else if (load < LOAD_LOW) {
      // Cap the limit by request size, so that a sudden burst from one client does not exceed `requestBytesAtOnce`.
      const fitting = Math.max(1, Math.round(requestBytesAtOnce / this.#requestBytes));
      const growth = Math.min(GROWTH ** (periodMs / PERIOD_MS), 1 / load);
      this.#inFlightMax = Math.min(requestsInFlightMax, fitting, Math.ceil(this.#inFlightMax * growth));
    }
    this.#waitingMost = 0;
    this.#bytesMost = 0;
    this.#ofOneClient = 0;
    this.#answered = 0;
    this.#sinceMs = nowMs;
    return this.#inFlightMax;
  }

  /** Target for the in-flight requests of all clients. */
  get #target(): number {
    const { requestsAtOnce } = this.#limits;
    // The minimum lets a burst pass an idle node, whose throughput says nothing about its capacity.
    const networkPerMs = Math.max(requestsAtOnce / SLACK_MS, ROUND_TRIP_GAIN * this.#perMs);
    return requestsAtOnce + SLACK_MS * this.#perMs + this.#roundTrip.timeMs * networkPerMs;
  }

  get #level(): LoadLevel {
    if (this.#loadAt(this.#target) >= LOAD_LOW) return 'saturated';
    return this.#loadAt(this.#limits.requestsAtOnce) >= LOAD_LOW ? 'busy' : 'calm';
  }

  /** Returns this period's peak load, as a fraction of `requests` or of the target in bytes, whichever is higher. */
  #loadAt(requests: number): number {
    return Math.max(this.#waitingMost / requests, this.#bytesMost / this.#limits.requestBytesAtOnce);
  }
}
