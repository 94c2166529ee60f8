import type { Random } from '../../lib/base/random.ts';
import { BALANCING_LIMITS, type BalancingLimits } from './balancing-limits.ts';
import { Choice, type ChoiceOwner, type ChoiceAttempt } from './choice.ts';
import type { Instance } from './instance.ts';
import { MemberPool } from './member-pool.ts';
import type { Member } from './member.ts';
import { createPolicy, type Policy, type PolicyName } from './policy.ts';
import type { BalancerRefusal, RefusalReason } from './refusal.ts';
import type { InstanceReport } from './report.ts';
import { type RetryInfo, retryRule, type RetryRule } from './retry-rule.ts';

export interface BalancerOptions {
  /** Source of randomness. The same seed and the same calls produce the same choices. */
  readonly random: Random;
  /** Load-balancing policy; `adaptive` by default. */
  readonly policy?: PolicyName;
  readonly limits?: Partial<BalancingLimits>;
}

/** A request's constraints on the choice of its instance. */
export interface ChoiceRequest<T extends Instance> {
  /**
   * Sticky sessions: id of the instance that served this client before. That instance is chosen again while it is eligible.
   */
  readonly stickTo?: string | undefined;
  /** Whether the session stays sticky even if its instance is draining. */
  readonly isStrict?: boolean | undefined;
  /** Whether the request counts against the limit of streams from its start. */
  readonly isStream?: boolean;
  /** If set, the request is queued while no instance is available, and this callback later receives the chosen instance. */
  readonly onChosen?: ((choice: Choice<T>) => void) | undefined;
}

/** A request that waits for an instance. */
export interface Waiting {
  readonly kind: 'waiting';
  /** Deadline for the wait. Infinity if the request may wait as long as its client does. */
  readonly untilMs: number;
  /** Cancels the wait. Returns undefined if an instance has already been chosen. */
  giveUp(): BalancerRefusal | undefined;
}

/**
 * Load balancing for one service: chooses the instance for each request, and adapts to the results.
 *
 * The caller passes in every registry change (`update`). It requests an instance (`choose`), sends the request there,
 * and reports the response and the completion on the `Choice`. After a failure, `retry` decides whether, where and when
 * to retry. All times are in ms, from one monotonic clock.
 */
