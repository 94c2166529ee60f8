import { performance } from '../../lib/process/node-globals.ts';
import type { Link } from './link.ts';

/** Number of pings to each node. The fastest counts, since queues and pauses only add time. */
const PINGS = 3;
/** Time in ms after which a read starts another survey, so that a client returns to a node that has recovered. */
const VALID_MS = 30_000;

type Pinged = Pick<Link, 'send'>;

interface Measurement {
  readonly pings: number;
  readonly sentMs: number;
  readonly lowestMs: number;
}

/** Measures the round trip of each link, to find the nearest node. */
export class RoundTripSurvey {
  readonly #startedMs = performance.now();
  readonly #measurements = new WeakMap<Pinged, Measurement>();
  #nearestMs = Infinity;

  get isOutdated(): boolean {
    return performance.now() - this.#startedMs >= VALID_MS;
  }

  measure(link: Pinged): void {
    this.#ping(link, 1, Infinity);
  }

  /** Once a link is measured, returns how it compares with those measured before it. */
  onPong(link: Pinged): 'nearest' | 'farther' | undefined {
    const measurement = this.#measurements.get(link);
    if (measurement === undefined) return undefined;
    const lowestMs = Math.min(measurement.lowestMs, performance.now() - measurement.sentMs);
    if (measurement.pings < PINGS) {
      this.#ping(link, measurement.pings + 1, lowestMs);
      return undefined;
    }
    this.#measurements.delete(link);
    if (lowestMs >= this.#nearestMs) return 'farther';
    this.#nearestMs = lowestMs;
    return 'nearest';
  }

  #ping(link: Pinged, pings: number, lowestMs: number): void {
    this.#measurements.set(link, { pings, sentMs: performance.now(), lowestMs });
    link.send({ kind: 'ping' });
  }
}
