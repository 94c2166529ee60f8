import type { Client } from '../../client/client.ts';

/** All callers with the same credentials. They share one store client. */
export interface PooledCaller {
  readonly client: Client;
  /** Number of calls in flight. */
  calls: number;
  /** Whether a call has started since the last scan for idle clients. */
  isRecent: boolean;
}

export interface Vouching {
  /**
   * Whether the server shows the nodes its certificate for this caller, whose permissions stay the same. While
   * authentication is off, nodes on other hosts admit no connection without a certificate.
   */
  readonly isVouchedFor?: boolean;
}

export interface CallerPoolLimits {
  /** Maximum number of tokens with calls in flight. Each has a store client. */
  readonly callersMax: number;
  /** Number of store clients from which an unused one is closed for each new one. */
  readonly pooledCallersMax: number;
  /** Time in ms for which an unused store client stays open, at least. */
  readonly callerIdleMs: number;
}

export const CALLER_POOL_LIMITS: CallerPoolLimits = {
  callersMax: 10_000,
  pooledCallersMax: 1_000,
  callerIdleMs: 60_000,
};

/** Bounded pool of the store clients with which a server acts for its callers. */
export class CallerPool<Caller extends PooledCaller> {
  readonly #limits: CallerPoolLimits;
  readonly #callers = new Map<string, Caller>();
  readonly #timer: NodeJS.Timeout;

  /** @param onBusy - called in each scan for idle clients, with the callers that have calls in flight */
  constructor(limits: CallerPoolLimits, onBusy?: (caller: Caller) => void) {
    this.#limits = limits;
    this.#timer = setInterval(() => this.#closeUnused(onBusy), limits.callerIdleMs).unref();
  }

  /** Returns the caller with these credentials, or a new one; undefined if the pool is full. */
  obtain(key: string, create: () => Caller): Caller | undefined {
    const known = this.#callers.get(key);
    if (known !== undefined) return known;
    const { callersMax, pooledCallersMax } = this.#limits;
    if (this.#callers.size >= Math.min(callersMax, pooledCallersMax)) {
      const unused = [...this.#callers].filter(([, { calls }]) => calls === 0);
      const [oldest] = unused.find(([, { isRecent }]) => !isRecent) ?? unused[0] ?? [];
      if (oldest !== undefined) this.drop(oldest);
      else if (this.#callers.size >= callersMax) return undefined;
    }
    const caller = create();
    this.#callers.set(key, caller);
    return caller;
  }

  drop(key: string): void {
    void this.#callers.get(key)?.client.close();
    this.#callers.delete(key);
  }

  async close(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(Array.from(this.#callers.values(), ({ client }) => client.close()));
  }

  #closeUnused(onBusy: ((caller: Caller) => void) | undefined): void {
    for (const [key, caller] of this.#callers) {
      if (caller.calls > 0) onBusy?.(caller);
      if (caller.calls === 0 && !caller.isRecent) this.drop(key);
      else caller.isRecent = false;
    }
  }
}