export class Balancer<T extends Instance> {
  readonly #random: Random;
  #limits: BalancingLimits;
  readonly #policy: Policy<T>;
  readonly #pool: MemberPool<T>;
  readonly #waitQueue = new WaitQueue<ChoiceRequest<T>>();
  readonly #owner: ChoiceOwner<T> = {
    recordResult: (member, result, durationMs, nowMs) =>
      this.#pool.recordResult(member, result, durationMs, nowMs),
    count: (choice, change) => this.#count(choice, change),
    released: (nowMs) => this.#serveWaitQueue(nowMs),
    hasStreamCapacity: () => this.#streams < this.#limits.streamsMax,
  };
  readonly #budget: RetryBudget;
  #inFlight = 0;
  #streams = 0;

  constructor({ random, policy = 'adaptive', limits }: BalancerOptions) {
    this.#random = random;
    this.#limits = { ...BALANCING_LIMITS, ...limits };
    this.#policy = createPolicy(policy, random);
    this.#budget = new RetryBudget(this.#limits);
    this.#pool = new MemberPool(this.#limits);
  }

  /** Changes the limits of pending requests and of streams. Calls in flight continue even if they exceed them. */
  setCapacity(
    limits: Partial<Pick<BalancingLimits, 'requestsInFlightMax' | 'streamsMax'>>,
    nowMs: number,
  ): void {
    this.#limits = { ...this.#limits, ...limits };
    this.#serveWaitQueue(nowMs);
  }

  /** Number of requests that the service is processing. Requests that wait for their client to send or read do not count. */
  get inFlight(): number {
    return this.#inFlight;
  }

  /** Replaces the list of instances with all currently registered ones, whatever their status. */
  update(instances: readonly T[], nowMs: number): void {
    this.#pool.update(instances, nowMs);
    this.#serveWaitQueue(nowMs);
  }

  /** Chooses an instance for a new request. If none is available, the request is queued or refused. */
  choose(request: ChoiceRequest<T>, nowMs: number): Choice<T> | Waiting | BalancerRefusal {
    const obstacle = this.#obstacle(request, nowMs);
    if (obstacle === undefined) return this.#chooseNow(request, nowMs);
    if (request.onChosen === undefined || obstacle === 'too-many-streams')
      return this.#createRefusal(obstacle);
    if (this.#waitQueue.length >= this.#limits.requestsWaitingMax) return this.#createRefusal('too-busy');
    const leave = this.#waitQueue.join(request);
    return {
      kind: 'waiting',
      untilMs: obstacle === 'no-instance' ? nowMs + this.#limits.instanceWaitMs : Infinity,
      giveUp: () => (leave() ? this.#createRefusal(obstacle) : undefined),
    };
  }

  /**
   * Retry policy: if a failed request may be retried, chooses another instance for it and ends the `failed` choice.
   * The new choice has the retry backoff in `pauseMs`. If the retry is refused, the client gets the original result.
   */
  retry(failed: Choice<T>, request: RetryInfo, nowMs: number): Choice<T> | BalancerRefusal {
    const rule = retryRule(failed.result, request);
    const obstacle = this.#retryObstacle(failed, rule, nowMs);
    if (obstacle !== undefined) return this.#createRefusal(obstacle);
    const { retryPauseMinMs, retryPauseMaxMs } = this.#limits;
    const pauseMs = rule === 'at-once' ? 0 : this.#random.integer(retryPauseMinMs, retryPauseMaxMs);
    if (pauseMs >= (request.leftMs ?? Infinity)) return this.#createRefusal('no-time-left');
    const repeats = failed.repeats + (rule === 'at-once' ? 0 : 1);
    const choice = this.#begin(this.#chooseForRetry(failed, nowMs), {
      nowMs,
      pauseMs,
      repeats,
      tried: failed.tried,
      isStream: failed.isStream,
    });
    // End the failed choice only after the retry has begun, so that no queued request takes its concurrency slot.
    failed.ended(nowMs);
    return choice;
  }

  /** Total number of times that a circuit breaker has ejected an instance. */
  get ejections(): number {
    return this.#pool.ejections;
  }

  /** Returns whether each instance is healthy, by id. Instances that should get no new requests are omitted. */
  healthByInstance(nowMs: number): ReadonlyMap<string, boolean> {
    return this.#pool.healthByInstance(nowMs);
  }

  /** Describes the state of each instance, and why it gets no requests. */
  report(nowMs: number): readonly InstanceReport<T>[] {
    return this.#pool.report(nowMs);
  }

  #obstacle(request: ChoiceRequest<T>, nowMs: number): RefusalReason | undefined {
    if (request.isStream === true) {
      if (this.#streams >= this.#limits.streamsMax) return 'too-many-streams';
    } else if (this.#inFlight >= this.#limits.requestsInFlightMax) return 'too-busy';
    if (this.#pool.candidatesAt(nowMs).size > 0) return undefined;
    return this.#stickyMember(request, nowMs) === undefined ? 'no-instance' : undefined;
  }

  #retryObstacle(failed: Choice<T>, rule: RetryRule, nowMs: number): RefusalReason | undefined {
    if (rule === 'never') return 'not-repeatable';
    const { requestsInFlightMax, retriesPerRequestMax, instancesPerRequestMax } = this.#limits;
    const { retries, repeats, tried } = failed;
    const isSpent = rule === 'after-pause' && repeats >= retriesPerRequestMax;
    if (isSpent || tried.length >= instancesPerRequestMax) return 'retried-before';
    const isUntriedLeft = this.#untried(failed, nowMs) !== undefined;
    if (retries >= retriesPerRequestMax && !isUntriedLeft) return 'retried-before';
    if (!this.#budget.allowsRetry(nowMs)) return 'too-many-retries';
    if (failed.isEnded && this.#inFlight >= requestsInFlightMax) return 'too-busy';
    const { members } = this.#pool.candidatesAt(nowMs);
    if (isUntriedLeft || members.some((member) => member !== failed.member)) return undefined;
    // Allow a retry on the only instance if the request was never sent, as when the instance closed an idle connection.
    // That is not a failure of the instance. After a broken connection, another worker may respond at the same address.
    const mayRecover =
      failed.result === 'not-sent' || (failed.result === 'broken' && this.#pool.hasSibling(failed.member));
    return members.length === 1 && mayRecover ? undefined : 'no-other-instance';
  }

  /** Chooses an instance for a retry, preferring those that the request has not tried yet. */
  #chooseForRetry(failed: Choice<T>, nowMs: number): Member<T> {
    const candidates = this.#pool.candidatesAt(nowMs);
    const position = candidates.members.indexOf(failed.member);
    const left = position < 0 || candidates.size === 1 ? undefined : position;
    const member = candidates.at(this.#policy(candidates, nowMs, left));
    return failed.tried.includes(member) ? (this.#untried(failed, nowMs) ?? member) : member;
  }

  /**
   * Returns an instance that the request has not tried. As a last resort, returns one that its circuit breaker has
   * ejected, since that instance may have restarted.
   */
  #untried({ tried }: Choice<T>, nowMs: number): Member<T> | undefined {
    const isUntried = (member: Member<T>): boolean => !tried.includes(member);
    return this.#pool.candidatesAt(nowMs).members.find(isUntried) ?? this.#pool.ejected.find(isUntried);
  }

  #chooseNow(request: ChoiceRequest<T>, nowMs: number): Choice<T> {
    const candidates = this.#pool.candidatesAt(nowMs);
    const sticky = this.#stickyMember(request, nowMs);
    const member = sticky ?? candidates.at(this.#policy(candidates, nowMs, undefined));
    return this.#begin(member, {
      nowMs,
      pauseMs: 0,
      repeats: 0,
      tried: [],
      isStream: request.isStream === true,
    });
  }

  /** Returns the instance of the request's sticky session, if it is still eligible. */
  #stickyMember({ stickTo, isStrict }: ChoiceRequest<T>, nowMs: number): Member<T> | undefined {
    const member = stickTo === undefined ? undefined : this.#pool.get(stickTo);
    if (member === undefined) return undefined;
    const staysSticky =
      isStrict === true && member.instance.status === 'draining' && !member.circuitBreaker.isOpen;
    return staysSticky || this.#pool.candidatesAt(nowMs).has(member) ? member : undefined;
  }

  #begin(member: Member<T>, sending: ChoiceAttempt<T>): Choice<T> {
    const choice = new Choice(this.#owner, member, sending);
    this.#count(choice, 1);
    if (choice.retries > 0) this.#budget.noteRetry(sending.nowMs);
    else this.#budget.noteRequest(sending.nowMs);
    member.response.requestSent(choice.sentMs);
    return choice;
  }

  #count({ member, isStream, isClientAwaited, isLoad }: Choice<T>, change: 1 | -1): void {
    if (isStream) this.#streams += change;
    else if (!isClientAwaited) this.#inFlight += change;
    if (isLoad) member.inFlight += change;
  }

  /** Assigns instances to as many queued requests as possible. */
  #serveWaitQueue(nowMs: number): void {
    while (this.#waitQueue.length > 0 && this.#obstacle({}, nowMs) === undefined) {
      const request = this.#waitQueue.shift();
      if (request !== undefined) request.onChosen?.(this.#chooseNow(request, nowMs));
    }
  }

  #createRefusal(reason: RefusalReason): BalancerRefusal {
    return { kind: 'refused', reason, retryAfterMs: this.#limits.retryAfterMs };
  }
}

