import { performance } from 'node:perf_hooks';
import type { Client } from '../../../../client/client.ts';
import { DAY_MS } from '../../../../lib/base/time-units.ts';
import type { GatewayRoute, RateLimit } from '../../../../routing/gateway-route.ts';
import { rateLimitText } from '../../../../routing/units.ts';
import type { GatewayCaller } from '../../../../service/caller.ts';
import { Problem } from '../../../shared/problem.ts';
import { addressBlock } from '../address-block.ts';
import { DailyQuotas } from './daily-quotas.ts';
import { GatewayCount } from './gateway-count.ts';
import { SharedUsage } from './shared-usage.ts';
import { type BucketSize, TokenBuckets, type BucketLevel } from './token-buckets.ts';

type Headers = Readonly<Record<string, string>>;

/** What remains of a limit for one caller. */
interface Level extends BucketLevel {
  readonly name: string;
}

/** A route's rate limit, with the strings that each request needs precomputed. */
interface CountedLimit extends RateLimit {
  /** The limit as written in the configuration. */
  readonly name: string;
  /**
   * Prefix of the limit's bucket keys: service name and limit. Routes with the same service and limit share their buckets.
   */
  readonly keyPrefix: string;
  /** Entry for the `RateLimit-Policy` header. */
  readonly policy: string;
  /** Whether the limit is a daily quota, counted across all gateways. */
  readonly isDaily: boolean;
}

/** Rate limiting of routes: per user, API key or address, or for all callers of a service together. */
export class RateLimits {
  readonly #buckets = new TokenBuckets();
  readonly #quotas: DailyQuotas;
  readonly #gateways: GatewayCount;
  readonly #shared: SharedUsage;
  readonly #limits = new WeakMap<GatewayRoute, readonly CountedLimit[]>();

  constructor(client: Client) {
    this.#quotas = new DailyQuotas(client);
    this.#gateways = new GatewayCount(client);
    this.#shared = new SharedUsage(client, this.#gateways, this.#buckets);
  }

  /**
   * Counts a request if it is within the limits.
   *
   * @returns headers that report what is left (draft-ietf-httpapi-ratelimit-headers)
   * @throws Problem `rate-limited`, or `token-needed` if a per-user limit has no user to count
   */
  async take(route: GatewayRoute, identity: GatewayCaller | undefined, address: string): Promise<Headers> {
    if (route.guards.limits.length === 0) return {};
    return this.#take(limitsFor(this.#limitsOf(route), identity), identity, address);
  }

  /**
   * Counts a request whose token was rejected, so that an address cannot brute-force tokens.
   *
   * @throws Problem `rate-limited`
   */
  async takeRefused(route: GatewayRoute, address: string): Promise<void> {
    const limits = this.#limitsOf(route).filter(({ per }) => per === 'address');
    if (limits.length > 0) await this.#take(limits, undefined, address);
  }

  close(): void {
    this.#gateways.close();
    this.#shared.close();
  }

