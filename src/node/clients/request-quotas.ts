import { countsTowardsQuota } from '../../core/machine/root/built-in-requests.ts';
import {
  type AuthState,
  getUser,
  readAuth,
  rolesWithin,
} from '../../core/machine/store/auth/auth-records.ts';
import { AUTH } from '../../core/machine/store/auth/auth-requests.ts';
import { type QuotaState, readQuotas } from '../../core/machine/store/quota/quota-records.ts';
import { QUOTAS, type RequestQuota } from '../../core/machine/store/quota/quota-requests.ts';
import type { RecordTree } from '../../core/records/record-tree.ts';
import { isSystemUser } from '../../lib/base/is-system-user.ts';
import type { QuotaRefusals } from '../metrics/quota-refusals.ts';

/** Rejection of a request that exceeds its rate limit. */
export interface RateLimited {
  readonly message: string;
  /** Time in ms after which the next request is accepted. */
  readonly retryAfterMs: number;
}

/**
 * Rate limiting per user and role, using the quotas in this node's records. Each quota is a token bucket that refills
 * at its rate. A full bucket holds one second's worth of requests, which a client may send in a burst.
 */
export class RequestQuotas {
  readonly #records: () => RecordTree | undefined;
  readonly #refusals: QuotaRefusals;
  #quotas: QuotaState | undefined;
  #auth: AuthState | undefined;
  #buckets: ReadonlyMap<string, QuotaTokenBucket> = new Map();
  /** Cached buckets of each user that has sent a request since the records last changed. */
  readonly #ofUsers = new Map<string, readonly QuotaTokenBucket[]>();

  constructor(records: () => RecordTree | undefined, refusals: QuotaRefusals) {
    this.#records = records;
    this.#refusals = refusals;
  }

  /** Whether any user or role has a quota. */
  get hasAny(): boolean {
    const tree = this.#records();
    return tree !== undefined && readQuotas(tree.space(QUOTAS)).requests.length > 0;
  }

  /** Counts a request against its quotas. Returns the rejection if it is rate-limited; undefined if it may proceed. */
  take(
    user: string,
    request: { readonly machine: string; readonly body: unknown },
    nowMs: number,
  ): RateLimited | undefined {
    const buckets = this.#bucketsOf(user, nowMs);
    if (buckets.length === 0 || !countsTowardsQuota(request)) return undefined;
    const empty = buckets.find((bucket) => !bucket.hasToken(nowMs));
    if (empty === undefined) {
      for (const bucket of buckets) {
        bucket.take();
        if (bucket.isScarce) this.#refusals.noteScarce(bucket.quota, nowMs);
      }
      return undefined;
    }
    const { of, name, perSecond } = empty.quota;
    this.#refusals.note(empty.quota, nowMs);
    const message = `the quota of the ${of} ${name} is ${perSecond} requests a second at each node`;
    return { message, retryAfterMs: empty.waitMs };
  }

  /** Whether a quota applies to a user. */
  limits(user: string, nowMs: number): boolean {
    return this.#bucketsOf(user, nowMs).length > 0;
  }

  #bucketsOf(user: string, nowMs: number): readonly QuotaTokenBucket[] {
    const tree = this.#records();
    if (tree === undefined) return [];
    const quotas = readQuotas(tree.space(QUOTAS));
    // Users whose names start with `*` are exempt: they are the cluster's own nodes and its operator.
    if (quotas.requests.length === 0 || isSystemUser(user)) return [];
    this.#follow(quotas, readAuth(tree.space(AUTH)), nowMs);
    return this.#ofUser(tree, user);
  }

  /** Applies changed quotas. A bucket whose rate is unchanged keeps its tokens. */
  #follow(quotas: QuotaState, auth: AuthState, nowMs: number): void {
    if (quotas === this.#quotas && auth === this.#auth) return;
    if (quotas !== this.#quotas) {
      const before = this.#buckets;
      this.#buckets = new Map(
        quotas.requests.map((quota) => {
          const key = keyOf(quota);
          const known = before.get(key);
          return [
            key,
            known?.quota.perSecond === quota.perSecond ? known : new QuotaTokenBucket(quota, nowMs),
          ];
        }),
      );
    }
    this.#quotas = quotas;
    this.#auth = auth;
    this.#ofUsers.clear();
  }

  #ofUser(tree: RecordTree, user: string): readonly QuotaTokenBucket[] {
    const known = this.#ofUsers.get(user);
    if (known !== undefined) return known;
    const records = tree.space(AUTH);
    const roles = rolesWithin(records, getUser(records, user)?.roles ?? []);
    const keys = [
      keyOf({ of: 'user', name: user }),
      ...Array.from(roles, (name) => keyOf({ of: 'role', name })),
    ];
    const buckets = keys.flatMap((key) => this.#buckets.get(key) ?? []);
    this.#ofUsers.set(user, buckets);
    return buckets;
  }
}

/** Fraction of a full token bucket below which the user counts as close to the rate limit. */
const SCARCE_SHARE = 0.1;

class QuotaTokenBucket {
  readonly quota: RequestQuota;
  /** Available tokens as of `#atMs`. */
  #tokens: number;
  #atMs: number;

  constructor(quota: RequestQuota, nowMs: number) {
    this.quota = quota;
    this.#tokens = quota.perSecond;
    this.#atMs = nowMs;
  }

  hasToken(nowMs: number): boolean {
    const { perSecond } = this.quota;
    this.#tokens = Math.min(perSecond, this.#tokens + ((nowMs - this.#atMs) * perSecond) / 1_000);
    this.#atMs = nowMs;
    return this.#tokens >= 1;
  }

  take(): void {
    this.#tokens--;
  }

  /** Whether few tokens are left. Always false for rates below 10 per second, where single requests would make it true. */
  get isScarce(): boolean {
    const left = SCARCE_SHARE * this.quota.perSecond;
    return left >= 1 && this.#tokens < left;
  }

  get waitMs(): number {
    return Math.ceil(((1 - this.#tokens) * 1_000) / this.quota.perSecond);
  }
}

function keyOf({ of, name }: Pick<RequestQuota, 'of' | 'name'>): string {
  return `${of} ${name}`;
}