/** FIFO queue of requests that wait for an instance. */
class WaitQueue<T> {
  readonly #waiting = new Set<{ readonly item: T }>();

  get length(): number {
    return this.#waiting.size;
  }

  /** Appends an item. Returns a function that removes the item and returns whether it was still queued. */
  join(item: T): () => boolean {
    const entry = { item };
    this.#waiting.add(entry);
    return () => this.#waiting.delete(entry);
  }

  /** Removes and returns the first item. */
  shift(): T | undefined {
    const [first] = this.#waiting;
    if (first !== undefined) this.#waiting.delete(first);
    return first?.item;
  }
}

/**
 * Retry budget: limits retries to a fraction of recent requests. When an instance dies, all its requests can be retried
 * immediately. During a longer outage, retries add little load to the service.
 */
class RetryBudget {
  readonly #limits: BalancingLimits;
  /** Number of recent requests. Like `#retries`, it decays exponentially. */
  #requests = 0;
  #retries = 0;
  #countedMs = 0;

  constructor(limits: BalancingLimits) {
    this.#limits = limits;
  }

  noteRequest(nowMs: number): void {
    this.#decay(nowMs);
    this.#requests++;
  }

  noteRetry(nowMs: number): void {
    this.#decay(nowMs);
    this.#retries++;
  }

  /** Whether the budget allows another retry now. */
  allowsRetry(nowMs: number): boolean {
    this.#decay(nowMs);
    const { retriesMin, retriesPartMax } = this.#limits;
    return this.#retries + 1 <= retriesMin + retriesPartMax * this.#requests;
  }

  #decay(nowMs: number): void {
    const left = Math.exp(Math.min(0, this.#countedMs - nowMs) / this.#limits.retryWindowMs);
    this.#requests *= left;
    this.#retries *= left;
    this.#countedMs = Math.max(this.#countedMs, nowMs);
  }
}
