import type { Instance } from './instance.ts';
import type { Member } from './member.ts';
import type { Result } from './result.ts';

/** Receives the events of a `Choice` (the instance chosen for a request). Implemented by `Balancer`. */
export interface ChoiceOwner<T extends Instance> {
  recordResult(member: Member<T>, result: Result, durationMs: number, nowMs: number): void;
  /** Adds a choice to the counts of requests and streams (1), or removes it (-1). */
  count(choice: Choice<T>, change: 1 | -1): void;
  /** Called when a concurrency slot may have become free. */
  released(nowMs: number): void;
  hasStreamCapacity(): boolean;
}

/**
 * The instance chosen for a request. The request counts as in flight until `ended`, which must always be called.
 * While the instance waits for the client to send or read, the request does not count as in flight.
 */
export class Choice<T extends Instance> {
  readonly kind: 'chosen' = 'chosen' as const;
  readonly instance: T;
  /** Retry backoff: delay in ms before the request is sent; 0 for a first attempt. */
  readonly pauseMs: number;
  /** Number of earlier attempts. */
  readonly retries: number;
  /** Number of retries made after an instance may have received the request. @internal */
  readonly repeats: number;
  /** Instances chosen for the request so far, including this one. @internal */
  readonly tried: readonly Member<T>[];
  /** @internal */
  readonly member: Member<T>;
  readonly #owner: ChoiceOwner<T>;
  #result: Result | undefined;
  #isEnded = false;
  #sentMs: number;
  /** Whether the instance waits for the rest of the body. */
  #isReceiving = false;
  #isClientAwaited = false;
  #isStream: boolean;
  /** Time in ms from sending the request until it turned out to be long-lived; undefined until then. */
  #streamingAfterMs: number | undefined;

  constructor(owner: ChoiceOwner<T>, member: Member<T>, sending: ChoiceAttempt<T>) {
    this.#owner = owner;
    this.member = member;
    this.instance = member.instance;
    this.pauseMs = sending.pauseMs;
    this.retries = sending.tried.length;
    this.repeats = sending.repeats;
    this.tried = [...sending.tried, member];
    this.#isStream = sending.isStream;
    this.#sentMs = sending.nowMs + sending.pauseMs;
  }

  /**
   * Start of the response time measurement: when the request is sent or, after `bodyEnded`, when its body was fully sent.
   */
  get sentMs(): number {
    return this.#sentMs;
  }

  /** Result of the attempt. Undefined until it is reported. */
  get result(): Result | undefined {
    return this.#result;
  }

  get isEnded(): boolean {
    return this.#isEnded;
  }

  /** Whether the request is blocked on its client, so that neither the instance nor the balancer can make progress. */
  get isClientAwaited(): boolean {
    return this.#isClientAwaited;
  }

  /** Whether the request counts against the limit of streams instead of that of requests. */
  get isStream(): boolean {
    return this.#isStream;
  }

  /** Whether the instance is presumably working on the request. */
  get isLoad(): boolean {
    return !this.#isClientAwaited && this.#streamingAfterMs === undefined;
  }

  /** Reports that the instance is blocked until the client sends or reads more. This frees the concurrency slot. */
  clientAwaited(nowMs: number): void {
    if (this.#isEnded || this.#isClientAwaited) return;
    this.#owner.count(this, -1);
    this.#isClientAwaited = true;
    this.#owner.count(this, 1);
    this.#owner.released(nowMs);
  }

  /** Reports that the client has unblocked the instance. The request resumes at once, even above the concurrency limit. */
  clientResumed(): void {
    if (this.#isEnded || !this.#isClientAwaited) return;
    this.#owner.count(this, -1);
    this.#isClientAwaited = false;
    this.#owner.count(this, 1);
  }

  /**
   * Reports that the request may last for hours. It frees its concurrency slot unless the limit of streams is reached,
   * and its response time ends now. Its result may still be reported later.
   */
  streaming(nowMs: number): void {
    if (this.#isEnded || this.#streamingAfterMs !== undefined) return;
    this.#owner.count(this, -1);
    this.#streamingAfterMs = Math.max(0, nowMs - this.#sentMs);
    this.#isStream ||= this.#owner.hasStreamCapacity();
    this.#owner.count(this, 1);
    if (this.#result === undefined && !this.#isReceiving)
      this.member.response.abandoned(this.#streamingAfterMs, nowMs);
    this.#isReceiving = false;
    this.#owner.released(nowMs);
  }

  /** Reports that the client is still sending the body. No response is expected until `bodyEnded`. */
  bodyBegins(nowMs: number): void {
    if (this.#isReceiving || !this.#isResponseExpected) return;
    this.#isReceiving = true;
    this.member.response.abandoned(0, nowMs);
  }

  /** Reports that the instance has the whole body. Its response time is measured from now. */
  bodyEnded(nowMs: number): void {
    if (!this.#isReceiving) return;
    this.#isReceiving = false;
    this.#sentMs = nowMs;
    this.member.response.requestSent(nowMs);
  }

  /** Reports the response status, or why there is no response. Only the first report counts. */
  recordResult(result: Result, nowMs: number): void {
    if (this.#isEnded || this.#result !== undefined) return;
    // If the response arrives before the body is complete, its latency is measured from when the request was sent.
    const durationMs = this.#streamingAfterMs ?? Math.max(0, nowMs - this.#sentMs);
    if (this.#isReceiving || !this.#isResponseExpected) this.member.response.requestSent(nowMs);
    this.#isReceiving = false;
    this.#result = result;
    this.#owner.recordResult(this.member, result, durationMs, nowMs);
  }

  /**
   * Reports that the response timeout has expired. The timeout counts as a failure of the instance only if this attempt
   * lasted at least `timeMs / 2`, since earlier attempts, queueing or a short client deadline may have cut it short.
   *
   * @param timeMs - response timeout of the service, in ms
   */
  timedOut(timeMs: number, nowMs: number): void {
    if (nowMs - this.#sentMs >= timeMs / 2) this.recordResult('timed-out', nowMs);
  }

  /**
   * Reports that the exchange is complete, including the response body. If there was no response, the client gave up,
   * which is not a failure of the instance. Further calls do nothing.
   */
  ended(nowMs: number): void {
    if (this.#isEnded) return;
    this.bodyEnded(nowMs);
    if (this.#isResponseExpected) this.member.response.abandoned(nowMs - this.#sentMs, nowMs);
    this.#owner.count(this, -1);
    this.#isEnded = true;
    this.#owner.released(nowMs);
  }

  get #isResponseExpected(): boolean {
    return !this.#isEnded && this.#result === undefined && this.#streamingAfterMs === undefined;
  }
}

/** One attempt: when the request is sent, and which instances it has already tried. */
export interface ChoiceAttempt<T extends Instance> {
  readonly nowMs: number;
  readonly pauseMs: number;
  readonly repeats: number;
  readonly tried: readonly Member<T>[];
  readonly isStream: boolean;
}