  #limitsOf(route: GatewayRoute): readonly CountedLimit[] {
    const known = this.#limits.get(route);
    if (known !== undefined) return known;
    const limits = countedLimits(route);
    this.#limits.set(route, limits);
    return limits;
  }

  async #take(
    limits: readonly CountedLimit[],
    identity: GatewayCaller | undefined,
    address: string,
  ): Promise<Headers> {
    const nowMs = performance.now();
    const counted = limits.map((limit) => ({
      limit,
      key: `${limit.keyPrefix}${callerOf(limit, identity, address)}`,
      size: this.#sizeOf(limit),
    }));
    const steady = counted.filter(({ limit }) => !limit.isDaily);
    const daily = counted.filter(({ limit }) => limit.isDaily);
    const [longest] = steady
      .map(({ limit, key, size }) => ({ name: limit.name, ...this.#buckets.level(key, size, nowMs) }))
      .toSorted((one, other) => other.waitMs - one.waitMs);
    if (longest !== undefined && longest.waitMs > 0) throw refusal(longest, limits);
    const charged = steady.map((each) => ({
      ...each,
      level: this.#buckets.take(each.key, each.size, nowMs),
    }));
    const levels: Level[] = charged.map(({ limit, level }) => ({ name: limit.name, ...level }));
    const quotas: string[] = [];
    for (const { limit, key } of daily) {
      const { isAllowed, isCounted, ...level } = await this.#quotas.take(key, limit.requests);
      const found = { name: limit.name, ...level, waitMs: level.fullMs };
      if (!isAllowed) {
        // Refund the other limits; otherwise a caller whose quota is exhausted could use up limits that others share.
        for (const each of steady) this.#buckets.spend(each.key, each.size, -1, performance.now());
        for (const each of quotas) this.#quotas.refund(each);
        throw refusal(found, limits);
      }
      if (isCounted) quotas.push(key);
      levels.push(found);
    }
    for (const { limit, key, size, level } of charged)
      if (limit.per !== undefined) this.#shared.note(key, size, level, nowMs);
    return headersOf(limits, levels);
  }

  /**
   * Returns the token bucket's size. A service-wide limit is divided by the number of gateways.
   * A per-caller limit keeps its full size, because `SharedUsage` counts it across gateways.
   */
  #sizeOf({ requests, periodMs, per }: RateLimit): BucketSize {
    if (per !== undefined) return { tokens: requests, periodMs };
    const share = requests / this.#gateways.count;
    // A bucket with less than one token would never allow a request.
    return share >= 1 ? { tokens: share, periodMs } : { tokens: 1, periodMs: periodMs / share };
  }
}

/**
 * Returns the limits that apply to a caller. If there are limits both per user and per key, each applies only to its
 * own kind of caller.
 *
 * @throws Problem `token-needed` if a limit requires an authenticated caller
 */
function limitsFor(
  limits: readonly CountedLimit[],
  identity: GatewayCaller | undefined,
): readonly CountedLimit[] {
  if (!limits.some(isPersonal)) return limits;
  if (identity === undefined)
    throw new Problem('token-needed', 'the per-caller rate limit requires authentication');
  const kind = identity.kind === 'consumer' ? 'key' : 'user';
  if (!limits.some(({ per }) => per === kind)) return limits;
  return limits.filter((limit) => limit.per === kind || !isPersonal(limit));
}

function isPersonal({ per }: RateLimit): boolean {
  return per === 'user' || per === 'key';
}

function callerOf({ per }: RateLimit, identity: GatewayCaller | undefined, address: string): string {
  if (per === undefined) return '';
  if (per !== 'address') return `${identity?.kind}\n${identity?.issuer}\n${identity?.id}`;
  // Reject the request, because all callers without a known address would otherwise share one bucket.
  if (address === '') throw new Problem('not-allowed', 'the address of the caller is not known');
  return addressBlock(address);
}

function refusal(level: Level, limits: readonly CountedLimit[]): Problem {
  const retryAfterMs = level.waitMs;
  const headers = headersOf(limits, [{ ...level, left: 0 }]);
  return new Problem('rate-limited', `more than ${level.name}`, { headers, retryAfterMs });
}

/** Builds the `RateLimit-Policy` header for all limits, and the `RateLimit` header for the one closest to exhaustion. */
function headersOf(limits: readonly CountedLimit[], levels: readonly Level[]): Headers {
  const policy = limits.map((limit) => limit.policy).join(', ');
  const [first, ...others] = levels;
  if (first === undefined) return { 'ratelimit-policy': policy };
  const nearest = others.reduce((one, other) => (other.left < one.left ? other : one), first);
  const { name, left, waitMs, fullMs } = nearest;
  // With no requests left, this is the same time as in `Retry-After`.
  const seconds = Math.max(1, Math.ceil((left === 0 ? waitMs : fullMs) / 1_000));
  return { 'ratelimit-policy': policy, ratelimit: `"${name}";r=${left};t=${seconds}` };
}

/** Compiles the rate limits of a route. */
function countedLimits({ name, targets, guards }: GatewayRoute): readonly CountedLimit[] {
  // Key the buckets by the first target service only, so that a canary release does not give callers a second bucket.
  const service = targets[0]?.service ?? name;
  return guards.limits.map((limit) => {
    const { requests, periodMs } = limit;
    const text = rateLimitText(limit);
    const seconds = Math.max(1, Math.round(periodMs / 1_000));
    return {
      ...limit,
      name: text,
      keyPrefix: `${service}\n${text}\n`,
      policy: `"${text}";q=${requests};w=${seconds}`,
      isDaily: periodMs >= DAY_MS,
    };
  });
}
