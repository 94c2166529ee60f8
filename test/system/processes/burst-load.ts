import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from '../../../src/client/client.ts';

const KEYS: readonly string[] = Array.from({ length: 20 }, (_, at) => `burst/${at}`);

/** Repeatedly puts several keys in one turn, which a client sends as a batch if the cluster supports that. */
export class BurstLoad {
  /** Failed puts, and puts that did not take effect exactly once. */
  readonly failures: string[] = [];
  /** Number of bursts in which each put had its own log entry. */
  single = 0;
  /** Number of bursts in which puts shared a log entry. */
  batched = 0;
  #isFinished = false;
  readonly #done: Promise<void>;

  constructor(client: Client) {
    this.#done = this.#run(client).catch((error: unknown) => void this.failures.push(String(error)));
  }

  async stop(): Promise<void> {
    this.#isFinished = true;
    await this.#done;
  }

  async #run({ kv }: Client): Promise<void> {
    for (let round = 1; !this.#isFinished; round++) {
      const puts = await Promise.all(KEYS.map((key) => kv.put(key, String(round), { timeoutMs: 60_000 })));
      if (puts.some(({ version }) => version !== round))
        throw new Error(`round ${round} led to the versions ${puts.map(({ version }) => version).join()}`);
      if (new Set(puts.map(({ index }) => index)).size < puts.length) this.batched++;
      else this.single++;
      await sleep(10);
    }
  }
}
