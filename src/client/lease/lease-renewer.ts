import { KEEP_ALIVES_MAX } from '../../core/machine/store/keys/lease-requests.ts';
import { TIMER_MS_MAX } from '../../lib/base/cap-timer-delays.ts';
import { MultiMap } from '../../lib/base/multi-map.ts';
import { clearTimeout, performance, setTimeout } from '../../lib/process/node-globals.ts';
import { Backoff } from '../../lib/process/retry.ts';
import type { CallOptions } from '../options.ts';
import type { Lease } from './lease.ts';

/** Fraction of its TTL after which a lease is renewed. */
export const RENEWAL_SHARE: number = 1 / 3;
/** A lease past this fraction of its TTL is renewed early, so that it can share a batch with a lease that is due. */
const EARLY_RENEWAL_SHARE = 1 / 6;
/** Jitter: maximum fraction by which each delay is randomly shortened, so that clients do not all renew at the same time. */
const JITTER_SHARE = 0.2;
const BACKOFF_MIN_MS = 50;
const BACKOFF_MAX_MS = 1_000;

/** Renews leases with one command. Resolves to the TTL of each lease; 0 for a lease that no longer exists. */
type Renew = (leases: readonly Lease[], options: CallOptions) => Promise<readonly number[]>;

/** Keeps a client's leases alive. One command renews all due leases, and only one round is in flight at a time. */
export class LeaseRenewer {
  readonly #leases = new Set<Lease>();
  readonly #byId = new MultiMap<bigint, Lease>();
  readonly #renew: Renew;
  readonly #backoff = new Backoff(BACKOFF_MIN_MS, BACKOFF_MAX_MS);
  #timer: NodeJS.Timeout | undefined;
  /** Time at which the timer fires. */
  #nextMs = Infinity;
  #isRenewing = false;

  constructor(renew: Renew) {
    this.#renew = renew;
  }

  /** Keeps renewing a lease until its signal is aborted. */
  add(lease: Lease): void {
    const { signal } = lease;
    if (signal.aborted) return;
    this.#leases.add(lease);
    this.#byId.add(lease.id, lease);
    signal.addEventListener('abort', () => this.#remove(lease), { once: true });
    if (!this.#isRenewing) this.#wakeAt(dueMs(lease, RENEWAL_SHARE));
  }

  /** Marks all leases, or only the lease with this id, as lost: aborts their signals and stops renewing them. */
  end(reason: string, id?: bigint): void {
    for (const lease of id === undefined ? this.#leases : this.#byId.get(id)) lease.end(reason);
  }

  #remove(lease: Lease): void {
    this.#leases.delete(lease);
    this.#byId.delete(lease.id, lease);
    if (this.#leases.size > 0) return;
    clearTimeout(this.#timer);
    this.#nextMs = Infinity;
  }

  #wakeAt(timeMs: number): void {
    if (timeMs >= this.#nextMs) return;
    clearTimeout(this.#timer);
    this.#nextMs = timeMs;
    const waitMs = Math.max(0, timeMs - performance.now()) * (1 - JITTER_SHARE * Math.random());
    this.#timer = setTimeout(() => void this.#renewDue(), Math.min(waitMs, TIMER_MS_MAX));
    this.#timer.unref();
  }

  async #renewDue(): Promise<void> {
    this.#nextMs = Infinity;
    this.#isRenewing = true;
    const nowMs = performance.now();
    const due = [...this.#leases].filter(
      (lease) => dueMs(lease, EARLY_RENEWAL_SHARE) <= nowMs && !lease.signal.aborted,
    );
    const groups = Array.from({ length: Math.ceil(due.length / KEEP_ALIVES_MAX) }, (_, at) =>
      due.slice(at * KEEP_ALIVES_MAX, (at + 1) * KEEP_ALIVES_MAX),
    );
    const results = await Promise.all(groups.map((group) => this.#renewGroup(group, nowMs)));
    this.#isRenewing = false;
    const hasFailed = results.includes(false);
    if (!hasFailed) this.#backoff.reset();
    const earliestMs = hasFailed ? performance.now() + this.#backoff.nextMs() : 0;
    let nextMs = Infinity;
    for (const lease of this.#leases) nextMs = Math.min(nextMs, dueMs(lease, RENEWAL_SHARE));
    this.#wakeAt(Math.max(nextMs, earliestMs));
  }

  /** Renews the leases, with retries until the earliest of them expires. Returns whether a response arrived. */
  async #renewGroup(leases: readonly Lease[], sentMs: number): Promise<boolean> {
    const endsMs = leases.reduce((firstMs, lease) => Math.min(firstMs, lease.endsMs), Infinity);
    try {
      const ttlsMs = await this.#renew(leases, { timeoutMs: Math.max(1, endsMs - sentMs) });
      for (const [at, lease] of leases.entries()) {
        if (ttlsMs[at] === 0) lease.end('the cluster expired or revoked it');
        else lease.renewed(sentMs);
      }
      return true;
    } catch {
      return false;
    }
  }
}

function dueMs({ renewedMs, ttlMs }: Lease, share: number): number {
  return renewedMs + ttlMs * share;
}
