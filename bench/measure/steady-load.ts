import { connect } from '../../src/client/client.ts';
import type { Client } from '../../src/client/client.ts';
import { sleep } from '../../src/lib/process/retry.ts';

export interface LoadStatistics {
  readonly written: number;
  readonly failures: readonly unknown[];
  /** The longest gaps between two acknowledged writes, longest first, in ms. */
  readonly gapsMs: readonly number[];
}

/**
 * Clients that write continuously. The load records the time of every acknowledged write, so a stall of the whole
 * cluster shows as a gap between two writes. It also records every failed call.
 */
export class SteadyLoad {
  readonly #clients: readonly Client[];
  readonly #loops: readonly Promise<void>[];
  readonly #failures: unknown[] = [];
  /** Times at which writes were acknowledged, by `performance.now()`. */
  #timesMs: number[] = [];
  #stopped = false;

  constructor(endpoints: readonly string[], options: { readonly clients: number; readonly pauseMs: number }) {
    this.#clients = Array.from({ length: options.clients }, (_, at) =>
      connect(endpoints, { name: `writer ${at}`, timeoutMs: 20_000 }),
    );
    this.#loops = this.#clients.map((client, at) => this.#write(client, at, options.pauseMs));
  }

  get written(): number {
    return this.#timesMs.length;
  }

  /** Returns the writes and gaps since `fromMs` (by `performance.now()`), and all failures since the start. */
  statistics(fromMs: number = this.#timesMs[0] ?? 0): LoadStatistics {
    const times = this.#timesMs.filter((timeMs) => timeMs >= fromMs);
    const gaps = [...times, performance.now()].map((timeMs, at) => timeMs - (times[at - 1] ?? fromMs));
    const longest = gaps.toSorted((one, other) => other - one).slice(0, 10);
    return {
      written: times.length,
      failures: this.#failures,
      gapsMs: longest.map((gapMs) => Math.round(gapMs)),
    };
  }

  async stop(): Promise<LoadStatistics> {
    this.#stopped = true;
    await Promise.all(this.#loops);
    const statistics = this.statistics();
    await Promise.all(this.#clients.map((client) => client.close()));
    return statistics;
  }

  async #write(client: Client, at: number, pauseMs: number): Promise<void> {
    for (let sequence = 0; !this.#stopped; sequence++) {
      try {
        await client.kv.put(`load ${at}`, String(sequence));
        this.#timesMs.push(performance.now());
      } catch (error) {
        this.#failures.push(error);
      }
      await sleep(pauseMs);
    }
  }
}
