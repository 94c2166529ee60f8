import { connect } from '../../../../src/client/client.ts';
import type { Client } from '../../../../src/client/client.ts';
import { SingleWriterKey } from '../single-writer-key.ts';
import type { FaultKind, FaultContext } from './fault-context.ts';

/** Number of puts started for each acknowledged put. */
const OVERLOAD_FACTOR = 2;
const CLIENTS = 2;
/** Shedding begins only after a timeout, so it is much shorter than the fault. */
const TIMEOUT_MS = 1_000;
/** A fast host completes all open puts within their timeout, and then only a full queue refuses some. */
const QUEUE_MAX = 3_000;
/** Maximum number of in-flight puts across all clients. */
const IN_FLIGHT_MAX = 10_000;
const TICK_MS = 10;
const MEASUREMENT_WINDOW_MS = 300;
/** Puts per second at the start, and while no node responds. */
const RATE_MIN = 1_000;

/**
 * Clients send twice as many puts as the cluster acknowledges. The excess must be rejected, and the outcome of each put
 * must be reported correctly.
 */
export const overload: FaultKind = {
  name: 'overload',
  scope: 'network', // No process is affected.
  lastsMs: [4_000, 12_000],
  strike: (field) => {
    const load = new Overload(field);
    return {
      get description() {
        return load.description;
      },
      nodes: [],
      heal: () => load.end(),
      fired: () => load.refused,
      lingers: true,
    };
  },
};

/** Open-loop load generator: starts puts at its own rate, regardless of when earlier puts complete. */
class Overload {
  readonly #clients: readonly Client[];
  readonly #singleWriterKeys: SingleWriterKey[];
  /** Keys without an in-flight put. */
  readonly #free: SingleWriterKey[] = [];
  readonly #inFlight = new Set<Promise<void>>();
  readonly #failures: unknown[] = [];
  readonly #rate = new Rate();
  readonly #timer: NodeJS.Timeout;
  #started = 0;
  #acknowledged = 0;
  /** Number of puts rejected because the cluster was too busy. */
  refused = 0;

  constructor({ cluster, ownKeys }: FaultContext) {
    this.#singleWriterKeys = ownKeys;
    this.#clients = Array.from({ length: CLIENTS }, (_, at) =>
      connect(cluster.endpoints, { name: `overload-${at}`, timeoutMs: TIMEOUT_MS, queueMax: QUEUE_MAX }),
    );
    this.#timer = setInterval(() => this.#tick(), TICK_MS);
  }

  get description(): string {
    if (this.#started === 0) return `${OVERLOAD_FACTOR} puts for each one that is acknowledged`;
    return `${this.#started} puts, ${this.#acknowledged} acknowledged`;
  }

  /** Stops the load. Resolves when the last put has completed. */
  async end(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(this.#inFlight);
    await Promise.all(this.#clients.map((client) => client.close()));
    if (this.#failures.length > 0) throw this.#failures[0];
  }

  #tick(): void {
    const due = this.#rate.due(this.#acknowledged, performance.now());
    const count = Math.min(due, IN_FLIGHT_MAX - this.#inFlight.size);
    for (let put = 0; put < count; put++) {
      const settled = this.#put().catch((error: unknown) => void this.#failures.push(error));
      this.#inFlight.add(settled);
      void settled.then(() => this.#inFlight.delete(settled));
    }
  }

  async #put(): Promise<void> {
    const key = this.#free.pop() ?? this.#newKey();
    const error = await key.put(this.#clients[this.#started++ % CLIENTS]!);
    if (error === undefined) this.#acknowledged++;
    if (error?.code === 'TOO_BUSY') this.refused++;
    // A put with an unknown outcome may still take effect, so its key must not be written again.
    if (key.unsureText === undefined) this.#free.push(key);
  }

  #newKey(): SingleWriterKey {
    const key = new SingleWriterKey(`overload/${this.#singleWriterKeys.length}`);
    this.#singleWriterKeys.push(key);
    return key;
  }
}

/** A rate that tracks the rate of acknowledged puts. It keeps doubling until the cluster cannot keep up. */
class Rate {
  #perMs = RATE_MIN / 1_000;
  #measured = { acknowledged: 0, atMs: performance.now() };
  #due = 0;
  #dueMs = performance.now();

  /** Returns the number of puts that have become due since the last call. */
  due(acknowledged: number, nowMs: number): number {
    const elapsedMs = nowMs - this.#measured.atMs;
    if (elapsedMs >= MEASUREMENT_WINDOW_MS) {
      const acknowledgedPerMs = (acknowledged - this.#measured.acknowledged) / elapsedMs;
      this.#perMs = Math.max(RATE_MIN / 1_000, OVERLOAD_FACTOR * acknowledgedPerMs);
      this.#measured = { acknowledged, atMs: nowMs };
    }
    this.#due += this.#perMs * (nowMs - this.#dueMs);
    this.#dueMs = nowMs;
    const due = Math.floor(this.#due);
    this.#due -= due;
    return due;
  }
}
