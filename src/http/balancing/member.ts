import type { BalancingLimits } from './balancing-limits.ts';
import { CircuitBreaker } from './circuit-breaker.ts';
import { type Instance, weightOf } from './instance.ts';
import { ResponseTime } from './response-time.ts';

/** An instance together with the state that the balancer tracks while it is registered. */
export class Member<T extends Instance> {
  readonly #limits: BalancingLimits;
  readonly circuitBreaker: CircuitBreaker;
  readonly response: ResponseTime;
  inFlight = 0;
  /**
   * Whether a newer instance has started at the same address. If so, this instance has exited, even if the registry
   * still lists it.
   */
  isReplaced = false;
  /** Virtual time at which the `round-robin` policy next chooses this instance; maintained by `WeightedRoundRobin`. */
  virtualDeadline = -1;
  #instance: T;
  #weight: number;
  /** Time since which the instance has been passing. */
  #passingSinceMs: number;
  #isWarm = false;

  constructor(instance: T, limits: BalancingLimits, meanMs: number, nowMs: number) {
    this.#limits = limits;
    this.#instance = instance;
    this.#weight = weightOf(instance);
    this.#passingSinceMs = nowMs;
    this.circuitBreaker = new CircuitBreaker(limits);
    this.response = new ResponseTime(meanMs, nowMs);
  }

  get instance(): T {
    return this.#instance;
  }

  get weight(): number {
    return this.#weight;
  }

  /** Whether the instance is eligible for new requests, ignoring its circuit breaker and health checks. */
  get isPassing(): boolean {
    return this.#instance.status === 'passing' && this.#weight > 0 && !this.isReplaced;
  }

  /**
   * Whether the instance is ejected by its circuit breaker or fails its health checks. Such an instance gets no requests as
   * long as enough other instances are left.
   */
  get isExcluded(): boolean {
    return this.circuitBreaker.isOpen || this.#instance.illness !== undefined;
  }

  /** Applies an update of the instance. Its circuit breaker closes if the instance registers again or recovers. */
  change(instance: T, meanMs: number, nowMs: number): void {
    const before = this.#instance;
    this.#instance = instance;
    this.#weight = weightOf(instance);
    const hasRecovered = isHealthy(instance) && !isHealthy(before);
    const hasRegistered = instance.status === 'passing' && instance.modRevision !== before.modRevision;
    if (this.circuitBreaker.isOpen && (hasRecovered || hasRegistered)) this.reinstate(meanMs, nowMs);
    if (!hasRecovered) return;
    this.#passingSinceMs = nowMs;
    this.#isWarm = false;
  }

  /** Closes the circuit breaker, and resets the expected response time to the service's mean. */
  reinstate(meanMs: number, nowMs: number): void {
    this.circuitBreaker.close(nowMs);
    this.response.restart(meanMs, nowMs);
  }

  isNew(nowMs: number): boolean {
    return nowMs - this.#passingSinceMs < this.#limits.slowStartMs;
  }

  /** Gives the instance its full weight immediately. */
  skipSlowStart(): void {
    this.#isWarm = true;
  }

  /** Slow start: returns the fraction of its weight that the instance has now, rising linearly to 1 over `slowStartMs`. */
  slowStartFactor(nowMs: number): number {
    if (this.#isWarm || !this.isNew(nowMs)) return 1;
    const { slowStartMs, slowStartPart } = this.#limits;
    return slowStartPart + ((1 - slowStartPart) * (nowMs - this.#passingSinceMs)) / slowStartMs;
  }
}

function isHealthy({ status, illness }: Instance): boolean {
  return status === 'passing' && illness === undefined;
}
