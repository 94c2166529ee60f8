import type { Client } from '../../../client/client.ts';
import { sleep } from '../../../lib/process/retry.ts';
import { watchWithRetry } from '../../../service/watch-with-retry.ts';

const PROBE_INTERVAL_MS = 1_000;
/** Time without a confirmation after which the leader counts as unknown. */
const KNOWN_MS = 3 * PROBE_INTERVAL_MS;

/** When a leader with a quorum last responded on the connection that also feeds the agent's catalog. */
export class LeaderContact {
  /** The store's revision at that time. */
  revision = 0;
  #confirmedMs = performance.now();

  get ageMs(): number {
    return Math.ceil(performance.now() - this.#confirmedMs);
  }

  get isKnown(): boolean {
    return this.ageMs < KNOWN_MS;
  }

  /** Sets the age to that of a catalog from before the agent's start. */
  backdate(ageMs: number): void {
    this.#confirmedMs = Math.min(this.#confirmedMs, performance.now() - ageMs);
  }

  follow(client: Client, signal: AbortSignal): void {
    void watchWithRetry(signal, async () => {
      while (!signal.aborted) {
        const requestedMs = performance.now();
        const { revision } = await client
          .machine('registry')
          .query({ kind: 'services', limit: 1 }, { signal });
        this.revision = revision;
        this.#confirmedMs = requestedMs;
        await sleep(PROBE_INTERVAL_MS, { signal, ref: false });
      }
    });
  }
}
