import { sleep } from '../../../lib/process/retry.ts';

const CACHE_TTL_MS = 5_000;
/** Maximum wait in ms for a fresh decision before the last known one is used. */
const REFRESH_WAIT_MS = 200;

/** Caches one authorization decision of the cluster. */
export class CachedDecision {
  readonly #fetchDecision: () => Promise<boolean>;
  /** The last known decision, of any age. */
  isAllowed: boolean | undefined;
  #pending: Promise<boolean> | undefined;
  #expiresMs = 0;
  /** Time until which `readOrLastKnown` does not wait for the cluster again. */
  #backoffUntilMs = 0;

  constructor(fetchDecision: () => Promise<boolean>) {
    this.#fetchDecision = fetchDecision;
  }

  /** Caches a decision for `CACHE_TTL_MS`. A query that is still in flight does not overwrite it. */
  set({ isAllowed }: { readonly isAllowed: boolean }): void {
    this.expire();
    this.isAllowed = isAllowed;
    this.#expiresMs = performance.now() + CACHE_TTL_MS;
  }

  /**
   * Makes the next read query the cluster. The result of a query in flight may predate a revocation, so it is not
   * cached as a grant. The last known decision stays available to `readOrLastKnown`.
   */
  expire(): void {
    this.#pending = undefined;
    this.#expiresMs = 0;
    this.#backoffUntilMs = 0;
  }

  /** Returns a decision that has not expired. Rejects if the cluster is unavailable. */
  async read({ isRetry = false }: { readonly isRetry?: boolean } = {}): Promise<boolean> {
    if (this.isAllowed !== undefined && performance.now() < this.#expiresMs) return this.isAllowed;
    const pending = (this.#pending ??= this.#fetchDecision());
    try {
      const isAllowed = await pending;
      // If `#pending` has changed, `expire` or `set` ran during the query, and the result may be outdated. A grant is
      // then read again, but only once, so that constant changes cannot block the request. A denial is safe to return,
      // and becomes the last known decision unless a newer one is cached.
      if (this.#pending === pending) this.set({ isAllowed });
      else if (isAllowed) return isRetry || this.read({ isRetry: true });
      else if (this.#expiresMs === 0) this.isAllowed = false;
      return isAllowed;
    } finally {
      if (this.#pending === pending) this.#pending = undefined;
    }
  }

  /** Like `read`, but returns the last known decision while the cluster is slow or unavailable. */
  async readOrLastKnown(): Promise<boolean> {
    if (this.isAllowed === undefined) return this.read();
    if (performance.now() < Math.max(this.#expiresMs, this.#backoffUntilMs)) return this.isAllowed;
    await Promise.race([this.read().catch(() => undefined), sleep(REFRESH_WAIT_MS, { ref: false })]);
    // Without this backoff, every request during an outage would wait for `REFRESH_WAIT_MS`.
    this.#backoffUntilMs = performance.now() + CACHE_TTL_MS;
    return this.isAllowed;
  }
}
