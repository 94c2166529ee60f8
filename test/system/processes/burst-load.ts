import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from '../../../src/client/client.ts';

/** Repeatedly puts several keys in one turn, which a client sends as a batch if the cluster supports that. */
export class BurstLoad {
  /** Failed puts, and puts that did not take effect exactly once. */
  readonly failures: string[] = [];
  /** Number of bursts in which each put had its own log entry. */
  single = 0;
  /** Number of bursts in which puts shared a log entry. */
  batched = 0;
  /** Largest number of puts that have shared a log entry. */
  largest = 0;
  #isFinished = false;
  readonly #done: Promise<void>;

  constructor(client: Client, { prefix = 'burst/', puts = 20 }: { prefix?: string; puts?: number } = {}) {
    const keys = Array.from({ length: puts }, (_, at) => prefix + at);
    this.#done = this.#run(client, keys).catch((error: unknown) => void this.failures.push(String(error)));
  }

  async stop(): Promise<void> {
    this.#isFinished = true;
    await this.#done;
  }

  async #run({ kv }: Client, keys: readonly string[]): Promise<void> {
    for (let round = 1; !this.#isFinished; round++) {
      const puts = await Promise.all(keys.map((key) => kv.put(key, String(round), { timeoutMs: 60_000 })));
      if (puts.some(({ version }) => version !== round))
        throw new Error(`round ${round} led to the versions ${puts.map(({ version }) => version).join()}`);
      const entries = Map.groupBy(puts, ({ index }) => index);
      this.largest = Math.max(this.largest, ...entries.values().map(({ length }) => length));
      if (entries.size < puts.length) this.batched++;
      else this.single++;
      await sleep(10);
    }
  }
}
